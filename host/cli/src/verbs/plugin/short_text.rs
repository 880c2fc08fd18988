//! Limits the length of a component's text, so that it cannot push a warning off the screen.
use quorate_views::counted;
use std::collections::BTreeSet;

/// The maximum number of names that are listed one by one. Nobody reads more before answering.
const MAX_LISTED_NAMES: usize = 12;
/// The maximum length of a name.
pub(super) const MAX_NAME_CHARS: usize = 64;
/// The maximum length of a line.
pub(super) const MAX_LINE_CHARS: usize = 160;

/// Returns the names, or their number if there are too many to read.
pub(super) fn list_or_count(names: &BTreeSet<String>, noun: &str) -> String {
    match names.len() {
        0..=MAX_LISTED_NAMES => whole_list(names),
        // A shortened list could omit the names that matter.
        many => format!("{} (too many to list; treat this as unrestricted)", counted(many, noun)),
    }
}

/// Returns all names of a list whose length the manifest's parser limits.
pub(super) fn whole_list(names: &BTreeSet<String>) -> String {
    whole_or_none(names, abridge)
}

/// Returns patterns of beans. They have commas, so each is quoted, and a wildcard can be anywhere,
/// so none is shortened. The manifest's parser limits their length.
pub(super) fn pattern_list(patterns: &BTreeSet<String>) -> String {
    whole_or_none(patterns, |pattern| format!("{pattern:?}"))
}

fn whole_or_none(names: &BTreeSet<String>, show: fn(&str) -> String) -> String {
    match names.is_empty() {
        true => "none".into(),
        false => names.iter().map(|name| show(name)).collect::<Vec<_>>().join(", "),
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
pub(super) fn truncate(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn component_text_is_limited_in_length() {
        let names = |count: usize| BTreeSet::from_iter((0..count).map(|index| format!("p{index}")));
        assert_eq!(list_or_count(&names(2), "program"), "p0, p1");
        assert_eq!(
            list_or_count(&names(1_000), "program"),
            "1000 programs (too many to list; treat this as unrestricted)"
        );
        assert_eq!(
            list_or_count(&["é".repeat(5_000)].into(), "").chars().count(),
            MAX_NAME_CHARS + 1
        );
        assert_eq!(truncate("é", 1), "é");
        assert!(abridge(&format!("/opt/sync{}../../bin/sh", "/.".repeat(99))).ends_with("/sh"));
    }
}
