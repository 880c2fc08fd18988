//! The unified diff of `--dry-run`.
//!
//! The diff has no context lines and no directories. Both differ from node to node, and would keep
//! equal edits from being folded into one output.
use crate::old_values::MASK;
use similar::{Algorithm, DiffTag, capture_diff_slices};
use std::ops::Range;

/// Parts of the names whose values are masked, in lower case and with `_` for `-`.
const SECRET_WORDS: [&str; 10] = [
    "password",
    "passwd",
    "passphrase",
    "secret",
    "private_key",
    "token",
    "api_key",
    "apikey",
    "access_key",
    "credential",
];
/// Endings of further names whose values are masked.
const SECRET_ENDINGS: [&str; 4] = ["key", "pass", "pwd", "pin"];
/// Parts of the names of Cassandra's settings that contain such a word and hold no secret.
const HARMLESS_WORDS: [&str; 7] = [
    "num_tokens",
    "initial_token",
    "allocate_tokens_",
    "token_range",
    "credentials_cache_",
    "credentials_update_interval",
    "credentials_validity",
];

/// Returns the last part of a path.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Returns the diff of two versions of a file, with secrets masked; empty if their lines are equal.
/// `mask_old` masks further values in the old lines.
pub(crate) fn unified(path: &str, old: &str, new: &str, mask_old: fn(&mut [String])) -> String {
    let (old, new) = (Vec::from_iter(old.lines()), Vec::from_iter(new.lines()));
    let (mut shown_old, shown_new) = (mask_secrets(&old), mask_secrets(&new));
    mask_old(&mut shown_old);
    let mut lines = Vec::new();
    for edit in capture_diff_slices(Algorithm::Myers, &old, &new) {
        let (tag, removed, added) = edit.as_tag_tuple();
        if tag == DiffTag::Equal {
            continue;
        }
        let parent = match removed.is_empty() {
            true => parent_key(&shown_new, added.start),
            false => parent_key(&shown_old, removed.start),
        };
        let parent = parent.map(|line| format!(" {line}")).unwrap_or_default();
        lines.push(format!("@@ -{} +{} @@{parent}\n", span(&removed), span(&added)));
        lines.extend(shown_old[removed].iter().map(|line| format!("-{line}\n")));
        lines.extend(shown_new[added].iter().map(|line| format!("+{line}\n")));
    }
    if lines.is_empty() {
        return String::new();
    }
    let name = file_name(path);
    format!("--- a/{name}\n+++ b/{name}\n{}", lines.concat())
}

/// Formats a hunk's lines as `FIRST,COUNT`. An empty range names the line before it.
fn span(lines: &Range<usize>) -> String {
    format!("{},{}", lines.start + usize::from(!lines.is_empty()), lines.len())
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Returns the top-level key that an indented line belongs to, with its colon.
fn parent_key(lines: &[String], at: usize) -> Option<&str> {
    lines.get(at).filter(|line| indentation(line) > 0)?;
    let top = lines[..at].iter().rfind(|line| line.starts_with(char::is_alphabetic))?;
    top.split_inclusive(':').next()
}

/// Masks the rest of a line after a secret's name, and the deeper lines that continue its value.
fn mask_secrets(lines: &[&str]) -> Vec<String> {
    let mut secret_depth = None;
    let mask = |line: &&str| {
        let (depth, content) = (indentation(line), line.trim_start());
        if content.is_empty() {
            return (*line).to_owned();
        }
        if secret_depth.is_some_and(|secret| depth > secret) {
            return format!("{}{MASK}", &line[..depth]);
        }
        let masked = mask_value(line);
        if !content.starts_with('#') {
            // The keys of a list item are as deep as the first one, which follows the dash.
            let key_depth = depth + if content.starts_with("- ") { 2 } else { 0 };
            secret_depth = masked.is_some().then_some(key_depth);
        }
        masked.unwrap_or_else(|| (*line).to_owned())
    };
    lines.iter().map(mask).collect()
}

/// Returns `true` if the text has a word that suggests a secret.
pub(crate) fn names_secret(text: &str) -> bool {
    mask_value(text).is_some()
}

/// Removes the values from a difference `KEY OLD -> NEW` if they may be secrets.
pub(crate) fn mask_difference(text: String) -> String {
    match text.split_once(' ') {
        Some((key, rest))
            if rest.contains(" -> ")
                && (names_secret(&format!("{key}={rest}")) || rest.contains('@')) =>
        {
            format!("{key} changed")
        }
        _ => text,
    }
}

/// Returns the line up to its first secret's name, and a mask. `None` if it names no secret.
fn mask_value(line: &str) -> Option<String> {
    // Every replacement keeps the length, so that positions also apply to `line`.
    let mut lower = line.to_ascii_lowercase().replace('-', "_");
    for harmless in HARMLESS_WORDS {
        lower = lower.replace(harmless, &"_".repeat(harmless.len()));
    }
    let endings = lower.match_indices(['=', ':']).filter_map(|(at, _)| {
        let name = lower[..at].trim_end_matches([' ', '"', '\'']);
        SECRET_ENDINGS.iter().find_map(|ending| name.strip_suffix(*ending)).map(str::len)
    });
    let word = SECRET_WORDS.iter().filter_map(|word| lower.find(word)).chain(endings).min()?;
    let is_name = |c: char| c.is_ascii_alphanumeric() || "_.-\"'".contains(c);
    let rest = line[word..].trim_start_matches(is_name);
    let name = &line[..line.len() - rest.len()];
    // The word may be part of the value itself: then nothing after the separator is shown.
    Some(match rest.trim_start().chars().next() {
        Some('=') => format!("{name}={MASK}"),
        Some(':') => format!("{name}: {MASK}"),
        _ => format!("{}{MASK}", &line[..line[..word].find([':', '=']).map_or(word, |at| at + 1)]),
    })
}

#[cfg(test)]
mod tests {
    use super::mask_difference;

    fn unified(path: &str, old: &str, new: &str) -> String {
        super::unified(path, old, new, |_| {})
    }

    #[test]
    fn hunks_have_line_numbers_and_parent_keys() {
        let old = "a: 1\ntls:\n  on: false\nb: 2\n";
        let diff = unified("/etc/c.yaml", old, "tls:\n  on: true\nb: 2\nc: 3\n");
        let expected = "--- a/c.yaml\n+++ b/c.yaml\n@@ -1,1 +0,0 @@\n-a: 1\n\
                        @@ -3,1 +2,1 @@ tls:\n-  on: false\n+  on: true\n@@ -4,0 +4,1 @@\n+c: 3\n";
        assert_eq!(diff, expected);
        assert_eq!(unified("/etc/c.yaml", old, old), "");
    }

    #[test]
    fn secrets_are_masked_in_every_form() {
        for old in [
            "  keystore_password: hunter2 # old\n",
            "  \"keystore_password\" : 'hunter2'\n",
            "tls: {enabled: true, truststore_password: hunter2}\n",
            "keystore_password:\n# note\n\n  hunter2\n",
            "  - private_key: |\n      BEGIN\n      hunter2\n",
            "# keystore_password: hunter2\n",
            "-Djavax.net.ssl.keyStorePassword=hunter2\n",
            "name: hunter2-secret\n",
            "-DlicenseKey=hunter2\n",
            "  'hsm_pin' : hunter2\n",
            "  vault_token: hunter2\n",
            "  api_key: hunter2\n",
            "-Dagent.apiKey=hunter2\n",
            "  aws-access-key-id: hunter2\n",
            "credentials:\n  user: hunter2\n",
            "ring: {num_tokens: 4, token: hunter2}\n",
        ] {
            let diff = unified("f", old, "");
            assert!(diff.contains("***") && !diff.contains("hunter2"), "{diff}");
        }
        assert_eq!(mask_difference("a.pwd hunter2 -> b".into()), "a.pwd changed");
        let diff = unified("f", "- key_password: hunter2\n  alias: a\n", "");
        assert!(diff.ends_with("-- key_password: ***\n-  alias: a\n"), "{diff}");
    }

    #[test]
    fn token_and_cache_settings_are_shown() {
        for line in [
            "num_tokens: 16",
            "initial_token: -42",
            "allocate_tokens_for_keyspace: shop",
            "reject_out_of_token_range_requests: true",
            "credentials_validity: 2000ms",
            "credentials_update_interval_in_ms: 2000",
            "credentials_cache_max_entries: 1000",
        ] {
            let diff = unified("f", "", line);
            assert!(diff.ends_with(&format!("+{line}\n")), "{diff}");
        }
    }
}
