//! What keeps a copy of a job from running what another copy has run, under every shell.
use super::*;
use quorate_ports::KnownActions;

/// An action that appends a line to `ran`, of a copy that knows these actions.
fn of(id: (u32, u32), known: (u32, u32)) -> Action {
    let mut action = sh("echo x >>ran");
    (action.id.attempt, action.id.seq) = id;
    Action { known: Some(KnownActions { attempt: known.0, seq: known.1 }), ..action }
}

fn is_refused(node: &Node, action: &Action) -> bool {
    let finished = node.deliver(action, Offsets::default()).finish();
    let Some(Frame::Unstarted(why)) = &finished.last else {
        assert_eq!(finished.code(), 0, "{}", node.shell);
        return false;
    };
    let fault = crate::fenced::preceded(why).unwrap_or_else(|| panic!("{}: {why}", node.shell));
    assert_eq!(fault.kind, quorate_ports::FaultKind::Foreign);
    true
}

#[test]
fn unknown_action_of_any_attempt_refuses_a_copy() {
    for node in nodes() {
        assert!(!is_refused(&node, &of((2, 2), (0, 0))), "{}", node.shell);
        // An earlier attempt, a later one, and the same one under another number.
        for id in [(1, 1), (3, 1), (2, 1)] {
            assert!(is_refused(&node, &of(id, (0, 0))), "{}: {id:?}", node.shell);
        }
        assert_eq!(fs::read_to_string(node.path("ran")).unwrap(), "x\n");
        // Refused claims count for nothing: the run goes on, and so does a retry.
        assert!(!is_refused(&node, &of((2, 4), (0, 2))), "{}", node.shell);
        assert!(!is_refused(&node, &of((4, 1), (2, 0))), "{}", node.shell);
        let mut other_stage = of((1, 1), (0, 0));
        other_stage.id.stage = "mai".into();
        assert!(!is_refused(&node, &other_stage), "{}", node.shell);
    }
}
