//! The answer of `node log`: the end of a node's `system.log`.
use quorate_ring::parse::is_unprintable;
use serde::{Deserialize, Serialize};

/// Lines of a node's log. As JSON, it is the output of `node log`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLog {
    /// The version of this format.
    pub format: u32,
    /// The node.
    pub node: String,
    /// The log's path, if it was found.
    pub file: Option<String>,
    /// The lines, oldest first.
    pub lines: Vec<String>,
    /// The number of earlier lines that were searched and match, but were left out.
    pub earlier: u64,
    /// The position after the last line, from which another request can continue.
    pub position: Option<String>,
    /// The reason why the log cannot be read.
    pub problem: Option<String>,
}

/// Returns a line of a log without control characters, and cut before the value of a password.
pub fn safe_log_line(line: &str) -> String {
    let lower = line.to_ascii_lowercase();
    let words = ["password", "passwd", "passphrase", "secret"];
    let values = words.iter().flat_map(|word| lower.match_indices(*word)).filter_map(|(at, _)| {
        let rest = lower[at..].trim_start_matches(|c: char| c.is_ascii_alphabetic() || c == '_');
        let has_value = rest.trim_start_matches(['"', ' ']).starts_with(['=', ':', '\'']);
        has_value.then_some(line.len() - rest.len())
    });
    let kept = values.min().map_or_else(|| line.into(), |end| format!("{} ...", &line[..end]));
    kept.replace('\t', "    ").replace(is_unprintable, "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_passwords_and_control_characters() {
        for (line, shown) in [
            ("é keystore_password: x", "é keystore_password ..."),
            ("WITH PASSWORD = 'x' AND secret=y", "WITH PASSWORD ..."),
            ("\tat PasswordAuthenticator.java:1", "    at PasswordAuthenticator.java:1"),
            ("a\x1b[2J\r", "a\u{fffd}[2J\u{fffd}"),
        ] {
            assert_eq!(safe_log_line(line), shown);
        }
    }
}
