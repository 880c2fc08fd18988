//! Tests of the transitions of a run and of its actions.
use super::*;
use quorate_journal::CallRequest;
use quorate_ports::{ActionId, CapturedOutput, JobId, NodeKey};

const EXITED: Option<ActionClose> = Some(ActionClose::Exited(Exit::Code(0)));
const LOST: Option<ActionClose> = Some(ActionClose::Lost(String::new()));
const NOT_STARTED: Option<ActionClose> = Some(ActionClose::NotStarted(String::new()));

fn new_run() -> RunState {
    RunState::new(0, None, 0)
}

fn action(seq: u32, boot: &str, close: Option<ActionClose>) -> PastAction {
    let (job, node) = (JobId("job".into()), NodeKey("node".into()));
    let id = ActionId { job, node, stage: "main".into(), attempt: 1, seq, nonce: None };
    let boot = BootId(boot.into());
    PastAction { id, digest: String::new(), boot, output_lengths: [0; 2], claimed: false, close }
}

fn call(tries: Vec<PastAction>, end: Option<Result<ActionOutcome, CallError>>) -> PastCall {
    PastCall { request: CallRequest::Now, tries, answer: end.map(CallAnswer::Act) }
}

fn resumed(tries: Vec<PastAction>) -> RunState {
    let run = new_run();
    run.resume(&[call(tries, None)]);
    run
}

fn exit(code: i32) -> Result<ActionOutcome, CallError> {
    let (stdout, stderr) = (CapturedOutput::default(), CapturedOutput::default());
    Ok(ActionOutcome { exit: Exit::Code(code), stdout, stderr })
}

fn lost() -> Result<ActionOutcome, CallError> {
    Err(CallError::Lost(String::new()))
}

fn nodetool(args: &str) -> ActionKind {
    ActionKind::Nodetool(args.split(' ').map(String::from).collect())
}

#[test]
fn resume_derives_contact_from_journalled_actions() {
    let boot = || BootId("b1".into());
    let touched = || Contact::Touched { boot_before: Some(boot()) };
    for (tries, contact) in [
        (vec![], Contact::Untouched),
        (vec![action(1, "", None)], Contact::Untouched),
        (vec![action(1, "b1", None)], Contact::Possible(boot())),
        (vec![action(1, "b1", NOT_STARTED)], Contact::Possible(boot())),
        (vec![action(1, "b1", LOST)], touched()),
        (vec![action(1, "", EXITED)], Contact::Touched { boot_before: None }),
        (vec![action(1, "b0", EXITED), action(2, "b1", LOST), action(3, "", None)], touched()),
    ] {
        assert_eq!(resumed(tries).lock().contact, contact);
    }
}

#[test]
fn touch_keeps_the_journalled_boot() {
    let run = resumed(vec![action(1, "b1", None)]);
    assert!(run.may_be_touched() && !run.is_touched());
    run.touch();
    assert!(run.is_touched());
    assert_eq!(run.boot_before(), Some(BootId("b1".into())));
}

#[test]
fn suspend_expiry_and_resume_void_admission() {
    let run = new_run();
    assert!(run.is_admitted(0) && !run.is_admitted(1));
    run.admit(1);
    assert!(run.is_admitted(1));
    run.expire_admission();
    run.begin_admission();
    assert!(!run.is_admitted(1));
    assert!(!resumed(Vec::new()).is_admitted(0));
}

#[test]
fn admission_as_down_covers_one_action() {
    let run = resumed(vec![action(1, "b1", EXITED)]);
    run.admit_as_down(2);
    assert!(run.is_admitted(2) && run.is_admitted_as_down());
    run.begin_admission();
    assert!(run.is_admitted(2) && !run.is_admitted_as_down());
}

#[test]
fn deadline_only_moves_forward() {
    let run = RunState::new(0, Some(100), 0);
    run.extend_deadline(50);
    assert_eq!(run.deadline(), Some(100));
    run.extend_deadline(200);
    assert_eq!(run.deadline(), Some(200));
    run.extend_deadline(u64::MAX);
    assert_eq!(run.deadline(), None);
}

#[test]
fn resume_never_reuses_a_sequence_number() {
    let run = resumed(vec![action(1, "b1", EXITED), action(2, "b1", NOT_STARTED)]);
    let known = Some(KnownActions { attempt: 0, seq: 1 });
    assert_eq!(run.next_action(), ActionSlot { seq: 3, is_first: false, known });
}

#[test]
fn only_a_direct_successor_skips_the_copy_check() {
    let run = new_run();
    assert_eq!(run.next_action().known, Some(KnownActions { attempt: 0, seq: 0 }));
    run.action_started(1);
    assert_eq!(run.next_action().known, None);
    assert_eq!(run.next_action().known, Some(KnownActions { attempt: 0, seq: 1 }));
}

#[test]
fn override_of_a_copy_ends_with_first_contact() {
    let run = RunState::new(0, None, u32::MAX);
    assert!(run.overrides_copy());
    assert_eq!(run.next_action(), ActionSlot { seq: 1, is_first: true, known: None });
    run.touch();
    assert!(!run.overrides_copy());
}

#[test]
fn resume_counts_only_calls_answered_as_lost() {
    for (end, is_lost) in [(Some(lost()), true), (Some(exit(0)), false), (None, false)] {
        let run = new_run();
        run.resume(&[call(vec![action(1, "b1", LOST)], end)]);
        assert_eq!(run.has_lost_calls(), is_lost);
    }
}

#[test]
fn closed_port_is_tracked_only_before_the_stop() {
    let run = new_run();
    run.note_action(&nodetool("disablebinary --force"), &exit(1));
    assert_eq!(run.port_closed_by(), Some(vec!["disablebinary".into(), "--force".into()]));
    run.note_action(&nodetool("enablebinary"), &exit(0));
    assert_eq!(run.port_closed_by(), None);
    run.note_action(&nodetool("disablebinary"), &exit(0));
    run.note_wait(&Condition::Stopped {}, false);
    assert_eq!(run.port_closed_by(), None);
    run.note_action(&nodetool("enablebinary"), &exit(0));
    run.note_action(&nodetool("disablebinary"), &exit(0));
    assert_eq!(run.port_closed_by(), None);
}

#[test]
fn node_stays_drained_until_seen_healthy() {
    let run = new_run();
    run.note_action(&nodetool("drain"), &exit(1));
    assert!(!run.is_drained());
    run.note_action(&nodetool("drain"), &exit(0));
    run.note_wait(&Condition::Stopped {}, true);
    run.note_wait(&Condition::Healthy {}, false);
    assert!(run.is_drained());
    run.note_wait(&Condition::Healthy {}, true);
    assert!(!run.is_drained());
}

#[test]
fn only_restoring_or_protecting_actions_are_never_held() {
    let run = new_run();
    assert!(!run.is_never_held(&nodetool("enablebinary")));
    run.touch();
    assert!(run.is_never_held(&nodetool("enablebinary")));
    assert!(!run.is_never_held(&nodetool("disablebinary")));
    run.note_wait(&Condition::Stopped {}, true);
    run.note_action(&nodetool("drain"), &exit(0));
    assert!(run.is_never_held(&nodetool("disablebinary")));
    assert!(!run.is_never_held(&nodetool("disablebinary --force")));
}

/// Makes one try that is lost, and returns the next step.
fn lose(call: &mut ActionCall<'_>, seq: u32) -> CallStep {
    call.intend(action(seq, "b1", None));
    call.close(ActionClose::Lost(String::new()));
    call.conclude(&lost())
}

#[test]
fn lost_action_is_retried_only_if_repeatable() {
    let run = new_run();
    for on_lost in [OnLost::Fail, OnLost::Expected] {
        assert_eq!(lose(&mut ActionCall::begin(&run, on_lost, Vec::new()), 1), CallStep::Answer);
    }
    let mut call = ActionCall::begin(&run, OnLost::Again, Vec::new());
    let steps = [1, 2, 3].map(|seq| lose(&mut call, seq));
    assert_eq!(steps, [CallStep::Retry, CallStep::Retry, CallStep::Answer]);
    assert_eq!(run.lock().lost_calls, 3);
}

#[test]
fn unsent_actions_do_not_count_as_tries() {
    let run = new_run();
    let mut call = ActionCall::begin(&run, OnLost::Again, vec![action(1, "b1", NOT_STARTED)]);
    call.intend(action(2, "b1", None));
    call.withdraw();
    assert!(call.tries().is_empty());
}

#[test]
fn only_an_open_try_is_taken_up() {
    let run = new_run();
    let past = vec![action(1, "b1", LOST), action(2, "b1", None)];
    let mut call = ActionCall::begin(&run, OnLost::Again, past);
    assert_eq!(call.open_try().map(|action| action.id.seq), Some(2));
    call.close(ActionClose::TookNodeDown);
    assert_eq!(call.open_try(), None);
}

#[test]
fn later_try_recovers_only_its_own_call() {
    let run = new_run();
    lose(&mut ActionCall::begin(&run, OnLost::Fail, Vec::new()), 1);
    let mut call = ActionCall::begin(&run, OnLost::Again, vec![action(2, "b1", LOST)]);
    assert_eq!(run.lock().lost_calls, 2);
    assert_eq!(call.conclude(&exit(1)), CallStep::Answer);
    assert_eq!(run.lock().lost_calls, 1);
}

#[test]
fn failed_retry_leaves_the_call_lost() {
    let run = new_run();
    let mut call = ActionCall::begin(&run, OnLost::Again, vec![action(1, "b1", LOST)]);
    assert_eq!(call.conclude(&Err(CallError::TimedOut(1))), CallStep::Answer);
    assert!(run.has_lost_calls());
}

#[test]
fn restart_counts_from_health_until_next_stop() {
    let state = RunState::new(0, None, 0);
    let [repair, drain] = ["repair", "drain"].map(|it| ActionKind::Nodetool(vec![it.into()]));
    for (condition, succeeded, expected) in [
        (Condition::Healthy {}, true, false),
        (Condition::Stopped {}, true, false),
        (Condition::Healthy {}, false, false),
        (Condition::Healthy {}, true, true),
        (Condition::Stopped {}, false, true),
        (Condition::Stopped {}, true, false),
    ] {
        state.note_wait(&condition, succeeded);
        assert_eq!([&repair, &drain].map(|it| state.follows_restart(it)), [expected, false]);
    }
}
