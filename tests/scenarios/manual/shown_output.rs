//! Compares an `output` block of a page with what its command printed, and rewrites the block.
//!
//! A line `...` stands for any number of lines. Times, durations, sizes, percentages and the width
//! of columns may differ. Every other word must be the same.
use std::cmp::Reverse;

const GAP: &str = "...";
const TIME_UNITS: [&str; 6] = ["ms", "s", "m", "min", "h", "d"];
const SIZE_UNITS: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];

fn is_numeric(character: char) -> bool {
    character.is_ascii_digit() || character == '.'
}

/// Returns the kind of a value that varies between runs, such as `1m05s`, `3.2KiB` or `09:30:00Z`.
fn measurement_kind(word: &str) -> Option<&'static str> {
    if !word.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let shape = word.replace(|character: char| character.is_ascii_digit(), "0");
    if shape.starts_with("0000-00-00") || shape.starts_with("00:00") {
        return Some("<time>");
    }
    let units = Vec::from_iter(word.split(is_numeric).filter(|unit| !unit.is_empty()));
    match units[..] {
        [] => None,
        ["%"] => Some("<percentage>"),
        [unit] if SIZE_UNITS.contains(&unit) => Some("<size>"),
        _ => units.iter().all(|unit| TIME_UNITS.contains(unit)).then_some("<duration>"),
    }
}

fn mask_word(word: &str) -> Option<String> {
    // The user and the machine that run the test.
    if word.split_once('@').is_some_and(|(user, _)| user.ends_with(char::is_alphanumeric)) {
        return Some("<user>".into());
    }
    let value = word.trim_matches(['(', ')', ',', ';', ':', '.']);
    Some(word.replacen(value, measurement_kind(value)?, 1))
}

/// Returns the words of a line, with its kind in place of each measurement.
fn masked_words(line: &str) -> Vec<String> {
    let mut words = line.split_whitespace().peekable();
    let mut masked = Vec::new();
    while let Some(word) = words.next() {
        let is_number = word.trim_start_matches('(').chars().all(is_numeric);
        let unit = words.peek().filter(|next| is_number && !next.starts_with(is_numeric));
        if let Some(kind) = unit.and_then(|unit| mask_word(&format!("{word}{unit}"))) {
            words.next();
            masked.push(kind);
        } else {
            masked.push(mask_word(word).unwrap_or_else(|| word.to_owned()));
        }
    }
    masked
}

/// Returns `true` if the block shows the printed lines.
pub fn matches(shown: &[&str], printed: &[&str]) -> bool {
    match (shown, printed) {
        ([GAP, rest @ ..], _) => (0..=printed.len()).any(|skip| matches(rest, &printed[skip..])),
        ([line, shown @ ..], [real, printed @ ..]) => {
            masked_words(line) == masked_words(real) && matches(shown, printed)
        }
        _ => shown.is_empty() && printed.is_empty(),
    }
}

/// Returns the index of the first line that shares the greatest part of its words with `line`.
fn most_similar(line: &str, printed: &[&str]) -> Option<usize> {
    let words = masked_words(line);
    let scores = printed.iter().map(|other| {
        let others = masked_words(other);
        let shared = words.iter().filter(|word| others.contains(word)).count();
        1000 * shared / (words.len() + others.len()).max(1)
    });
    let similar = scores.enumerate().filter(|(_, score)| *score > 0);
    similar.min_by_key(|(_, score)| Reverse(*score)).map(|(index, _)| index)
}

/// Returns the block with the printed lines in place of its own. Each part between gaps is found
/// by its first and last line. Returns `None` if nothing resembles one of those.
pub fn rewrite<'a>(shown: &[&str], mut printed: &[&'a str]) -> Option<Vec<&'a str>> {
    if !shown.contains(&GAP) {
        return Some(printed.to_vec());
    }
    let parts = Vec::from_iter(shown.split(|line| *line == GAP));
    let mut lines = Vec::new();
    for (index, part) in parts.iter().enumerate() {
        if index > 0 {
            lines.push(GAP);
        }
        let Some((first, last)) = part.first().zip(part.last()) else { continue };
        if index > 0 {
            printed = &printed[most_similar(first, printed)?..];
        }
        let is_end = index + 1 == parts.len();
        let length = if is_end { printed.len() } else { most_similar(last, printed)? + 1 };
        lines.extend_from_slice(&printed[..length]);
        printed = &printed[length..];
    }
    Some(lines)
}

#[test]
fn measurements_and_padding_may_differ() {
    for (shown, printed) in [
        ("09:30:00Z done after 0.4s: up after 2 s,", "23:59:59Z done after 1m05s: up after 61 s,"),
        ("up (2026-03-09T07:00:00.000Z)", "up (2027-01-02T11:57:45.736Z)"),
        ("until 2026-03-09 07:00 UTC", "until 2027-01-02 13:58 UTC"),
        ("3  890 B  9% used (5 %)", "3 1.1 KiB     100% used (50 %)"),
        ("in 9d23h.", "in 10d."),
    ] {
        assert!(matches(&[shown], &[printed]), "{shown}");
    }
}

#[test]
fn words_counts_addresses_and_versions_must_be_equal() {
    for (shown, printed) in [
        ("the node is up", "the node is not up"),
        ("2 of 3 done", "1 of 3 done"),
        ("2 stages", "3 stages"),
        ("2  5s", "3  5s"),
        ("10.0.0.1 is down", "10.0.0.2 is down"),
        ("to 5.0.4", "to 4.1.9"),
        ("in dc1", "in dc2"),
        ("after 5s", "after 5 KiB"),
        ("after 5s:", "after 5s;"),
    ] {
        assert!(!matches(&[shown], &[printed]), "{shown}");
    }
}

#[test]
fn only_gaps_leave_lines_out() {
    let shows = |shown: &str| matches(&Vec::from_iter(shown.split(' ')), &["a", "b", "a", "c"]);
    for shown in ["a b a c", "... a c", "a ... b ...", "... b ... c"] {
        assert!(shows(shown), "{shown}");
    }
    for shown in ["a b a", "b a c", "... b c", "... c ... b ...", "a b a c d"] {
        assert!(!shows(shown), "{shown}");
    }
    assert!(!matches(&[], &["a"]));
}

#[test]
fn rewriting_keeps_the_excerpt() {
    let printed = ["begun", "the plan", "new line", "3 waves", "noise", "job is done", "hint"];
    let lines = rewrite(&[GAP, "a plan", "2 waves", GAP, "job done"], &printed).unwrap();
    assert_eq!(lines, [GAP, "the plan", "new line", "3 waves", GAP, "job is done", "hint"]);
    assert!(matches(&lines, &printed));
    assert_eq!(rewrite(&["a plan", GAP], &printed).unwrap(), ["begun", "the plan", GAP]);
    assert_eq!(rewrite(&[], &printed).unwrap(), printed);
    assert_eq!(rewrite(&[GAP, "gone"], &printed), None);
}
