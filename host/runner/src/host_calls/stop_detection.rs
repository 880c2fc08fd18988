//! Recognises an action that stops Cassandra without a drain.
use quorate_ports::{ActionKind, ActionRequest};

const NODETOOL_COMMANDS: [&str; 3] = ["decommission", "disablegossip", "stopdaemon"];

const VERBS: [&str; 8] =
    ["drain", "halt", "kill", "poweroff", "reboot", "restart", "shutdown", "stop"];

/// Returns `true` if the action's command line names a stop. That of `service.stop` always does,
/// wherever `--service` has its `{verb}`.
///
/// Internal programs are exempt: they stop a node that has started with the wrong identity or data,
/// which must not wait.
pub(super) fn names_stop(work: &ActionRequest) -> bool {
    let has_verb = |word: &String| VERBS.iter().any(|&verb| word.contains(verb));
    match &work.kind {
        ActionKind::Nodetool(args) => {
            args.first().is_some_and(|command| NODETOOL_COMMANDS.contains(&command.as_str()))
        }
        ActionKind::Shell(argv) => !work.internal && argv.iter().any(has_verb),
        ActionKind::Script { args, .. } => {
            !work.internal && args.iter().any(|word| VERBS.contains(&word.as_str()))
        }
        ActionKind::Files(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::OnLost;

    #[test]
    fn recognises_stops_in_each_kind_of_action() {
        let words = |line: &str| Vec::from_iter(line.split(' ').map(String::from));
        let script =
            |args| ActionKind::Script { text: Vec::new(), interpreter: String::new(), args };
        for (kind, internal, expected) in [
            (ActionKind::Shell(words("service cassandra stop")), false, true),
            (ActionKind::Shell(words("/opt/stop-cassandra.sh")), false, true),
            (ActionKind::Shell(words("systemctl restart cassandra")), false, true),
            (ActionKind::Shell(words("service cassandra start")), false, false),
            (ActionKind::Shell(words("service cassandra stop")), true, false),
            (ActionKind::Nodetool(words("stopdaemon")), true, true),
            (ActionKind::Nodetool(words("stop COMPACTION")), false, false),
            (script(words("systemctl reboot")), false, true),
            (script(words("shop bus_stops")), false, false),
        ] {
            let work = ActionRequest {
                kind,
                stdin: Vec::new(),
                env: Vec::new(),
                secrets: Default::default(),
                timeout_ms: None,
                on_lost: OnLost::Again,
                internal,
                block: None,
            };
            assert_eq!(names_stop(&work), expected, "{:?}", work.kind);
        }
    }
}
