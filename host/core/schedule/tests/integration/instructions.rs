//! Tests of the operator's instructions: pause, stop, changed limits, skip and retry.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_ring::NodeId;
use quorate_schedule::{
    Effect, FailureBudget, HoldReason, Instruction, IssuedInstruction, Job, JobEnd, JobEvent,
    JobSetting, NodeGroup, NodePhase, Outcome, Policy, Scheduler, StopCause, Strategy, Transition,
};

const HOUR: u64 = 3_600_000;

/// One node at a time.
fn world() -> World {
    World::new(meshed_cluster("dc1 r1 4"), Policy::default())
}

/// The same with one node that runs.
fn running() -> (World, NodeId) {
    let mut world = world();
    world.begin(None);
    while world.starts.is_empty() {
        world.advance(100);
    }
    let node = world.starts[0].1;
    (world, node)
}

/// A job that has begun, whose node 0 fails.
fn failing() -> World {
    let mut world = World::new(racked_cluster("dc1 r1 4, dc1 r2 4, dc1 r3 4"), Policy::default());
    let outcome = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(0, NodeBehaviour { outcome, ..NodeBehaviour::default() });
    // Others of its rack run beside it, for longer.
    (1..4).for_each(|node| {
        world.set_behaviour(node, NodeBehaviour { duration_ms: 60_000, ..NodeBehaviour::default() })
    });
    world.begin(None);
    world
}

/// A failure stops the job, while others run.
fn until_stopped(world: &mut World) {
    while world.job().stopping().is_none() {
        assert_eq!(world.advance(100), None);
    }
}

/// Asserts that a fold over the records gives the same state as the job.
fn assert_journal_matches(world: &World) {
    let targets = world.job().nodes().keys().copied().collect();
    let mut fold = Job::new(world.topology(), &targets, Policy::default()).unwrap();
    world.record.iter().for_each(|(at, transition)| fold.apply(transition, *at).unwrap());
    assert_eq!(fold.nodes(), world.job().nodes());
    assert_eq!(fold.policy(), world.job().policy());
    assert_eq!(fold.stopping(), world.job().stopping());
    assert_eq!((fold.paused(), fold.cancelled()), (world.job().paused(), world.job().cancelled()));
    assert_eq!(fold.last_instruction_id(), world.job().last_instruction_id());
}

/// Why the newest instruction was refused, if it was.
fn last_refusal(world: &World) -> Option<String> {
    let answer = world.record.iter().rev().find_map(|(_, transition)| match transition {
        Transition::Instructed { refused, .. } => Some(refused.clone()),
        _ => None,
    });
    answer.unwrap()
}

#[test]
fn paused_job_starts_and_ends_nothing() {
    let (mut world, node) = running();
    world.instruct(Instruction::Pause);
    assert_eq!(world.advance(HOUR), None, "it stays");
    assert_eq!(world.job().nodes()[&node].phase, NodePhase::Done, "what ran was confirmed");
    assert_eq!(world.starts.len(), 1);
    let paused = HoldReason::Paused("anna@bastion".into());
    assert!(
        world.scheduler.holds().len() == 3
            && world.scheduler.holds().values().all(|held| *held == paused)
    );
    let rounds = world.rounds;
    world.advance(HOUR);
    assert_eq!(world.rounds, rounds, "nobody is asked meanwhile");
    assert_journal_matches(&world);
    world.instruct(Instruction::Resume);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_journal_matches(&world);
    world.instruct(Instruction::Resume);
    assert_eq!(last_refusal(&world).unwrap(), "it isn't paused");
}

#[test]
fn pause_survives_runner_restart() {
    let (mut world, _) = running();
    world.instruct(Instruction::Pause);
    world.advance(HOUR);
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.starts.len(), 1);
    world.instruct(Instruction::Resume);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn cancel_finishes_running_nodes_and_starts_none() {
    let (mut world, node) = running();
    world.instruct(Instruction::Cancel { kill: false });
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 3 }));
    assert_eq!(world.job().nodes()[&node].phase, NodePhase::Done);
    assert_eq!(world.run(HOUR), Some(JobEnd::Stopped { left: 3 }), "taken up again");
    assert_eq!(world.job().stopping(), Some(&StopCause::Cancelled("anna@bastion".into())));
    assert_eq!(world.starts.len(), 1);
    assert_journal_matches(&world);
    world.instruct(Instruction::Reopen);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_journal_matches(&world);
}

#[test]
fn cancel_kill_ends_commands_also_after_recovery() {
    let (mut world, node) = running();
    world.instruct(Instruction::Stop);
    world.instruct(Instruction::Cancel { kill: true });
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 3 }));
    assert_eq!(world.job().nodes()[&node].phase, NodePhase::Failed);
    assert_eq!(world.job().stopping(), Some(&StopCause::Cancelled("anna@bastion".into())));
    assert_journal_matches(&world);

    let (mut world, node) = running();
    let by = || "anna@bastion".to_owned();
    let instruction = Instruction::Cancel { kill: true };
    let mut job = world.job().clone();
    let records = job.apply_offline_instruction(
        IssuedInstruction { id: 1, at: 0, by: by(), instruction },
        world.now,
    );
    assert_eq!(records.len(), 2, "{records:?}");
    assert_eq!(job.nodes()[&node].phase, NodePhase::Running);
    world.scheduler = Scheduler::new(job);
    world.scheduler.handle(
        JobEvent::RunnerStarted { stop_after: None, same_run: false, retry: [].into() },
        world.now,
    );
    let killed = std::iter::from_fn(|| world.scheduler.poll()).any(|it| it == Effect::Kill(node));
    assert!(killed);
}

#[test]
fn concurrency_and_pause_can_change_while_running() {
    let policy = Policy { max_concurrency: Some(1), ..Policy::default() };
    let mut world = World::new(racked_cluster("dc1 r1 6, dc1 r2 6, dc1 r3 6"), policy);
    world.begin(None);
    while world.starts.is_empty() {
        world.advance(100);
    }
    world.instruct(Instruction::Set(JobSetting::MaxConcurrency(4)));
    world.advance(10_000);
    assert_eq!(world.max_out_seen, 4);
    world.instruct(Instruction::Set(JobSetting::NodeDonePause(HOUR)));
    let (began, starts) = (world.now, world.starts.len());
    world.advance(HOUR);
    let later = world.starts[starts..].iter().filter(|(at, _)| *at < began + HOUR).count();
    assert_eq!(later, 0);
}

#[test]
fn raising_max_failures_continues_stopped_job() {
    let mut world = failing();
    until_stopped(&mut world);
    world.instruct(Instruction::Set(JobSetting::MaxFailures(FailureBudget::Nodes(1))));
    assert_eq!(world.job().stopping(), None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
}

#[test]
fn retry_reruns_node_and_clears_failure() {
    let mut world = failing();
    world.instruct(Instruction::Retry(NodeId(0)));
    assert_eq!(last_refusal(&world).unwrap(), "it is waiting");
    until_stopped(&mut world);
    world.set_behaviour(0, NodeBehaviour::default());
    world.instruct(Instruction::Retry(NodeId(0)));
    assert_eq!(world.job().stopping(), None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    let fold = world.record.iter().filter(|(_, t)| matches!(t, Transition::Retried { .. }));
    assert_eq!(fold.count(), 1);
}

#[test]
fn skipped_node_runs_only_after_retry() {
    let (mut world, first) = running();
    let last = *world.job().nodes().keys().rfind(|id| **id != first).unwrap();
    world.instruct(Instruction::Skip(last));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    let run = &world.job().nodes()[&last];
    assert_eq!((run.phase, run.attempt), (NodePhase::Skipped, 0));
    assert_journal_matches(&world);
    world.instruct(Instruction::Retry(last));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.job().nodes()[&last].phase, NodePhase::Done);
    world.instruct(Instruction::Skip(last));
    assert_eq!(last_refusal(&world).unwrap(), "it is done");
    world.instruct(Instruction::Skip(NodeId(9)));
    assert_eq!(last_refusal(&world).unwrap(), "it is not a target of this job");
}

/// A machine that died in the middle of its command would keep its job for ever.
#[test]
fn skipped_running_node_stays_out() {
    let (mut world, node) = running();
    world.running.clear();
    world.down.insert(node);
    assert_eq!(world.advance(HOUR), None);
    world.instruct(Instruction::Skip(node));
    // Its neighbours can't go beside it.
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 3 }));
    let run = &world.job().nodes()[&node];
    assert!(run.phase == NodePhase::Failed && run.out && run.stays_out);
    assert_eq!(world.starts.len(), 1);
    assert_journal_matches(&world);
}

#[test]
fn requested_stop_outlasts_failures() {
    let mut world = failing();
    until_stopped(&mut world);
    world.instruct(Instruction::Stop);
    world.instruct(Instruction::Set(JobSetting::MaxFailures(FailureBudget::Nodes(9))));
    let starts = world.starts.len();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 8 }));
    assert_eq!(world.starts.len(), starts);
}

#[test]
fn skipped_failed_node_is_released_once_back() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), Policy::default());
    let outcome = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(
        0,
        NodeBehaviour { outcome, up_after_ms: 600_000, ..NodeBehaviour::default() },
    );
    world.instruct(Instruction::Set(JobSetting::MaxFailures(FailureBudget::Nodes(1))));
    world.begin(None);
    while world.job().nodes()[&NodeId(0)].phase != NodePhase::Failed {
        world.advance(100);
    }
    world.instruct(Instruction::Pause);
    world.instruct(Instruction::Retry(NodeId(0)));
    world.instruct(Instruction::Skip(NodeId(0)));
    world.advance(HOUR);
    assert!(!world.job().nodes()[&NodeId(0)].out, "it is back");
    world.instruct(Instruction::Resume);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_journal_matches(&world);
}

#[test]
fn handed_over_run_keeps_its_limits() {
    let policy = Policy { strategy: Strategy::Component, ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy);
    let group = |nodes: &[u32], pause_after| NodeGroup {
        nodes: nodes.iter().copied().map(NodeId).collect(),
        max_out: None,
        pause_after,
    };
    world.groups = Ok(vec![group(&[0], true), group(&[1, 2, 3], false)]);
    world.begin(None);
    while world.starts.is_empty() {
        world.advance(100);
    }
    // Whoever asks the component again hears of those that are left.
    world.groups = Ok(vec![group(&[1, 2, 3], false)]);
    let left = JobEvent::RunnerStarted { stop_after: None, same_run: true, retry: [].into() };
    world.handle(left);
    assert_eq!(
        world.advance(HOUR),
        Some(JobEnd::Stopped { left: 3 }),
        "the pause after the first node"
    );

    let mut world = World::new(meshed_cluster("dc1 r1 4"), Policy::default());
    world.begin(Some(2));
    while world.starts.is_empty() {
        world.advance(100);
    }
    world.handle(JobEvent::RunnerStarted { stop_after: None, same_run: true, retry: [].into() });
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 2 }), "--stop-after 2");
}

#[test]
fn node_down_before_handover_is_not_first() {
    let (mut world, node) = running();
    let dead = world.job().in_phase(NodePhase::Waiting).last().unwrap();
    world.running.insert(node, world.now + HOUR);
    world.down.insert(dead);
    while !world.job().down().contains(&dead) {
        world.advance(100);
    }
    world.handle(JobEvent::RunnerStarted { stop_after: None, same_run: true, retry: [].into() });
    let rounds = world.rounds;
    while world.rounds < rounds + 2 {
        world.advance(100);
    }
    let first = |held: &&HoldReason| matches!(held, HoldReason::DownFirst(_));
    assert_eq!(world.scheduler.holds().values().find(first), None);
}

/// An instruction issued while no process ran the job.
fn offline_instruction(instruction: Instruction) -> IssuedInstruction {
    IssuedInstruction { id: 1, at: 0, by: "anna@bastion".into(), instruction }
}

#[test]
fn offline_stop_is_refused() {
    let (world, _) = running();
    let mut job = world.job().clone();
    let records = job.apply_offline_instruction(offline_instruction(Instruction::Stop), world.now);
    let [Transition::Instructed { refused: Some(why), .. }] = &records[..] else {
        panic!("{records:?}")
    };
    assert_eq!(why, "the run that it was meant to stop has already ended");
    assert_eq!((job.last_instruction_id(), job.stopping()), (1, None));
}

#[test]
fn offline_job_finishes_when_nothing_is_left() {
    let (world, node) = running();
    let mut job = world.job().clone();
    assert_eq!(job.finish_offline(world.now), [], "a node runs, others wait");
    job.apply_offline_instruction(
        offline_instruction(Instruction::Cancel { kill: false }),
        world.now,
    );
    assert_eq!(job.finish_offline(world.now), [], "a node runs");
    job.apply_offline_instruction(offline_instruction(Instruction::Skip(node)), world.now);
    let end = JobEnd::Failed { failed: 1, left: 3 };
    let finished = [Transition::Finished { end: end.clone() }];
    assert_eq!(job.finish_offline(world.now), finished);
    assert_eq!(job.end(), Some(&end));
    assert_eq!(job.finish_offline(world.now), [], "it has ended");

    let world = self::world();
    let mut job = world.job().clone();
    for node in 0..4 {
        assert_eq!(job.finish_offline(world.now), [], "{node} nodes are skipped");
        job.apply_offline_instruction(
            offline_instruction(Instruction::Skip(NodeId(node))),
            world.now,
        );
    }
    let finished = [Transition::Finished { end: JobEnd::Completed }];
    assert_eq!(job.finish_offline(world.now), finished);
}
