//! Describes plugins for the operator.
use super::{
    permission_lines::permission_lines,
    short_text::{MAX_LINE_CHARS, MAX_NAME_CHARS, truncate},
};
use quorate_contract::Permission;
use quorate_engine::{Capability, LockEntry, PluginCandidate, PluginManifest, named_permissions};
use quorate_spec::CommandRoles;
use quorate_views::date_time;
use std::{collections::BTreeSet, fmt::Write};

/// Describes what is known of a component before any of its code runs.
pub(super) fn offer_text(offer: &PluginCandidate) -> String {
    let mut text = format!("{}\n  a {}, SHA-256 {}\n", offer.source, offer.kind, offer.sha256);
    // Writing to a string cannot fail.
    let _ = match (&offer.signature, &offer.signer) {
        (None, _) => writeln!(text, "  not signed"),
        (Some(key), Ok(signer)) => writeln!(text, "  signed by {signer} ({key})"),
        (Some(key), Err(why)) => writeln!(text, "  signed by an unknown signer ({key}): {why}"),
    };
    // The manifest, which is not known yet, can narrow these and ask for more.
    let wanted = Vec::from_iter(offer.capabilities.iter().map(|capability| capability.name()));
    text.push_str(&match wanted.is_empty() {
        true => "  imports nothing that reaches your nodes".to_owned(),
        false => format!("  imports: {}", wanted.join(", ")),
    });
    text
}

/// Returns all names that `--grant` needs: those of the imports, then those of the manifest.
pub(super) fn wanted_grants(offer: &PluginCandidate, entry: &LockEntry) -> Vec<&'static str> {
    let imported = offer.capabilities.iter().map(|capability| capability.name());
    let declared = named_permissions(&entry.capabilities).into_iter().map(Permission::name);
    imported.chain(declared).collect()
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
        text.extend(
            permission_lines(name, entry, manifest).iter().map(|line| format!("\n  {line}")),
        );
        let roles = CommandRoles::of(manifest);
        if let Some(argument) = manifest.arguments.iter().find(|own| roles.ignores_role_of(own)) {
            let flag = truncate(&argument.name, MAX_NAME_CHARS);
            let _ =
                write!(text, "\n  the role of --{flag} is ignored: the manifest has no `roles`");
        }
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

/// Lists the requested capabilities for a prompt. `runs` says what `shell` may run.
pub(super) fn capabilities_text(capabilities: &[&str], runs: &str) -> String {
    let one = |name: &&str| match *name == Capability::Shell.name() {
        true => format!("{name} ({runs})"),
        false => (*name).to_owned(),
    };
    capabilities.iter().map(one).collect::<Vec<_>>().join(", ")
}

pub(super) fn join_names(names: &BTreeSet<String>) -> String {
    names.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}
