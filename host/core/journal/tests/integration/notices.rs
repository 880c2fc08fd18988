//! Which notices become due and when, measured by the times of the records.
use quorate_fixtures::{ClusterFixture, created_record, view_of};
use quorate_journal::{
    ActionClose, ActionDetails, ActionId, BootId, CallRequest, DueNotice, HoldCause, JobView,
    JournalEntry, Notice, NoticeKind, NotifySettings, Record, RecordValue, StoredSpec, StreamState,
};
use quorate_ring::{DataCenter, NodeId};
use quorate_schedule::{
    GateFailure, HoldReason, Instruction, IssuedInstruction, JobEnd, Outcome, Policy, StopCause,
    Transition,
};
use quorate_spec::{Spec, Targets};

const START_MS: u64 = 1_000_000;
const HOLD_DELAY_MS: u64 = 600_000;

/// Returns a job on this many nodes, with two receivers.
fn job(nodes: usize) -> JobView {
    let topology =
        ClusterFixture::new(&format!("dc1 r1 {nodes}")).keyspace("shop", "dc1=1").topology();
    let mut created = created_record(topology, Policy::default());
    let mut spec = Spec::new("run", Targets::default());
    spec.notify =
        NotifySettings { commands: vec!["a".into(), "b".into()], ..NotifySettings::default() };
    created.spec = Some(StoredSpec::Known(Box::new(spec)));
    let mut view = view_of(created, START_MS);
    step(&mut view, START_MS, Transition::RunnerStarted { stop_after: None, same_run: false });
    view
}

fn apply(view: &mut JobView, at: u64, record: Record) {
    view.apply(&JournalEntry { at, record }).unwrap();
}

fn step(view: &mut JobView, at: u64, step: Transition) {
    apply(view, at, Record::Step(step));
}

fn fail_node(view: &mut JobView, at: u64, node: u32) {
    let node = NodeId(node);
    step(view, at, Transition::Started { node, attempt: 1, generation: None });
    let outcome = Outcome::failed("exit", "exit status 1");
    step(view, at, Transition::Ended { node, outcome });
}

/// Creates the notice that is due, as the notifier does.
fn create_due_notice(view: &mut JobView, at: u64) -> Notice {
    let DueNotice { kind, nodes } = view.notices.due(at).unwrap();
    let notice = Notice { id: at.to_string(), kind, nodes, text: "x".into() };
    apply(view, at, Record::Notice(Box::new(notice.clone())));
    notice
}

fn mark_delivered(view: &mut JobView, notice: &Notice, receiver: u32) {
    apply(view, START_MS, Record::Delivered { notice: notice.id.clone(), receiver });
}

fn down() -> HoldReason {
    HoldReason::RoundFailed("nobody answers".into())
}

#[test]
fn burst_of_failures_is_one_notice() {
    let mut view = job(60);
    assert_eq!(view.notices.next_due_at(), None);
    (0..50).for_each(|node| fail_node(&mut view, START_MS + u64::from(node) * 100, node));
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 10_000));
    assert_eq!(view.notices.due(START_MS + 9_999), None);
    let first = create_due_notice(&mut view, START_MS + 10_000);
    assert_eq!((first.kind, first.nodes.len()), (NoticeKind::Failed, 50));
    assert_eq!(view.notices.next_due_at(), None);
    // Later failures go into one notice, a minute after the first.
    fail_node(&mut view, START_MS + 11_000, 50);
    fail_node(&mut view, START_MS + 40_000, 51);
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 70_000));
    assert_eq!(create_due_notice(&mut view, START_MS + 70_000).nodes, [NodeId(50), NodeId(51)]);
}

#[test]
fn end_is_due_at_once_with_recent_failures() {
    let mut view = job(2);
    fail_node(&mut view, START_MS + 1, 1);
    let end = JobEnd::Failed { failed: 1, left: 1 };
    step(&mut view, START_MS + 2, Transition::Finished { end: end.clone() });
    let notice = create_due_notice(&mut view, START_MS + 2);
    assert_eq!((notice.kind, notice.nodes), (NoticeKind::Ended(end), vec![NodeId(1)]));
    assert_eq!(view.notices.next_due_at(), None);
}

#[test]
fn lasting_hold_is_reported_once_after_delay() {
    let (node, other) = (NodeId(0), NodeId(1));
    let held = |reason| Transition::Held { node, reason };
    let mut view = job(2);
    step(&mut view, START_MS, held(down()));
    // Neither another lasting reason nor a timed pause restarts the delay.
    step(&mut view, START_MS + 5_000, held(HoldReason::Unsettled(None)));
    step(&mut view, START_MS + 6_000, held(HoldReason::Pause { after: other, until: START_MS }));
    assert_eq!(view.notices.next_due_at(), Some(START_MS + HOLD_DELAY_MS));
    let notice = create_due_notice(&mut view, START_MS + HOLD_DELAY_MS);
    assert_eq!((notice.kind, notice.nodes), (NoticeKind::Held, vec![node]));
    assert_eq!(view.notices.next_due_at(), None, "once");
    // It is free, and held again.
    step(&mut view, START_MS + HOLD_DELAY_MS, held(HoldReason::OneAtATime(other)));
    step(&mut view, START_MS + HOLD_DELAY_MS + 1, held(down()));
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 2 * HOLD_DELAY_MS + 1));
}

#[test]
fn ordinary_waits_and_requested_stops_are_not_holds() {
    let node = NodeId(0);
    for reason in [
        HoldReason::OneAtATime(NodeId(1)),
        HoldReason::DataCenterFirst(DataCenter::new("dc2")),
        HoldReason::Concurrency(4),
        HoldReason::Stopping(StopCause::Requested),
        HoldReason::NoFreshRound,
    ] {
        let mut view = job(2);
        step(&mut view, START_MS, Transition::Held { node, reason: reason.clone() });
        assert_eq!(view.notices.next_due_at(), None, "{reason:?}");
    }
}

#[test]
fn unconfirmed_node_is_reported() {
    let node = NodeId(0);
    let mut view = job(2);
    step(&mut view, START_MS, Transition::Started { node, attempt: 1, generation: None });
    step(&mut view, START_MS, Transition::Ended { node, outcome: Outcome::Done("ok".into()) });
    let gate = GateFailure::NotUp { observer: NodeId(1), status: None };
    step(&mut view, START_MS + 1, Transition::Unconfirmed { node, gate: gate.clone() });
    step(&mut view, START_MS + 2, Transition::Healthy { node });
    assert_eq!(view.notices.next_due_at(), None);
    step(&mut view, START_MS + 3, Transition::Unconfirmed { node, gate });
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 3 + HOLD_DELAY_MS));
    // A finished job has no holds.
    step(&mut view, START_MS + 4, Transition::Finished { end: JobEnd::Stopped { left: 1 } });
    create_due_notice(&mut view, START_MS + 4);
    assert_eq!(view.notices.next_due_at(), None);
    // The operator who continues the job sees the hold, so the delay restarts.
    step(&mut view, START_MS + 9, Transition::RunnerStarted { stop_after: None, same_run: false });
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 9 + HOLD_DELAY_MS));
}

#[test]
fn undelivered_notices_survive_a_crash() {
    let mut view = job(3);
    fail_node(&mut view, START_MS, 0);
    let first = create_due_notice(&mut view, START_MS + 10_000);
    mark_delivered(&mut view, &first, 1);
    fail_node(&mut view, START_MS + 20_000, 1);
    step(&mut view, START_MS + 20_000, Transition::Finished { end: JobEnd::Stopped { left: 1 } });
    // The process crashes, and another continues the job.
    step(
        &mut view,
        START_MS + HOLD_DELAY_MS,
        Transition::RunnerStarted { stop_after: None, same_run: false },
    );
    assert_eq!(view.notices.next_undelivered(0).unwrap().0, &first);
    assert_eq!(view.notices.next_undelivered(1), None);
    let second = create_due_notice(&mut view, START_MS + HOLD_DELAY_MS);
    assert_eq!(second.kind, NoticeKind::Ended(JobEnd::Stopped { left: 1 }));
    assert_eq!(second.nodes, [NodeId(1)]);
    mark_delivered(&mut view, &first, 0);
    assert_eq!(view.notices.next_undelivered(0).unwrap().0, &second);
    assert_eq!((view.notices.undelivered_count(0), view.notices.undelivered_count(1)), (1, 1));
    // Only the delay changes, so the deliveries still count.
    mark_delivered(&mut view, &second, 0);
    let to = NotifySettings { after_ms: 1, ..view.notices.settings().clone() };
    apply(&mut view, START_MS + HOLD_DELAY_MS, Record::ReceiversChanged(Box::new(to)));
    assert_eq!(view.notices.next_undelivered(0), None);
    // New receivers have none of the pending notices.
    let to = NotifySettings { commands: vec!["c".into()], ..NotifySettings::default() };
    apply(&mut view, START_MS + HOLD_DELAY_MS, Record::ReceiversChanged(Box::new(to)));
    assert_eq!(view.notices.next_undelivered(0).unwrap().0, &second);
    mark_delivered(&mut view, &second, 0);
    assert_eq!(view.notices.next_undelivered(0), None);
}

#[test]
fn no_notices_without_receivers() {
    let mut view = job(1);
    apply(&mut view, START_MS, Record::ReceiversChanged(Box::default()));
    fail_node(&mut view, START_MS, 0);
    assert_eq!(view.notices.next_due_at(), None);
    assert_eq!(view.notices.due(u64::MAX), None);
}

fn action(view: &JobView) -> ActionId {
    let (job, node) = (view.definition.job.clone(), view.definition.hosts[0].key.clone());
    ActionId { job, node, stage: "main".into(), attempt: 1, seq: 1, nonce: None }
}

/// Begins an action on the first node.
fn start_action(view: &mut JobView, at: u64, takes_node_down: bool) {
    let (call, boot, output_lengths) = (1, BootId::default(), [0, 0]);
    let details = ActionDetails {
        before_stop: None,
        call,
        request: RecordValue::Inline(CallRequest::Now),
        boot,
        output_lengths,
        takes_node_down,
    };
    let (action, node, details) = (action(view), NodeId(0), Some(Box::new(details)));
    let (digest, summary) = ("00".into(), "x".into());
    apply(view, at, Record::Intended { action, node, digest, summary, first_try: None, details });
}

fn connection(view: &mut JobView, at: u64, broken: bool) {
    apply(view, at, Record::Connection { node: NodeId(0), text: "no route".into(), broken });
}

#[test]
fn node_unreachable_during_command_is_reported() {
    let node = NodeId(0);
    for goes_down in [false, true] {
        let mut view = job(1);
        step(&mut view, START_MS, Transition::Started { node, attempt: 1, generation: None });
        start_action(&mut view, START_MS, goes_down);
        let reboots = goes_down.then_some(START_MS + HOLD_DELAY_MS);
        assert_eq!(
            view.notices.next_due_at(),
            reboots,
            "a command may take long, a reboot may not"
        );
        connection(&mut view, START_MS + 1, true);
        assert_eq!(view.notices.next_due_at(), reboots.or(Some(START_MS + 1 + HOLD_DELAY_MS)));
        let by =
            if goes_down { HoldCause::Reboot } else { HoldCause::Connection("no route".into()) };
        assert_eq!(view.notices.hold_cause(node), Some(&by));
        connection(&mut view, START_MS + 2, false);
        assert_eq!(view.notices.next_due_at(), reboots);
        connection(&mut view, START_MS + 3, true);
        // A new process finds out by itself whether it reaches the node.
        let at = START_MS + 4;
        step(&mut view, at, Transition::RunnerStarted { stop_after: None, same_run: false });
        assert_eq!(view.notices.next_due_at(), goes_down.then_some(at + HOLD_DELAY_MS));
        connection(&mut view, at, true);
        assert_eq!(create_due_notice(&mut view, at + HOLD_DELAY_MS).nodes, [node]);
        let (action, close) = (action(&view), ActionClose::TookNodeDown);
        apply(&mut view, at + HOLD_DELAY_MS, Record::Finished { action, node, close });
        assert_eq!(view.notices.hold_cause(node), None);
    }
}

fn instruct(view: &mut JobView, at: u64, instruction: Instruction) {
    let issued = IssuedInstruction { id: 0, at, by: "ann@ops".into(), instruction };
    step(view, at, Transition::Instructed { issued, refused: None });
}

#[test]
fn pause_stop_and_skip_suppress_hold_notices() {
    let (waits, runs) = (NodeId(0), NodeId(1));
    let mut view = job(3);
    step(&mut view, START_MS, Transition::Held { node: waits, reason: down() });
    instruct(&mut view, START_MS + 1, Instruction::Pause);
    assert_eq!(view.notices.next_due_at(), None);
    // A node that has started must still come back.
    step(&mut view, START_MS + 1, Transition::Started { node: runs, attempt: 1, generation: None });
    let gate = GateFailure::NotUp { observer: waits, status: None };
    step(&mut view, START_MS + 2, Transition::Unconfirmed { node: runs, gate });
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 2 + HOLD_DELAY_MS));
    instruct(&mut view, START_MS + 3, Instruction::Skip(runs));
    assert_eq!(view.notices.next_due_at(), None);
    // The reason is unchanged, and is not journalled again.
    instruct(&mut view, START_MS + HOLD_DELAY_MS, Instruction::Resume);
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 2 * HOLD_DELAY_MS));
    step(&mut view, START_MS + HOLD_DELAY_MS, Transition::Stopping { cause: StopCause::Requested });
    assert_eq!(view.notices.next_due_at(), None);
}

#[test]
fn new_receiver_gets_no_earlier_events() {
    let mut view = job(2);
    apply(&mut view, START_MS, Record::ReceiversChanged(Box::default()));
    fail_node(&mut view, START_MS, 0);
    step(&mut view, START_MS, Transition::Finished { end: JobEnd::Failed { failed: 1, left: 1 } });
    let to = NotifySettings { commands: vec!["c".into()], ..NotifySettings::default() };
    apply(&mut view, START_MS + HOLD_DELAY_MS, Record::ReceiversChanged(Box::new(to)));
    assert_eq!(view.notices.next_due_at(), None);
}

#[test]
fn clock_set_back_delays_no_notice() {
    let mut view = job(3);
    fail_node(&mut view, START_MS + HOLD_DELAY_MS, 0);
    create_due_notice(&mut view, START_MS + HOLD_DELAY_MS + 10_000);
    fail_node(&mut view, START_MS + HOLD_DELAY_MS + 20_000, 1);
    step(&mut view, START_MS, Transition::RunnerStarted { stop_after: None, same_run: true });
    assert_eq!(view.notices.next_due_at(), Some(START_MS + 60_000));
}

const NEXT_DAY_MS: u64 = START_MS + 86_400_000;

fn streams(view: &mut JobView, at: u64, state: StreamState) {
    apply(view, at, Record::Streams { node: NodeId(0), state });
}

/// Returns a job whose node streams, and is not healthy yet.
fn streaming_job() -> JobView {
    let (mut view, node) = (job(1), NodeId(0));
    step(&mut view, START_MS, Transition::Started { node, attempt: 1, generation: None });
    let gate = GateFailure::NoRound("starting".into());
    step(&mut view, START_MS, Transition::Unconfirmed { node, gate });
    streams(&mut view, START_MS, StreamState::Active);
    view
}

#[test]
fn each_stall_is_reported_at_once() {
    let mut view = streaming_job();
    for at in [NEXT_DAY_MS, 2 * NEXT_DAY_MS] {
        assert_eq!((view.notices.next_due_at(), view.notices.long_held_nodes(at)), (None, vec![]));
        streams(&mut view, at, StreamState::Stalled("no byte".into()));
        assert_eq!(view.notices.hold_cause(NodeId(0)), Some(&HoldCause::Stall("no byte".into())));
        assert_eq!(create_due_notice(&mut view, at).kind, NoticeKind::Held);
        assert_eq!(view.notices.next_due_at(), None);
        assert_eq!(view.notices.long_held_nodes(at), [NodeId(0)]);
        streams(&mut view, at, StreamState::Active);
    }
}

#[test]
fn streaming_time_counts_for_no_other_hold() {
    for record in [
        Record::Streams { node: NodeId(0), state: StreamState::Idle },
        Record::Step(Transition::RunnerStarted { stop_after: None, same_run: true }),
        Record::Connection { node: NodeId(0), text: "no route".into(), broken: true },
    ] {
        let mut view = streaming_job();
        apply(&mut view, NEXT_DAY_MS, record);
        assert_eq!(view.notices.next_due_at(), Some(NEXT_DAY_MS + HOLD_DELAY_MS));
    }
}

#[test]
fn stall_ends_with_its_run() {
    let (mut view, stall) = (streaming_job(), StreamState::Stalled("no byte".into()));
    streams(&mut view, START_MS, stall.clone());
    let outcome = Outcome::failed("exit", "exit status 1");
    step(&mut view, START_MS, Transition::Ended { node: NodeId(0), outcome });
    assert_eq!(view.notices.hold_cause(NodeId(0)), None);
    streams(&mut view, START_MS, stall);
    assert_eq!(view.notices.hold_cause(NodeId(0)), None);
}
