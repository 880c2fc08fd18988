//! Describes plugins for the operator. Text from a component is controlled by its author, so its
//! length above a consent prompt is limited.
use quorate_contract::ClusterChange;
use quorate_engine::{Capability, LockEntry, PluginCandidate, PluginManifest, named_permissions};
use quorate_views::{counted, date_time};
use std::{collections::BTreeSet, fmt::Write};

/// The maximum number of names that are listed one by one. Nobody reads more before answering.
const MAX_LISTED_NAMES: usize = 12;
/// The maximum length of a name.
const MAX_NAME_CHARS: usize = 64;
/// The maximum length of a line.
const MAX_LINE_CHARS: usize = 160;

/// Describes what is known of a component before any of its code runs.
pub(super) fn offer_text(offer: &PluginCandidate) -> String {
    let mut text = format!("{}\n  a {}, SHA-256 {}\n", offer.source, offer.kind, offer.sha256);
    // Writing to a string cannot fail.
    let _ = match (&offer.signature, &offer.signer) {
        (None, _) => writeln!(text, "  not signed"),
        (Some(key), Ok(signer)) => writeln!(text, "  signed by {signer} ({key})"),
        (Some(key), Err(why)) => writeln!(text, "  signed by an unknown signer ({key}): {why}"),
    };
    let one = |capability: &Capability| format!("{capability} ({})", capability.name());
    let wanted: Vec<String> = offer.capabilities.iter().map(one).collect();
    text.push_str(&match wanted.is_empty() {
        true => "  asks for no access to your nodes".to_owned(),
        false => format!("  asks for permission to {}", wanted.join(", ")),
    });
    text
}

/// Describes what a component declares about itself.
pub(super) fn manifest_text(name: &str, entry: &LockEntry, described: &PluginManifest) -> String {
    let version = truncate(&entry.version.to_string(), MAX_NAME_CHARS);
    let mut text = format!(
        "{} {version}: {}",
        described.name(),
        truncate(described.summary(), MAX_LINE_CHARS)
    );
    if *name != *described.name() {
        let _ = write!(text, "\n  local name: {name} (original name: {})", described.name());
    }
    if let PluginManifest::Command(manifest) = described {
        let impact = match manifest.impact {
            quorate_engine::Impact::None => {
                "does not disturb the node, so it runs without the quorum check"
            }
            quorate_engine::Impact::Load => "slows the node down",
            quorate_engine::Impact::Down => "takes the node down",
        };
        let _ = write!(text, "\n  declared impact: {impact}");
        text += match manifest.cluster_change {
            None => "",
            Some(ClusterChange::Create) => "\n  creates a cluster on new hosts",
            Some(ClusterChange::Delete) => {
                "\n  deletes a whole cluster: it stops all nodes without the quorum check"
            }
        };
        if !manifest.lighter_stages.is_empty() {
            let stages = truncate(&manifest.lighter_stages.join(", "), MAX_LINE_CHARS);
            let _ = write!(text, "\n  these stages can run without the quorum check: {stages}");
        }
        let secrets = manifest.arguments.iter().filter(|argument| argument.secret);
        let secrets = BTreeSet::from_iter(secrets.map(|argument| format!("--{}", argument.name)));
        let is_granted = |capability: &Capability| entry.capabilities.contains(capability.name());
        if !secrets.is_empty() && [Capability::Cql, Capability::CqlChange].iter().any(is_granted) {
            let flags = list_or_count(&secrets, "argument");
            let _ = write!(text, "\n  may log in as any role whose password you give in {flags}");
        }
    }
    for permission in &named_permissions(&entry.capabilities) | &entry.implied_permissions(name) {
        let _ = write!(text, "\n  may {} ({permission})", permission.description());
    }
    if entry.capabilities.contains(Capability::Shell.name()) {
        let _ = write!(text, "\n  runs {}", shell_scope_text(entry));
    }
    text
}

/// Describes who installed a plugin and what it was granted.
pub(super) fn grant_text(by: &str, capabilities: &BTreeSet<String>, at: u64) -> String {
    let what = match capabilities.is_empty() {
        true => "nothing".to_owned(),
        false => join_names(capabilities),
    };
    format!("granted by {by} at {} UTC: {what}", date_time(at))
}

/// Lists the requested capabilities for a prompt. `runs` is the result of [`shell_scope_text`].
pub(super) fn capabilities_text(capabilities: &[&str], runs: &str) -> String {
    let one = |name: &&str| match *name == Capability::Shell.name() {
        true => format!("{name} ({runs})"),
        false => (*name).to_owned(),
    };
    capabilities.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// Returns everything that `shell` may do for a plugin.
pub(super) fn shell_scope_text(entry: &LockEntry) -> String {
    let mut text = programs_text(&entry.programs);
    if entry.programs.is_empty() {
        return text;
    }
    if !entry.program_arguments.is_empty() {
        let names = list_or_count(&entry.program_arguments, "argument");
        let _ = write!(text, "; also any program that you name in these arguments: {names}");
    }
    if !entry.variables.is_empty() {
        let names = list_or_count(&entry.variables, "variable");
        let _ = write!(
            text,
            "; sets variables ({names}), which can make a program run any other program"
        );
    }
    text
}

/// Describes the programs that `shell` may run.
fn programs_text(names: &BTreeSet<String>) -> String {
    match names.is_empty() {
        true => "any program".to_owned(),
        false => list_or_count(names, "program"),
    }
}

/// Returns the names, or their number if there are too many to read.
fn list_or_count(names: &BTreeSet<String>, noun: &str) -> String {
    match names.len() {
        0..=MAX_LISTED_NAMES => {
            names.iter().map(|name| abridge(name)).collect::<Vec<_>>().join(", ")
        }
        // A shortened list could omit the names that matter.
        many => format!("{} (too many to list; treat this as unrestricted)", counted(many, noun)),
    }
}

/// Shortens a long name in the middle: the end of a path says which program it is.
fn abridge(name: &str) -> String {
    match name.chars().count() {
        0..=MAX_NAME_CHARS => name.to_owned(),
        count => {
            truncate(name, MAX_NAME_CHARS / 2)
                + &String::from_iter(name.chars().skip(count - MAX_NAME_CHARS / 2))
        }
    }
}

/// Truncates a text to `max_chars` characters and an ellipsis.
fn truncate(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

pub(super) fn join_names(names: &BTreeSet<String>) -> String {
    names.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn component_text_is_limited_in_length() {
        let names = |count: usize| (0..count).map(|n| format!("p{n}")).collect::<BTreeSet<_>>();
        assert_eq!(
            capabilities_text(&["script", "shell"], &programs_text(&names(2))),
            "script, shell (p0, p1)"
        );
        assert_eq!(capabilities_text(&["shell"], &programs_text(&names(0))), "shell (any program)");
        assert_eq!(
            programs_text(&names(1_000)),
            "1000 programs (too many to list; treat this as unrestricted)"
        );
        assert_eq!(programs_text(&["é".repeat(5_000)].into()).chars().count(), MAX_NAME_CHARS + 1);
        assert_eq!(truncate("é", 1), "é");
        assert!(abridge(&format!("/opt/sync{}../../bin/sh", "/.".repeat(99))).ends_with("/sh"));
    }
}
