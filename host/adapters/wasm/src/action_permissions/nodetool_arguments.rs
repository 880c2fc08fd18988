//! The words that a plugin may pass to nodetool.
//!
//! The grant `nodetool` covers Cassandra's operations on the current node. It doesn't cover other
//! hosts or ports (which would get the JMX password), other programs, or the node's files.
//!
//! Two parsers read the words. Cassandra's start script takes some options at any position, and
//! passes the rest through an unquoted `echo`, which splits them and expands patterns and escapes.
//! Then airline (up to 5.0) or picocli (6.0) reads the result.

/// Long options that say where nodetool connects, how, and as whom.
const CONNECTION_OPTIONS: [&str; 6] =
    ["--host", "--port", "--username", "--password", "--password-file", "--ssl"];

/// Short connection options. A value may follow without a space, so these are prefixes.
const CONNECTION_PREFIXES: [&str; 3] = ["-h", "-p", "-u"];

/// Options of commands, in Cassandra 3.11 to 6.0, that begin like a short connection option.
const COMMAND_OPTIONS: [&str; 8] =
    ["-hf", "-hosts", "-paxos-only", "-permit-no-quorum", "-pl", "-pp", "-pr", "-prv"];

/// Subcommands that read or write a file of the caller's choice.
const FILE_COMMANDS: [(&str, [&str; 2]); 2] =
    [("profile", ["execute", "fetch"]), ("compressiondictionary", ["export", "import"])];

/// Checks the words of a nodetool call.
///
/// # Errors
/// The first word that the grant doesn't cover, the reason, and the grant that covers it.
pub(super) fn check(args: &[String]) -> Result<(), String> {
    let command = args.first().map_or("", String::as_str);
    match args.iter().find_map(|word| Some((word, danger(command, word)?))) {
        None => Ok(()),
        Some((word, reason)) => Err(format!(
            "the grant `nodetool` does not allow the argument {word:?}, which {reason}: the \
             plugin needs the grant `script`, and must call nodetool from a script"
        )),
    }
}

/// Returns the part of a call that makes Cassandra change files in a directory of the caller's
/// choice; `None` if there is none.
///
/// In 3.11 to 5.0, two more calls take a path, and are allowed. `compact --user-defined` looks the
/// file's name up in the table's own directories. `import --copy-data` leaves the SSTables there.
pub(super) fn use_of_files(args: &[String]) -> Option<&'static str> {
    let (command, words) = args.split_first()?;
    let mut words = words.iter().map(String::as_str);
    match command.as_str() {
        // Cassandra empties that directory.
        "enablefullquerylog" => words
            .any(|word| word.split('=').next() == Some("--path"))
            .then_some("`enablefullquerylog --path`"),
        // It moves SSTables away, even the live ones of another table.
        "import" => words
            .take_while(|word| *word != "--")
            .all(|word| word != "--copy-data")
            .then_some("`import` without --copy-data"),
        // A tag becomes a part of a path, so `clearsnapshot -t ..` can delete the tables' own
        // directories. A value may be attached to its option.
        "snapshot" | "clearsnapshot" => words
            .any(|word| word.ends_with("..") || word.contains("../"))
            .then_some("`..` in the name of a snapshot"),
        _ => None,
    }
}

/// Returns what a word of this command could do beyond the grant; `None` if nothing.
fn danger(command: &str, word: &str) -> Option<&'static str> {
    let option = word.split_once('=').map_or(word, |(option, _)| option);
    let is_short = CONNECTION_PREFIXES.iter().any(|prefix| option.starts_with(prefix));
    let uses_files =
        |(group, names): &(&str, [&str; 2])| *group == command && names.contains(&word);
    if word.contains(|c: char| c.is_whitespace() || c.is_control() || "\\*?".contains(c))
        || has_pattern_brackets(word)
    {
        Some("nodetool's start script would split or expand")
    } else if word.starts_with('@') {
        Some("reads more options from a file")
    } else if CONNECTION_OPTIONS.contains(&option) || is_short && !COMMAND_OPTIONS.contains(&option)
    {
        Some("changes the host, port or login that nodetool uses")
    } else if option == "--archive-command" {
        Some("makes Cassandra run a program")
    } else if command == "sjk" {
        Some("can call anything in Cassandra's JVM")
    } else if FILE_COMMANDS.iter().any(uses_files) {
        Some("can read or write any file")
    } else {
        None
    }
}

/// Whether a word has brackets other than those around an IPv6 address. The shell reads these as a
/// pattern too, so they may not stand inside a name: `--[a]rchive-command` can expand to an option.
fn has_pattern_brackets(word: &str) -> bool {
    let is_address = |text: &str| text.chars().all(|c| c.is_ascii_hexdigit() || ":.".contains(c));
    let is_endpoint = |item: &str| {
        let parts = item.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        parts.is_some_and(|(address, port)| {
            is_address(address) && (port.is_empty() || port.starts_with(':') && is_address(port))
        })
    };
    word.split([',', '=']).any(|item| item.contains('[') && !is_endpoint(item))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(line: &str) -> Result<(), String> {
        check(&Vec::from_iter(line.split('|').map(str::to_owned)))
    }

    fn uses_files(line: &str) -> bool {
        use_of_files(&Vec::from_iter(line.split('|').map(str::to_owned))).is_some()
    }

    #[test]
    fn chosen_directories_need_their_own_grant() {
        for line in [
            "enablefullquerylog|--path|/var/log/fql",
            "enablefullquerylog|--blocking|true|--path=data",
            "import|shop|users|/srv/load",
            "import|--|shop|users|/srv/load|--copy-data",
            "clearsnapshot|-t|..",
            "clearsnapshot|-t..",
            "clearsnapshot|-t|../../srv",
            "snapshot|--tag=a/../../b",
        ] {
            assert!(uses_files(line) && checked(line).is_ok(), "{line}");
        }
    }

    #[test]
    fn ordinary_commands_pass() {
        for line in [
            "status|-r|-pp|--print-port",
            "repair|-pr|-pl|-prv|-hosts|10.0.0.1,[2001:db8::1]:7000|-st|-92233|-et|7|shop",
            "repair|--partitioner-range|-paxos-only|-hosts=10.0.0.1",
            "repair|-hosts=[::1],[2001:db8::1]:7000",
            "getsstables|-hf|shop|users|ab01",
            "getendpoints|shop|users|anna@example.com",
            "compact|--user-defined|/var/lib/cassandra/data/shop/users-1/nb-1-big-Data.db",
            "import|--copy-data|shop|users|/srv/load",
            "snapshot|-t|sjk|profile|export",
            "enablefullquerylog|--roll-cycle|DAILY",
            "resetfullquerylog",
            "clearsnapshot|-t|4.1..5.0",
            "profile|status",
            "help|sjk",
        ] {
            assert_eq!(checked(line), Ok(()), "{line}");
            assert!(!uses_files(line), "{line}");
        }
    }

    #[test]
    fn words_beyond_the_grant_are_denied() {
        for (reason, lines) in [
            (
                "split or expand",
                &["x|a -hB", "x|a\t-hB", "sjk ", r"x|\0055hB", "x|*", "x|?hB", "x|[-]hB", "x|["][..],
            ),
            (
                "split or expand",
                &["x|--[a]rchive-command", "x|--us[::e]rname", "profile|[::f]etch"],
            ),
            ("more options", &["status|@/tmp/options"]),
            (
                "host, port",
                &["x|-p|1", "x|-p1", "x|--port|1", "x|--port=1", "x|--|-p", "x|-hB", "x|--host=B"],
            ),
            ("or login", &["x|-uann", "x|-pw", "x|-pwf=/a", "x|--password-file|/a", "x|--ssl"]),
            ("a program", &["enableauditlog|--archive-command|/a", "x|--archive-command=/a"]),
            ("JVM", &["sjk", "sjk|mx"]),
            ("any file", &["profile|fetch|a|/b", "compressiondictionary|-pp|export|k|t|/b"]),
        ] {
            for line in lines {
                let denied = checked(line).unwrap_err();
                assert!(denied.contains(reason) && denied.contains("grant `script`"), "{denied}");
            }
        }
    }
}
