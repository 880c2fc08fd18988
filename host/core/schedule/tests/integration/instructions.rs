//! What people ask of a running job: to pause, to end, other limits, single nodes.

use crate::world::{Manner, World, meshed, racked};
use quorate_ring::NodeId;
use quorate_schedule::{
    Effect, End, Event, FailureBudget, Group, Instructed, Instruction, Job, Outcome, Phase, Policy,
    Reason, Setting, StopCause, Strategy, Transition,
};

const HOUR: u64 = 3_600_000;

/// One node at a time.
fn world() -> World {
    World::new(meshed("dc1 r1 4"), Policy::default())
}

/// The same with one node that runs.
fn running() -> (World, NodeId) {
    let mut world = world();
    world.begin(None);
    while world.starts.is_empty() {
        world.go_on(100);
    }
    let node = world.starts[0].1;
    (world, node)
}

/// A job that has begun, whose node 0 fails.
fn failing() -> World {
    let mut world = World::new(racked("dc1 r1 4, dc1 r2 4, dc1 r3 4"), Policy::default());
    let outcome = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    world.manner(0, Manner { outcome, ..Manner::default() });
    // Others of its rack run beside it, for longer.
    (1..4).for_each(|node| world.manner(node, Manner { takes: 60_000, ..Manner::default() }));
    world.begin(None);
    world
}

/// A failure stops the job, while others run.
fn until_stopped(world: &mut World) {
    while world.job.stopping().is_none() {
        assert_eq!(world.go_on(100), None);
    }
}

/// Who reads the records knows the same as the job.
fn is_told(world: &World) {
    let targets = world.job.nodes().keys().copied().collect();
    let mut fold = Job::new(world.topology(), &targets, Policy::default()).unwrap();
    world.record.iter().for_each(|(at, transition)| fold.apply(transition, *at).unwrap());
    assert_eq!(fold.nodes(), world.job.nodes());
    assert_eq!(fold.policy(), world.job.policy());
    assert_eq!(fold.stopping(), world.job.stopping());
    assert_eq!((fold.paused(), fold.cancelled()), (world.job.paused(), world.job.cancelled()));
    assert_eq!(fold.answered(), world.job.answered());
}

/// Why the newest instruction was refused, if it was.
fn refused(world: &World) -> Option<String> {
    let answer = world.record.iter().rev().find_map(|(_, transition)| match transition {
        Transition::Instructed { refused, .. } => Some(refused.clone()),
        _ => None,
    });
    answer.unwrap()
}

#[test]
fn a_paused_job_starts_nobody_and_ends_nothing() {
    let (mut world, node) = running();
    world.instruct(Instruction::Pause);
    assert_eq!(world.go_on(HOUR), None, "it stays");
    assert_eq!(world.job.nodes()[&node].phase, Phase::Done, "what ran was confirmed");
    assert_eq!(world.starts.len(), 1);
    let paused = Reason::Paused("anna@bastion".into());
    assert!(world.job.holds().len() == 3 && world.job.holds().values().all(|held| *held == paused));
    let rounds = world.rounds;
    world.go_on(HOUR);
    assert_eq!(world.rounds, rounds, "nobody is asked meanwhile");
    is_told(&world);
    world.instruct(Instruction::Resume);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    is_told(&world);
    world.instruct(Instruction::Resume);
    assert_eq!(refused(&world).unwrap(), "it isn't paused");
}

#[test]
fn a_pause_outlives_the_process_that_heard_it() {
    let (mut world, _) = running();
    world.instruct(Instruction::Pause);
    world.go_on(HOUR);
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.starts.len(), 1);
    world.instruct(Instruction::Resume);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_cancelled_job_brings_what_runs_to_its_end_and_never_starts_another() {
    let (mut world, node) = running();
    world.instruct(Instruction::Cancel { kill: false });
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 3 }));
    assert_eq!(world.job.nodes()[&node].phase, Phase::Done);
    assert_eq!(world.run(HOUR), Some(End::Stopped { left: 3 }), "taken up again");
    assert_eq!(world.job.stopping(), Some(&StopCause::Cancelled("anna@bastion".into())));
    assert_eq!(world.starts.len(), 1);
    is_told(&world);
    world.instruct(Instruction::Reopen);
    assert_eq!(world.run(HOUR), Some(End::Completed));
    is_told(&world);
}

#[test]
fn what_runs_is_killed_where_that_is_asked_also_by_who_takes_the_job_up() {
    let (mut world, node) = running();
    world.instruct(Instruction::Stop);
    world.instruct(Instruction::Cancel { kill: true });
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 3 }));
    assert_eq!(world.job.nodes()[&node].phase, Phase::Failed);
    assert_eq!(world.job.stopping(), Some(&StopCause::Cancelled("anna@bastion".into())));
    is_told(&world);

    let (mut world, node) = running();
    let by = || "anna@bastion".to_owned();
    let what = Instruction::Cancel { kill: true };
    let records =
        world.job.instructed_meanwhile(Instructed { id: 1, at: 0, by: by(), what }, world.now);
    assert_eq!(records.len(), 2, "{records:?}");
    assert!(world.job.poll().is_none() && world.job.nodes()[&node].phase == Phase::Running);
    world
        .job
        .handle(Event::TakeUp { stop_after: None, same_run: false, again: [].into() }, world.now);
    let killed = std::iter::from_fn(|| world.job.poll()).any(|it| it == Effect::Kill(node));
    assert!(killed);
}

#[test]
fn more_nodes_run_at_a_time_where_somebody_allows_it_meanwhile() {
    let policy = Policy { max_concurrency: Some(1), ..Policy::default() };
    let mut world = World::new(racked("dc1 r1 6, dc1 r2 6, dc1 r3 6"), policy);
    world.begin(None);
    while world.starts.is_empty() {
        world.go_on(100);
    }
    world.instruct(Instruction::Set(Setting::MaxConcurrency(4)));
    world.go_on(10_000);
    assert_eq!(world.most, 4);
    world.instruct(Instruction::Set(Setting::NodeDonePause(HOUR)));
    let (began, starts) = (world.now, world.starts.len());
    world.go_on(HOUR);
    let later = world.starts[starts..].iter().filter(|(at, _)| *at < began + HOUR).count();
    assert_eq!(later, 0);
}

#[test]
fn a_job_that_failures_stopped_goes_on_where_more_are_allowed() {
    let mut world = failing();
    until_stopped(&mut world);
    world.instruct(Instruction::Set(Setting::MaxFailures(FailureBudget::Nodes(1))));
    assert_eq!(world.job.stopping(), None);
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 0 }));
}

#[test]
fn a_failed_node_runs_again_at_once_and_counts_as_a_failure_no_more() {
    let mut world = failing();
    world.instruct(Instruction::Retry(NodeId(0)));
    assert_eq!(refused(&world).unwrap(), "it is waiting");
    until_stopped(&mut world);
    world.manner(0, Manner::default());
    world.instruct(Instruction::Retry(NodeId(0)));
    assert_eq!(world.job.stopping(), None);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    let fold = world.record.iter().filter(|(_, t)| matches!(t, Transition::Retried { .. }));
    assert_eq!(fold.count(), 1);
}

#[test]
fn a_node_that_is_skipped_never_runs_unless_it_is_to_run_again() {
    let (mut world, first) = running();
    let last = *world.job.nodes().keys().rfind(|id| **id != first).unwrap();
    world.instruct(Instruction::Skip(last));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    let run = &world.job.nodes()[&last];
    assert_eq!((run.phase, run.attempt), (Phase::Skipped, 0));
    is_told(&world);
    world.instruct(Instruction::Retry(last));
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert_eq!(world.job.nodes()[&last].phase, Phase::Done);
    world.instruct(Instruction::Skip(last));
    assert_eq!(refused(&world).unwrap(), "it is done");
    world.instruct(Instruction::Skip(NodeId(9)));
    assert_eq!(refused(&world).unwrap(), "it is no target of this job");
}

/// A machine that died in the middle of its command would keep its job for ever.
#[test]
fn a_node_that_runs_and_is_skipped_stays_out_and_keeps_nobody_waiting() {
    let (mut world, node) = running();
    world.running.clear();
    world.down.insert(node);
    assert_eq!(world.go_on(HOUR), None);
    world.instruct(Instruction::Skip(node));
    // Its neighbours can't go beside it.
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 3 }));
    let run = &world.job.nodes()[&node];
    assert!(run.phase == Phase::Failed && run.out && run.stays_out);
    assert_eq!(world.starts.len(), 1);
    is_told(&world);
}

#[test]
fn a_stop_that_was_asked_for_outlives_the_failures_before_it() {
    let mut world = failing();
    until_stopped(&mut world);
    world.instruct(Instruction::Stop);
    world.instruct(Instruction::Set(Setting::MaxFailures(FailureBudget::Nodes(9))));
    let starts = world.starts.len();
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 8 }));
    assert_eq!(world.starts.len(), starts);
}

#[test]
fn one_that_failed_and_is_left_out_after_all_holds_nobody_once_it_is_back() {
    let mut world = World::new(meshed("dc1 r1 4"), Policy::default());
    let outcome = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    world.manner(0, Manner { outcome, up_after: 600_000, ..Manner::default() });
    world.instruct(Instruction::Set(Setting::MaxFailures(FailureBudget::Nodes(1))));
    world.begin(None);
    while world.job.nodes()[&NodeId(0)].phase != Phase::Failed {
        world.go_on(100);
    }
    world.instruct(Instruction::Pause);
    world.instruct(Instruction::Retry(NodeId(0)));
    world.instruct(Instruction::Skip(NodeId(0)));
    world.go_on(HOUR);
    assert!(!world.job.nodes()[&NodeId(0)].out, "it is back");
    world.instruct(Instruction::Resume);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    is_told(&world);
}

#[test]
fn a_run_that_goes_on_elsewhere_keeps_what_bounds_it() {
    let policy = Policy { strategy: Strategy::Component, ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 4"), policy);
    let group = |nodes: &[u32], pause_after| Group {
        nodes: nodes.iter().copied().map(NodeId).collect(),
        max_out: None,
        pause_after,
    };
    world.groups = Ok(vec![group(&[0], true), group(&[1, 2, 3], false)]);
    world.begin(None);
    while world.starts.is_empty() {
        world.go_on(100);
    }
    // Whoever asks the component again hears of those that are left.
    world.groups = Ok(vec![group(&[1, 2, 3], false)]);
    let left = Event::TakeUp { stop_after: None, same_run: true, again: [].into() };
    world.tell(left);
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 3 }), "the pause after the first node");

    let mut world = World::new(meshed("dc1 r1 4"), Policy::default());
    world.begin(Some(2));
    while world.starts.is_empty() {
        world.go_on(100);
    }
    world.tell(Event::TakeUp { stop_after: None, same_run: true, again: [].into() });
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 2 }), "--stop-after 2");
}

#[test]
fn a_node_that_goes_down_before_the_job_is_left_does_not_go_first_after_it() {
    let (mut world, node) = running();
    let dead = world.job.in_phase(Phase::Waiting).last().unwrap();
    world.running.insert(node, world.now + HOUR);
    world.down.insert(dead);
    while !world.job.down().contains(&dead) {
        world.go_on(100);
    }
    world.tell(Event::TakeUp { stop_after: None, same_run: true, again: [].into() });
    let rounds = world.rounds;
    while world.rounds < rounds + 2 {
        world.go_on(100);
    }
    let first = |held: &&Reason| matches!(held, Reason::DownFirst(_));
    assert_eq!(world.job.holds().values().find(first), None);
}

/// An instruction that somebody left while nobody ran the job.
fn left(what: Instruction) -> Instructed {
    Instructed { id: 1, at: 0, by: "anna@bastion".into(), what }
}

#[test]
fn a_stop_that_nobody_heard_is_refused_once_its_run_is_over() {
    let (mut world, _) = running();
    let records = world.job.instructed_meanwhile(left(Instruction::Stop), world.now);
    let [Transition::Instructed { refused: Some(why), .. }] = &records[..] else {
        panic!("{records:?}")
    };
    assert_eq!(why, "the run that it was to stop is over");
    assert_eq!((world.job.answered(), world.job.stopping()), (1, None));
}

#[test]
fn a_job_that_nobody_runs_ends_where_nothing_of_it_is_left() {
    let (mut world, node) = running();
    assert_eq!(world.job.ended_meanwhile(world.now), [], "a node runs, others wait");
    world.job.instructed_meanwhile(left(Instruction::Cancel { kill: false }), world.now);
    assert_eq!(world.job.ended_meanwhile(world.now), [], "a node runs");
    world.job.instructed_meanwhile(left(Instruction::Skip(node)), world.now);
    let end = End::Failed { failed: 1, left: 3 };
    let finished = [Transition::Finished { end: end.clone() }];
    assert_eq!(world.job.ended_meanwhile(world.now), finished);
    assert_eq!(world.job.end(), Some(&end));
    assert_eq!(world.job.ended_meanwhile(world.now), [], "it has ended");

    let mut world = self::world();
    for node in 0..4 {
        assert_eq!(world.job.ended_meanwhile(world.now), [], "{node} nodes are skipped");
        world.job.instructed_meanwhile(left(Instruction::Skip(NodeId(node))), world.now);
    }
    let finished = [Transition::Finished { end: End::Completed }];
    assert_eq!(world.job.ended_meanwhile(world.now), finished);
}
