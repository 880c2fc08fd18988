//! What those are told who don't watch, and when: in the times of the records.
use quorate_fixtures::{Cluster, created, view_of};
use quorate_journal::{
    ActionClose, ActionId, Asked, Boot, Due, HeldBy, JobView, News, Noted, Notice, Notify, Record,
    Request, Sent, Stamped,
};
use quorate_ring::{DataCenter, NodeId};
use quorate_schedule::{
    End, GateFailure, Instructed, Instruction, Outcome, Policy, Reason, StopCause, Transition,
};
use quorate_spec::{Spec, Targets};

const BEGAN: u64 = 1_000_000;
const AFTER: u64 = 600_000;

/// A job on so many nodes that tells two receivers.
fn job(nodes: usize) -> JobView {
    let topology = Cluster::new(&format!("dc1 r1 {nodes}")).keyspace("shop", "dc1=1").topology();
    let mut created = created(topology, Policy::default());
    let mut spec = Spec::new("run", Targets::default());
    spec.notify = Notify { commands: vec!["a".into(), "b".into()], ..Notify::default() };
    created.spec = Some(Asked::Known(Box::new(spec)));
    let mut view = view_of(created, BEGAN);
    step(&mut view, BEGAN, Transition::TakenUp { stop_after: None, same_run: false });
    view
}

fn tell(view: &mut JobView, at: u64, record: Record) {
    view.apply(&Stamped { at, record }).unwrap();
}

fn step(view: &mut JobView, at: u64, step: Transition) {
    tell(view, at, Record::Step(step));
}

fn fails(view: &mut JobView, at: u64, node: u32) {
    let node = NodeId(node);
    step(view, at, Transition::Started { node, attempt: 1, generation: None });
    let outcome = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    step(view, at, Transition::Ended { node, outcome });
}

/// Makes the notice that is due, as whoever tells it does.
fn make(view: &mut JobView, at: u64) -> Notice {
    let Due { news, nodes } = view.notices.due(at).unwrap();
    let notice = Notice { id: at.to_string(), news, nodes, text: "x".into() };
    tell(view, at, Record::Notice(Box::new(notice.clone())));
    notice
}

fn told(view: &mut JobView, notice: &Notice, receiver: u32) {
    tell(view, BEGAN, Record::Told { notice: notice.id.clone(), receiver });
}

fn down() -> Reason {
    Reason::RoundFailed("nobody answers".into())
}

#[test]
fn a_burst_of_failures_is_one_notice() {
    let mut view = job(60);
    assert_eq!(view.notices.next(), None);
    (0..50).for_each(|node| fails(&mut view, BEGAN + u64::from(node) * 100, node));
    assert_eq!(view.notices.next(), Some(BEGAN + 10_000));
    assert_eq!(view.notices.due(BEGAN + 9_999), None);
    let first = make(&mut view, BEGAN + 10_000);
    assert_eq!((first.news, first.nodes.len()), (News::Failed, 50));
    assert_eq!(view.notices.next(), None);
    // What fails then is told a minute after the first notice, all in one.
    fails(&mut view, BEGAN + 11_000, 50);
    fails(&mut view, BEGAN + 40_000, 51);
    assert_eq!(view.notices.next(), Some(BEGAN + 70_000));
    assert_eq!(make(&mut view, BEGAN + 70_000).nodes, [NodeId(50), NodeId(51)]);
}

#[test]
fn the_end_is_told_at_once_with_what_failed_just_before() {
    let mut view = job(2);
    fails(&mut view, BEGAN + 1, 1);
    let end = End::Failed { failed: 1, left: 1 };
    step(&mut view, BEGAN + 2, Transition::Finished { end: end.clone() });
    let notice = make(&mut view, BEGAN + 2);
    assert_eq!((notice.news, notice.nodes), (News::Ended(end), vec![NodeId(1)]));
    assert_eq!(view.notices.next(), None);
}

#[test]
fn what_no_node_of_the_job_ends_is_told_once_it_has_held_for_long() {
    let (node, other) = (NodeId(0), NodeId(1));
    let held = |reason| Transition::Held { node, reason };
    let mut view = job(2);
    step(&mut view, BEGAN, held(down()));
    // Neither another such reason nor a look that is under way begins the time anew.
    step(&mut view, BEGAN + 5_000, held(Reason::Unsettled(None)));
    step(&mut view, BEGAN + 6_000, held(Reason::Pause { after: other, until: BEGAN }));
    assert_eq!(view.notices.next(), Some(BEGAN + AFTER));
    let notice = make(&mut view, BEGAN + AFTER);
    assert_eq!((notice.news, notice.nodes), (News::Held, vec![node]));
    assert_eq!(view.notices.next(), None, "once");
    // It is free, and held again.
    step(&mut view, BEGAN + AFTER, held(Reason::OneAtATime(other)));
    step(&mut view, BEGAN + AFTER + 1, held(down()));
    assert_eq!(view.notices.next(), Some(BEGAN + 2 * AFTER + 1));
}

#[test]
fn whose_turn_it_is_not_and_what_a_person_asked_for_is_no_hold() {
    let node = NodeId(0);
    for reason in [
        Reason::OneAtATime(NodeId(1)),
        Reason::DataCenterFirst(DataCenter::new("dc2")),
        Reason::Concurrency(4),
        Reason::Stopping(StopCause::Requested),
        Reason::NoFreshRound,
    ] {
        let mut view = job(2);
        step(&mut view, BEGAN, Transition::Held { node, reason: reason.clone() });
        assert_eq!(view.notices.next(), None, "{reason:?}");
    }
}

#[test]
fn a_node_that_does_not_come_back_is_told() {
    let node = NodeId(0);
    let mut view = job(2);
    step(&mut view, BEGAN, Transition::Started { node, attempt: 1, generation: None });
    step(&mut view, BEGAN, Transition::Ended { node, outcome: Outcome::Done("ok".into()) });
    let gate = GateFailure::NotUp { observer: NodeId(1), status: None };
    step(&mut view, BEGAN + 1, Transition::Unconfirmed { node, gate: gate.clone() });
    step(&mut view, BEGAN + 2, Transition::Healthy { node });
    assert_eq!(view.notices.next(), None);
    step(&mut view, BEGAN + 3, Transition::Unconfirmed { node, gate });
    assert_eq!(view.notices.next(), Some(BEGAN + 3 + AFTER));
    // A job that is over holds nobody.
    step(&mut view, BEGAN + 4, Transition::Finished { end: End::Stopped { left: 1 } });
    make(&mut view, BEGAN + 4);
    assert_eq!(view.notices.next(), None);
    // Whoever takes it up sees it, and may go away again.
    step(&mut view, BEGAN + 9, Transition::TakenUp { stop_after: None, same_run: false });
    assert_eq!(view.notices.next(), Some(BEGAN + 9 + AFTER));
}

#[test]
fn what_was_not_told_before_a_crash_is_told_after_it() {
    let mut view = job(3);
    fails(&mut view, BEGAN, 0);
    let first = make(&mut view, BEGAN + 10_000);
    told(&mut view, &first, 1);
    fails(&mut view, BEGAN + 20_000, 1);
    step(&mut view, BEGAN + 20_000, Transition::Finished { end: End::Stopped { left: 1 } });
    // The process is gone; another takes the job up.
    step(&mut view, BEGAN + AFTER, Transition::TakenUp { stop_after: None, same_run: false });
    assert_eq!(view.notices.missing(0).unwrap().0, &first);
    assert_eq!(view.notices.missing(1), None);
    let second = make(&mut view, BEGAN + AFTER);
    assert_eq!(second.news, News::Ended(End::Stopped { left: 1 }));
    assert_eq!(second.nodes, [NodeId(1)]);
    told(&mut view, &first, 0);
    assert_eq!(view.notices.missing(0).unwrap().0, &second);
    assert_eq!((view.notices.missing_count(0), view.notices.missing_count(1)), (1, 1));
    // The same are told, after another time.
    told(&mut view, &second, 0);
    let to = Notify { after_ms: 1, ..view.notices.to().clone() };
    tell(&mut view, BEGAN + AFTER, Record::Notify(Box::new(to)));
    assert_eq!(view.notices.missing(0), None);
    // Others are told from now on: they have none of it.
    let to = Notify { commands: vec!["c".into()], ..Notify::default() };
    tell(&mut view, BEGAN + AFTER, Record::Notify(Box::new(to)));
    assert_eq!(view.notices.missing(0).unwrap().0, &second);
    told(&mut view, &second, 0);
    assert_eq!(view.notices.missing(0), None);
}

#[test]
fn nobody_is_told_where_nobody_is_named() {
    let mut view = job(1);
    tell(&mut view, BEGAN, Record::Notify(Box::default()));
    fails(&mut view, BEGAN, 0);
    assert_eq!(view.notices.next(), None);
    assert_eq!(view.notices.due(u64::MAX), None);
}

fn action(view: &JobView) -> ActionId {
    let (job, node) = (view.created.job.clone(), view.created.hosts[0].key.clone());
    ActionId { job, node, stage: "main".into(), attempt: 1, seq: 1, nonce: None }
}

/// Begins an action on the first node.
fn acts(view: &mut JobView, at: u64, goes_down: bool) {
    let (call, boot, outputs) = (1, Boot::default(), [0, 0]);
    let sent = Sent { call, request: Noted::Here(Request::Now), boot, outputs, goes_down };
    let (action, node, sent) = (action(view), NodeId(0), Some(Box::new(sent)));
    let (digest, summary) = ("00".into(), "x".into());
    tell(view, at, Record::Intended { action, node, digest, summary, first_try: None, sent });
}

fn connection(view: &mut JobView, at: u64, broken: bool) {
    tell(view, at, Record::Connection { node: NodeId(0), text: "no route".into(), broken });
}

#[test]
fn a_node_that_is_gone_in_the_middle_of_its_command_is_told() {
    let node = NodeId(0);
    for goes_down in [false, true] {
        let mut view = job(1);
        step(&mut view, BEGAN, Transition::Started { node, attempt: 1, generation: None });
        acts(&mut view, BEGAN, goes_down);
        let reboots = goes_down.then_some(BEGAN + AFTER);
        assert_eq!(view.notices.next(), reboots, "a command may take long, a reboot may not");
        connection(&mut view, BEGAN + 1, true);
        assert_eq!(view.notices.next(), reboots.or(Some(BEGAN + 1 + AFTER)));
        let by = if goes_down { HeldBy::Reboot } else { HeldBy::Connection("no route".into()) };
        assert_eq!(view.notices.held_by(node), Some(&by));
        connection(&mut view, BEGAN + 2, false);
        assert_eq!(view.notices.next(), reboots);
        connection(&mut view, BEGAN + 3, true);
        // Whoever takes the job up finds out by itself whether it reaches the node.
        let at = BEGAN + 4;
        step(&mut view, at, Transition::TakenUp { stop_after: None, same_run: false });
        assert_eq!(view.notices.next(), goes_down.then_some(at + AFTER));
        connection(&mut view, at, true);
        assert_eq!(make(&mut view, at + AFTER).nodes, [node]);
        let (action, close) = (action(&view), ActionClose::TookDown);
        tell(&mut view, at + AFTER, Record::Finished { action, node, close });
        assert_eq!(view.notices.held_by(node), None);
    }
}

fn asks(view: &mut JobView, at: u64, what: Instruction) {
    let instructed = Instructed { id: 0, at, by: "ann@ops".into(), what };
    step(view, at, Transition::Instructed { instructed, refused: None });
}

#[test]
fn what_a_person_has_stopped_or_skipped_is_held_by_nothing_that_he_does_not_know() {
    let (waits, runs) = (NodeId(0), NodeId(1));
    let mut view = job(3);
    step(&mut view, BEGAN, Transition::Held { node: waits, reason: down() });
    asks(&mut view, BEGAN + 1, Instruction::Pause);
    assert_eq!(view.notices.next(), None);
    // Who is in the middle of it is to come back all the same.
    step(&mut view, BEGAN + 1, Transition::Started { node: runs, attempt: 1, generation: None });
    let gate = GateFailure::NotUp { observer: waits, status: None };
    step(&mut view, BEGAN + 2, Transition::Unconfirmed { node: runs, gate });
    assert_eq!(view.notices.next(), Some(BEGAN + 2 + AFTER));
    asks(&mut view, BEGAN + 3, Instruction::Skip(runs));
    assert_eq!(view.notices.next(), None);
    // The reason is the same, and isn't written down again.
    asks(&mut view, BEGAN + AFTER, Instruction::Resume);
    assert_eq!(view.notices.next(), Some(BEGAN + 2 * AFTER));
    step(&mut view, BEGAN + AFTER, Transition::Stopping { cause: StopCause::Requested });
    assert_eq!(view.notices.next(), None);
}

#[test]
fn who_is_named_later_is_not_told_of_what_was_over_before() {
    let mut view = job(2);
    tell(&mut view, BEGAN, Record::Notify(Box::default()));
    fails(&mut view, BEGAN, 0);
    step(&mut view, BEGAN, Transition::Finished { end: End::Failed { failed: 1, left: 1 } });
    let to = Notify { commands: vec!["c".into()], ..Notify::default() };
    tell(&mut view, BEGAN + AFTER, Record::Notify(Box::new(to)));
    assert_eq!(view.notices.next(), None);
}

#[test]
fn a_clock_that_was_set_back_delays_no_notice() {
    let mut view = job(3);
    fails(&mut view, BEGAN + AFTER, 0);
    make(&mut view, BEGAN + AFTER + 10_000);
    fails(&mut view, BEGAN + AFTER + 20_000, 1);
    step(&mut view, BEGAN, Transition::TakenUp { stop_after: None, same_run: true });
    assert_eq!(view.notices.next(), Some(BEGAN + 60_000));
}
