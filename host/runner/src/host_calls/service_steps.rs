//! Recognises the actions that stop or start Cassandra, whichever command sends them.
use quorate_ports::{ActionKind, ActionRequest, OnLost};

/// An action's known effect on Cassandra.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ServiceStep {
    /// It stops Cassandra, or begins its drain.
    Stop,
    /// It starts Cassandra.
    Start,
    /// It reboots the machine, which may do both.
    Reboot,
}

/// Returns the action's step. `service` has the words of the job's service command.
pub(super) fn service_step(work: &ActionRequest, service: &[String]) -> Option<ServiceStep> {
    let (words, is_program) = match &work.kind {
        _ if work.on_lost == OnLost::Expected => return Some(ServiceStep::Reboot),
        ActionKind::Nodetool(args) => {
            let stops = args.first().is_some_and(|word| word == "drain" || word == "stopdaemon");
            return (stops || *args == ["disablebinary", "--force"]).then_some(ServiceStep::Stop);
        }
        ActionKind::Shell(words) => (words, true),
        ActionKind::Script { args, .. } => (args, false),
        ActionKind::Files(_) => return None,
    };
    let sends = |verb: &str| {
        let argv = Vec::from_iter(service.iter().map(|word| word.replace("{verb}", verb)));
        let block = work.block.as_deref().and_then(|block| block.strip_prefix("service."));
        // A wrapper, such as sudo or a script, may precede the command.
        !argv.is_empty() && words.ends_with(&argv) || is_program && block == Some(verb)
    };
    let steps = [("stop", ServiceStep::Stop), ("start", ServiceStep::Start)];
    steps.into_iter().find(|(verb, _)| sends(verb)).map(|(_, step)| step)
}

#[cfg(test)]
mod tests {
    use super::{ServiceStep::*, *};

    #[test]
    fn finds_the_steps_in_every_form() {
        let words = |line: &str| Vec::from_iter(line.split(' ').map(String::from));
        let script =
            |args| ActionKind::Script { text: Vec::new(), interpreter: String::new(), args };
        for (kind, block, on_lost, expected) in [
            (ActionKind::Shell(words("ctl stop c")), None, OnLost::Again, Some(Stop)),
            (ActionKind::Shell(words("sudo ctl start c")), None, OnLost::Again, Some(Start)),
            (script(words("boot-id ctl start c")), None, OnLost::Again, Some(Start)),
            (ActionKind::Shell(words("own up")), Some("service.start"), OnLost::Again, Some(Start)),
            (script(words("paths")), Some("service.stop"), OnLost::Again, None),
            (ActionKind::Shell(words("ctl start other")), None, OnLost::Again, None),
            (ActionKind::Nodetool(words("drain")), None, OnLost::Fail, Some(Stop)),
            (ActionKind::Nodetool(words("disablebinary")), None, OnLost::Fail, None),
            (script(words("reboot")), None, OnLost::Expected, Some(Reboot)),
        ] {
            let work = ActionRequest {
                kind,
                stdin: Vec::new(),
                env: Vec::new(),
                secrets: Default::default(),
                timeout_ms: None,
                on_lost,
                internal: false,
                block: block.map(String::from),
            };
            assert_eq!(service_step(&work, &words("ctl {verb} c")), expected, "{:?}", work.kind);
        }
    }
}
