//! How an output begins: with its answer, or with what nobody knows.
use super::{address, cqlsh, noise::is_noise};

/// How an output begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start<'a> {
    /// With the answer, as far as its first line tells.
    Answer,
    /// With this line, which nobody knows; the answer begins further below.
    Before(&'a str),
    /// With this line, and no answer begins anywhere.
    Other(&'a str),
    /// There is nothing in it, or nothing but what is passed over.
    Nothing,
}

/// How the output of a command begins: of nodetool's `status`, `ring`, …, or of `cqlsh`.
pub fn start<'a>(command: &str, text: &'a str) -> Start<'a> {
    let skipped = |line: &&str| {
        line.trim().is_empty() || is_noise(line) || command == "cqlsh" && cqlsh::is_preamble(line)
    };
    let mut lines = text.lines().skip_while(skipped);
    match lines.next() {
        None => Start::Nothing,
        Some(first) if begins(command, first) => Start::Answer,
        Some(first) if lines.any(|line| begins(command, line)) => Start::Before(first),
        Some(first) => Start::Other(first),
    }
}

/// Whether the answer of a command may begin with this line. Of a command that isn't known it may
/// begin with any.
fn begins(command: &str, line: &str) -> bool {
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
    fn the_beginning_of_an_output_is_told_from_what_stands_before_it() {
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
            assert_eq!(start(command, &format!("\n{first}\nx\n")), Start::Answer, "{command}");
            assert_eq!(start(command, &format!("{noise}{first}\n")), Start::Answer, "{command}");
            let odd = "Authorized use only: 10/10";
            let text = format!("{noise}{odd}\n{first}\n");
            assert_eq!(start(command, &text), Start::Before(odd), "{command}");
            assert_eq!(start(command, odd), Start::Other(odd), "{command}");
            assert_eq!(start(command, noise), Start::Nothing, "{command}");
        }
        assert_eq!(start("getseeds", "anything"), Start::Answer);
        assert_eq!(start("cqlsh", "Disabled Query paging.\n host_id | x\n"), Start::Answer);
    }
}
