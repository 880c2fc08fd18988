//! Plugins as people read of them. What a component says is its author's, and has little room above
//! a question.
use quorate_engine::{Capability, Described, Entry, Offer};
use quorate_views::{counted, date_time};
use std::{collections::BTreeSet, fmt::Write};

/// Programs that are named one by one. Nobody reads more of them before they answer.
const NAMED: usize = 12;
/// Characters of a name.
const NAME: usize = 64;
/// Characters of a line.
const LINE: usize = 160;

/// What shows of a component before any of its code runs.
pub(super) fn outside(offer: &Offer) -> String {
    let mut text = format!("{}\n  a {}, SHA-256 {}\n", offer.source, offer.kind, offer.sha256);
    // A string takes everything.
    let _ = match (&offer.signature, &offer.signer) {
        (None, _) => writeln!(text, "  not signed"),
        (Some(key), Ok(signer)) => writeln!(text, "  signed by {signer} ({key})"),
        (Some(key), Err(why)) => writeln!(text, "  signed by nobody who is known ({key}): {why}"),
    };
    text.push_str("  it wants to ");
    text.push_str(&match offer.capabilities.as_slice() {
        [] => "touch nothing: no capability is needed".to_owned(),
        all => all
            .iter()
            .map(|capability| format!("{capability} ({})", capability.name()))
            .collect::<Vec<_>>()
            .join(", "),
    });
    text
}

/// What it says of itself.
pub(super) fn inside(name: &str, entry: &Entry, described: &Described) -> String {
    let version = cut(&entry.version.to_string(), NAME);
    let mut text = format!("{} {version}: {}", described.name(), cut(described.summary(), LINE));
    if *name != *described.name() {
        let _ = write!(text, "\n  called {name} here; {} is its own name", described.name());
    }
    if let Described::Command(manifest) = described {
        let impact = match manifest.impact {
            quorate_engine::Impact::None => "leaves its node as it is, so that nothing is guarded",
            quorate_engine::Impact::Load => "makes its node slower",
            quorate_engine::Impact::Down => "takes its node down",
        };
        let _ = write!(text, "\n  says that it {impact}");
        if !manifest.lighter_stages.is_empty() {
            let stages = cut(&manifest.lighter_stages.join(", "), LINE);
            let _ = write!(text, "\n  may run without the guard in its stages {stages}");
        }
    }
    if entry.capabilities.contains(Capability::Shell.name()) {
        let _ = write!(text, "\n  runs {}", runs(entry));
    }
    text
}

/// Who installed it, and what it was granted.
pub(super) fn granted(by: &str, capabilities: &BTreeSet<String>, at: u64) -> String {
    let what = match capabilities.is_empty() {
        true => "nothing".to_owned(),
        false => joined(capabilities),
    };
    format!("{by} granted it {what} at {} UTC", date_time(at))
}

/// What is to be granted, in a question. `runs` is the text of [`runs`].
pub(super) fn granting(capabilities: &[&str], runs: &str) -> String {
    let one = |name: &&str| match *name == Capability::Shell.name() {
        true => format!("{name} ({runs})"),
        false => (*name).to_owned(),
    };
    capabilities.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// Returns everything that `shell` may do for a plugin.
pub(super) fn runs(entry: &Entry) -> String {
    let mut text = programs(&entry.programs);
    if entry.programs.is_empty() {
        return text;
    }
    if !entry.program_arguments.is_empty() {
        let names = listed(&entry.program_arguments, "argument");
        let _ = write!(text, "; also any program that you name as {names}");
    }
    if !entry.variables.is_empty() {
        let names = listed(&entry.variables, "variable");
        let _ = write!(text, "; sets {names}, and a variable can make a program run any other");
    }
    text
}

/// The programs that `shell` may run.
fn programs(names: &BTreeSet<String>) -> String {
    match names.is_empty() {
        true => "any program".to_owned(),
        false => listed(names, "program"),
    }
}

/// Returns the names, or their number if there are too many to read.
fn listed(names: &BTreeSet<String>, noun: &str) -> String {
    match names.len() {
        0..=NAMED => names.iter().map(|name| abridged(name)).collect::<Vec<_>>().join(", "),
        // Those that matter may be the ones that would be left out.
        many => format!("{}, as good as any", counted(many, noun)),
    }
}

/// Shortens a long name in the middle: the end of a path says which program it is.
fn abridged(name: &str) -> String {
    match name.chars().count() {
        0..=NAME => name.to_owned(),
        count => cut(name, NAME / 2) + &String::from_iter(name.chars().skip(count - NAME / 2)),
    }
}

/// The beginning of a text that may be long.
fn cut(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

pub(super) fn joined(names: &BTreeSet<String>) -> String {
    names.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_component_has_little_room_above_the_question() {
        let names = |count: usize| (0..count).map(|n| format!("p{n}")).collect::<BTreeSet<_>>();
        assert_eq!(granting(&["script", "shell"], &programs(&names(2))), "script, shell (p0, p1)");
        assert_eq!(granting(&["shell"], &programs(&names(0))), "shell (any program)");
        assert_eq!(programs(&names(1_000)), "1000 programs, as good as any");
        assert_eq!(programs(&["é".repeat(5_000)].into()).chars().count(), NAME + 1);
        assert_eq!(cut("é", 1), "é");
        assert!(abridged(&format!("/opt/sync{}../../bin/sh", "/.".repeat(99))).ends_with("/sh"));
    }
}
