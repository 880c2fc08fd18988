//! The answer of `node log`: the end of a node's `system.log`.
use crate::{counted, duration};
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
    /// The size limit of an answer has left fewer lines than were asked for.
    #[serde(default)]
    pub cut_by_size: bool,
    /// The age in seconds of the oldest line that was searched, if older ones were asked for.
    #[serde(default)]
    pub searched_seconds: Option<u64>,
    /// The position after the last line, from which another request can continue.
    pub position: Option<String>,
    /// The reason why the log cannot be read.
    pub problem: Option<String>,
}

impl NodeLog {
    /// Returns the reasons why wanted lines may be missing. `has_time` is `true` if the request
    /// asked for all lines since a time, and not only for the last ones.
    pub fn gaps(&self, has_time: bool) -> Vec<String> {
        let left_out = if self.cut_by_size {
            let lines = counted(self.lines.len(), "line");
            Some(format!("cut to the last {lines} by a size limit that all selected nodes share"))
        } else if has_time && self.earlier > 0 {
            let lines = counted(self.earlier as usize, "earlier line");
            Some(format!("{lines} left out; raise --lines to see more"))
        } else {
            None
        };
        let searched = self.searched_seconds.map(|seconds| {
            let time = duration(seconds.saturating_mul(1000));
            format!("only the last {time} were searched: at most 64 MiB, and no rotated file")
        });
        left_out.into_iter().chain(searched).collect()
    }
}

/// Renders the logs of several nodes, each under its name and with its [`NodeLog::gaps`].
pub fn node_logs_text(logs: &[NodeLog], has_time: bool) -> String {
    let (mut lines, mut quiet) = (Vec::new(), 0);
    for log in logs {
        let gaps = log.gaps(has_time).into_iter().map(|gap| format!("note: {gap}"));
        let problem = log.problem.iter().map(|why| format!("error: {why}"));
        let own = Vec::from_iter(log.lines.iter().cloned().chain(gaps).chain(problem));
        match own.is_empty() {
            true => quiet += 1,
            false => lines.extend([format!("==> {} <==", log.node), own.join("\n") + "\n"]),
        }
    }
    let all = counted(logs.len(), "node");
    lines.extend((quiet > 0).then(|| format!("no lines match on {quiet} of {all}")));
    lines.join("\n").trim_end().into()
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
    fn cut_by_size_is_noted_without_a_time() {
        let text = |cut_by_size, has_time| {
            let (node, lines) = ("a".into(), vec!["x".into()]);
            let log = NodeLog { node, lines, earlier: 7, cut_by_size, ..NodeLog::default() };
            node_logs_text(&[log], has_time)
        };
        assert_eq!(text(false, false), "==> a <==\nx");
        assert!(text(false, true).contains("note: 7 earlier lines left out; raise --lines"));
        assert!(text(true, false).contains("note: cut to the last 1 line by a size limit"));
        assert_eq!(text(true, true), text(true, false));
    }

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
