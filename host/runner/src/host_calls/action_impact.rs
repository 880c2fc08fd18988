//! Decides which actions may take a live replica away.
use quorate_ports::{ActionKind, ActionRequest};

const STOPPING_COMMANDS: [&str; 5] =
    ["assassinate", "decommission", "disablegossip", "drain", "stopdaemon"];

/// The line of a script that stops a node with the wrong identity or data, which is no replica.
const EMERGENCY_STOP: &[u8] = b"# quorate: emergency stop";

/// The lines with which a script declares that it takes no replica away.
const DECLARATIONS: [&[u8]; 3] = [b"# C* impact: none", b"# C* impact: load", EMERGENCY_STOP];

/// The first journal format whose jobs have plugins that know these lines.
pub(super) const FIRST_DECLARING_FORMAT: u32 = 6;

/// Returns `false` only if the action is known or declared to leave a replica running. The host
/// cannot see what a program or a script does, so each counts as a stop.
pub(super) fn may_stop_cassandra(work: &ActionRequest) -> bool {
    match &work.kind {
        ActionKind::Nodetool(args) => {
            args.first().is_some_and(|word| STOPPING_COMMANDS.contains(&word.as_str()))
        }
        ActionKind::Shell(argv) if enables_unit(argv) => false,
        ActionKind::Shell(_) => work.block.as_deref().is_none_or(|block| block == "service.stop"),
        ActionKind::Script { text, .. } => !has_line_of(text, &DECLARATIONS),
        ActionKind::Files(_) => false,
    }
}

pub(super) fn is_emergency_stop(work: &ActionRequest) -> bool {
    matches!(&work.kind, ActionKind::Script { text, .. } if has_line_of(text, &[EMERGENCY_STOP]))
}

fn has_line_of(text: &[u8], lines: &[&[u8]]) -> bool {
    text.split(|&byte| byte == b'\n').any(|line| lines.contains(&line))
}

fn enables_unit(argv: &[String]) -> bool {
    let mut words = argv.iter().filter(|word| *word != "sudo" && !word.starts_with('-'));
    words.next().is_some_and(|program| program.rsplit('/').next() == Some("systemctl"))
        && words.next().is_some_and(|verb| verb == "enable")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::OnLost;

    #[test]
    fn unknown_work_counts_as_a_stop() {
        let words = |line: &str| Vec::from_iter(line.split(' ').map(String::from));
        let script = |text: &str| ActionKind::Script {
            text: text.into(),
            interpreter: String::new(),
            args: Vec::new(),
        };
        for (kind, block, expected) in [
            (ActionKind::Shell(words("docker compose down")), None, true),
            (ActionKind::Shell(words("/opt/start-stop stop")), Some("service.stop"), true),
            (ActionKind::Shell(words("/opt/start-stop start")), Some("service.start"), false),
            (ActionKind::Shell(words("sudo -n systemctl enable c")), None, false),
            (ActionKind::Shell(words("sudo -n systemctl stop c")), None, true),
            (ActionKind::Nodetool(words("stopdaemon")), None, true),
            (ActionKind::Nodetool(words("stop COMPACTION")), None, false),
            (ActionKind::Files(words("stat /stop")), None, false),
            (script("apt-get install cassandra"), None, true),
            (script("# C* impact: down\necho '# C* impact: none'"), None, true),
            (script("#!/bin/sh\n# C* impact: none\nls"), None, false),
        ] {
            let work = ActionRequest {
                kind,
                stdin: Vec::new(),
                env: Vec::new(),
                secrets: Default::default(),
                timeout_ms: None,
                on_lost: OnLost::Again,
                internal: true,
                block: block.map(String::from),
            };
            assert_eq!(may_stop_cassandra(&work), expected, "{:?}", work.kind);
        }
    }
}
