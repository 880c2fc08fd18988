//! A copy of a job does not run what another copy has run. Runs under every installed shell.
use super::*;
use quorate_ports::KnownActions;

/// An action that appends a line to `ran`, of a copy that knows these actions.
fn copy_action(id: (u32, u32), known: (u32, u32)) -> Action {
    let mut action = sh("echo x >>ran");
    (action.id.attempt, action.id.seq) = id;
    Action { known_actions: Some(KnownActions { attempt: known.0, seq: known.1 }), ..action }
}

fn is_refused(node: &TestNode, action: &Action) -> bool {
    let finished = node.deliver(action, OutputOffsets::default()).finish();
    let Some(Frame::Unstarted(why)) = &finished.last else {
        assert_eq!(finished.code(), 0, "{}", node.shell);
        return false;
    };
    let fault = crate::job_conflict_faults::other_copy_fault(why)
        .unwrap_or_else(|| panic!("{}: {why}", node.shell));
    assert_eq!(fault.kind, quorate_ports::TransportErrorKind::Foreign);
    true
}

#[test]
fn unknown_action_of_any_attempt_refuses_a_copy() {
    for node in nodes() {
        assert!(!is_refused(&node, &copy_action((2, 2), (0, 0))), "{}", node.shell);
        // An earlier attempt, a later one, and the same one under another number.
        for id in [(1, 1), (3, 1), (2, 1)] {
            assert!(is_refused(&node, &copy_action(id, (0, 0))), "{}: {id:?}", node.shell);
        }
        assert_eq!(fs::read_to_string(node.path("ran")).unwrap(), "x\n");
        // Refused claims count for nothing: the run goes on, and so does a retry.
        assert!(!is_refused(&node, &copy_action((2, 4), (0, 2))), "{}", node.shell);
        assert!(!is_refused(&node, &copy_action((4, 1), (2, 0))), "{}", node.shell);
        let mut other_stage = copy_action((1, 1), (0, 0));
        other_stage.id.stage = "mai".into();
        assert!(!is_refused(&node, &other_stage), "{}", node.shell);
    }
}
