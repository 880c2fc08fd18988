//! Detects whether output starts with the expected answer or with unknown text.
use super::{address, cqlsh_keyspaces, known_noise::is_noise};

/// Classification of the start of a command's output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutputStart<'a> {
    /// The first line belongs to the answer.
    Answer,
    /// This unknown line comes first; the answer begins further down.
    NoiseBefore(&'a str),
    /// This line comes first, and no answer follows.
    NoAnswer(&'a str),
    /// The output is empty or contains only known noise.
    Empty,
}

/// Classifies the start of the output of a nodetool subcommand (`status`, `ring`, …) or of `cqlsh`.
pub fn classify_start<'a>(command: &str, text: &'a str) -> OutputStart<'a> {
    let skipped = |line: &&str| {
        line.trim().is_empty()
            || is_noise(line)
            || command == "cqlsh" && cqlsh_keyspaces::is_preamble(line)
    };
    let mut lines = text.lines().skip_while(skipped);
    match lines.next() {
        None => OutputStart::Empty,
        Some(first) if is_first_line(command, first) => OutputStart::Answer,
        Some(first) if lines.any(|line| is_first_line(command, line)) => {
            OutputStart::NoiseBefore(first)
        }
        Some(first) => OutputStart::NoAnswer(first),
    }
}

/// Returns whether the command's answer may begin with this line. Always `true` for an unknown
/// command.
fn is_first_line(command: &str, line: &str) -> bool {
    match command {
        "status" | "ring" => line.starts_with("Datacenter: "),
        "describecluster" => line.starts_with("Cluster Information:"),
        "describering" => line.starts_with("Schema Version:"),
        "info" => line.split_once(':').is_some_and(|(name, _)| name.trim_end() == "ID"),
        "netstats" => line.starts_with("Mode: "),
        "version" => line.starts_with("ReleaseVersion: "),
        "tablestats" => ["Total number of tables: ", "Keyspace: ", "Keyspace : "]
            .iter()
            .any(|text| line.starts_with(text)),
        "gossipinfo" => line.rsplit_once('/').is_some_and(|(name, last)| {
            !name.contains(char::is_whitespace) && address::address(last).is_ok()
        }),
        "cms" => line.starts_with("Cluster Metadata Service:"),
        "cqlsh" => line.trim_start().starts_with("host_id "),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    #[test]
    fn distinguishes_answer_from_preceding_text() {
        let noise = "Picked up JAVA_TOOL_OPTIONS: -Dx=y\n\nSLF4J: x\n";
        for (command, first) in [
            ("status", "Datacenter: dc1"),
            ("ring", "Datacenter: dc1"),
            ("describecluster", "Cluster Information:"),
            ("describering", "Schema Version:x"),
            ("info", "ID                     : x"),
            ("netstats", "Mode: NORMAL"),
            ("version", "ReleaseVersion: 5.0.4"),
            ("tablestats", "Keyspace : system"),
            ("gossipinfo", "db1/10.0.0.1"),
            ("cms", "Cluster Metadata Service:"),
            ("cqlsh", " host_id | schema_version"),
        ] {
            assert_eq!(
                classify_start(command, &format!("\n{first}\nx\n")),
                OutputStart::Answer,
                "{command}"
            );
            assert_eq!(
                classify_start(command, &format!("{noise}{first}\n")),
                OutputStart::Answer,
                "{command}"
            );
            let odd = "Authorized use only: 10/10";
            let text = format!("{noise}{odd}\n{first}\n");
            assert_eq!(classify_start(command, &text), OutputStart::NoiseBefore(odd), "{command}");
            assert_eq!(classify_start(command, odd), OutputStart::NoAnswer(odd), "{command}");
            assert_eq!(classify_start(command, noise), OutputStart::Empty, "{command}");
        }
        assert_eq!(classify_start("getseeds", "anything"), OutputStart::Answer);
        assert_eq!(
            classify_start("cqlsh", "Disabled Query paging.\n host_id | x\n"),
            OutputStart::Answer
        );
    }
}
