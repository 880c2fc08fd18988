//! Which nodes run together, and in which order.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_fixtures::ClusterFixture;
use quorate_ring::{NodeId, NodeStatus};
use quorate_schedule::{
    FailureBudget, Impact, Instruction, JobEnd, JobEvent, NodePhase, Outcome, Policy, StopCause,
    Strategy,
};

fn policy() -> Policy {
    Policy::default()
}

const HOUR: u64 = 3_600_000;

#[test]
fn three_racks_of_four_run_four_at_a_time() {
    let mut world = World::new(racked_cluster("dc1 r1 4, dc1 r2 4, dc1 r3 4"), policy());
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.max_out_seen, 4);
    assert_eq!(world.start_order(), (0..12).collect::<Vec<_>>());
    let waves: std::collections::BTreeSet<_> = world.starts.iter().map(|(at, _)| at).collect();
    assert_eq!(waves.len(), 3, "a rack starts at one moment");
}

#[test]
fn fully_meshed_rack_runs_one_at_a_time() {
    let mut world = World::new(meshed_cluster("dc1 r1 5"), policy());
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.max_out_seen, 1);
    assert_eq!(world.starts.len(), 5);
}

#[test]
fn data_centers_run_in_turn_or_in_parallel() {
    let cluster = "dc1 r1 2, dc1 r2 2, dc1 r3 2, dc2 r1 2, dc2 r2 2, dc2 r3 2";
    let mut serial = World::new(racked_cluster(cluster), policy());
    assert_eq!(serial.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(serial.max_out_seen, 2);
    assert_eq!(serial.start_order(), (0..12).collect::<Vec<_>>());
    let mut parallel =
        World::new(racked_cluster(cluster), Policy { dc_parallel: true, ..policy() });
    assert_eq!(parallel.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(parallel.max_out_seen, 4);
    assert!(parallel.now - 1_000_000 < (serial.now - 1_000_000) * 2 / 3);
}

#[test]
fn strategy_one_runs_one_of_each_data_center() {
    let cluster = "dc1 r1 3, dc2 r1 3";
    let none = ClusterFixture::new;
    let one = Policy { strategy: Strategy::One, dc_parallel: true, ..policy() };
    let mut parallel = World::new(none(cluster), one.clone());
    assert_eq!(parallel.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(parallel.max_out_seen, 2);
    let mut serial = World::new(none(cluster), Policy { dc_parallel: false, ..one });
    assert_eq!(serial.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(serial.max_out_seen, 1);
}

#[test]
fn strategy_all_is_guarded_unless_explicit() {
    let all = Policy { strategy: Strategy::All, ..policy() };
    let mut guarded = World::new(meshed_cluster("dc1 r1 4"), all.clone());
    assert_eq!(guarded.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(guarded.max_out_seen, 1, "the guard is behind every strategy");
    let mut taken = World::new(meshed_cluster("dc1 r1 4"), Policy { unguarded: true, ..all });
    assert_eq!(taken.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(taken.max_out_seen, 4);
}

#[test]
fn impact_none_makes_no_rounds() {
    let none = Policy { impact: Impact::None, ..policy() };
    let mut world = World::new(racked_cluster("dc1 r1 2, dc1 r2 2"), none.clone());
    world.down.insert(NodeId(3));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!((world.rounds, world.max_out_seen), (0, 2));
    let mut all = World::new(
        racked_cluster("dc1 r1 2, dc1 r2 2"),
        Policy { strategy: Strategy::All, ..none },
    );
    assert_eq!(all.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(all.max_out_seen, 4);
}

#[test]
fn max_concurrency_is_kept_and_shared_between_data_centers() {
    let cluster = racked_cluster("dc1 r1 4, dc1 r2 4, dc2 r1 4, dc2 r2 4");
    let policy = Policy { max_concurrency: Some(3), dc_parallel: true, ..policy() };
    let mut world = World::new(cluster, policy);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.max_out_seen, 3);
    assert_eq!(world.start_order()[..3], [0, 8, 1]);
}

#[test]
fn stop_after_leaves_the_rest_for_the_next_run() {
    let mut world = World::new(racked_cluster("dc1 r1 2, dc1 r2 2"), policy());
    world.begin(Some(3));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 1 }));
    assert_eq!(world.starts.len(), 3);
    assert_eq!(world.job().stopping(), Some(&StopCause::StopAfter(3)));
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 1, 2, 3]);
}

#[test]
fn the_first_failure_ends_new_starts() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy());
    let failed = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(1, NodeBehaviour { outcome: failed, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.start_order(), [0, 1]);
    assert_eq!(world.job().stopping(), Some(&StopCause::Failures { failed: 1, allowed: 0 }));
    // What wasn't started can go on; the old failure doesn't count against it.
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.start_order(), [0, 1, 2, 3]);
}

#[test]
fn failures_within_the_budget_let_the_rest_run() {
    let mut world = World::new(
        meshed_cluster("dc1 r1 4"),
        Policy { max_failures: FailureBudget::Percent(100), ..policy() },
    );
    let failed = Outcome::failed("exit", "exit status 1");
    for node in [0, 2] {
        world.set_behaviour(
            node,
            NodeBehaviour { outcome: failed.clone(), ..NodeBehaviour::default() },
        );
    }
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, left: 0 }));
    assert_eq!(world.max_out_seen, 1, "a failed node is out until its gates hold");
    let run = &world.job().nodes()[&NodeId(0)];
    assert_eq!((run.phase, run.out), (NodePhase::Failed, false));
}

#[test]
fn missing_failed_node_holds_its_neighbours() {
    let budget = FailureBudget::Nodes(9);
    let mut world = World::new(
        racked_cluster("dc1 r1 2, dc1 r2 1, dc1 r3 1"),
        Policy { max_failures: budget, ..policy() },
    );
    let failed = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(
        0,
        NodeBehaviour { outcome: failed, up_after_ms: u64::MAX, ..NodeBehaviour::default() },
    );
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.start_order(), [0, 1], "its rack neighbour shares nothing with it");
    let text = world.scheduler.holds()[&NodeId(2)].text(world.job().topology());
    assert!(
        text.ends_with(
            "keyspace shop needs 2 of 3 replicas up in dc1; 10.0.0.0 failed and is not verified healthy"
        ),
        "{text}"
    );
}

#[test]
fn pause_holds_only_the_successor() {
    // Two pairs that share nothing with each other.
    let policy = Policy { node_done_pause_ms: 60_000, dc_parallel: true, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 2, dc2 r1 2"), policy);
    world.set_behaviour(2, NodeBehaviour { duration_ms: 30_000, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    let gap =
        |before, after| world.started_at(after).unwrap() - world.confirmed_at(before).unwrap();
    assert!((60_000..62_000).contains(&gap(0, 1)), "{}", gap(0, 1));
    assert!((60_000..62_000).contains(&gap(2, 3)), "{}", gap(2, 3));
    assert_eq!(world.started_at(0), world.started_at(2));
}

#[test]
fn down_node_holds_only_its_neighbours() {
    let cluster = racked_cluster("dc1 r1 1, dc1 r2 1, dc2 r1 1, dc2 r2 1");
    let targets = [0, 2, 3].map(NodeId).into_iter().collect();
    let mut world = World::with_targets(cluster, targets, Policy { dc_parallel: true, ..policy() });
    world.down.insert(NodeId(1));
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.start_order(), [2, 3]);
    let reason = world.scheduler.holds()[&NodeId(0)].clone();
    let text = reason.text(world.job().topology());
    assert!(text.ends_with("no unavailable replica in dc1; 10.0.0.1 is down"), "{text}");
    // It comes back by itself: the job goes on.
    world.down.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn ignore_down_nodes_skips_down_targets() {
    let policy = Policy { ignore_down_nodes: true, dc_parallel: true, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 2, dc2 r1 2"), policy);
    world.down.insert(NodeId(1));
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.start_order(), [2, 3]);
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Skipped);
    let text = world.scheduler.holds()[&NodeId(0)].text(world.job().topology());
    assert!(text.ends_with("10.0.0.1 is down"), "{text}");
}

#[test]
fn skipped_down_node_does_not_block_confirmation() {
    let (strategy, unguarded) = (Strategy::All, true);
    let policy = Policy { ignore_down_nodes: true, strategy, unguarded, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy);
    world.down.insert(NodeId(1));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!((world.starts.len(), world.max_out_seen), (3, 3));
}

#[test]
fn down_nodes_are_skipped_without_rounds() {
    let policy = Policy { ignore_down_nodes: true, impact: Impact::None, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 3").status(1, "DN"), policy);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 2]);
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Skipped);
    // A later run has the map of the first, in which it is down for ever.
    world.instruct(Instruction::Retry(NodeId(1)));
    world.begin(None);
    world.advance(HOUR);
    assert_eq!(world.start_order(), [0, 2, 1]);
}

#[test]
fn retry_overrides_down_status_in_topology() {
    let policy = Policy { ignore_down_nodes: true, impact: Impact::None, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 3").status(1, "DN"), policy);
    assert_eq!(world.run(500), None);
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Skipped);
    world.instruct(Instruction::Retry(NodeId(1)));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Done);
}

#[test]
fn a_down_target_runs_first_and_alone() {
    let mut world = World::new(racked_cluster("dc1 r1 3, dc1 r2 3, dc1 r3 3"), policy());
    world.down.insert(NodeId(7));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order()[0], 7);
    assert!(world.starts[1].0 >= world.confirmed_at(7).unwrap());
    assert_eq!(world.max_out_seen, 3);
}

#[test]
fn two_down_targets_run_one_after_the_other() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy());
    world.down.extend([NodeId(1), NodeId(3)]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order()[..2], [1, 3]);
    assert_eq!(world.max_out_seen, 1);
}

#[test]
fn nothing_starts_on_an_unobserved_cluster() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), policy());
    world.rounds_fail = true;
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    assert!(world.rounds > 100, "it keeps looking");
    let reason = world.scheduler.holds()[&NodeId(0)].text(world.job().topology());
    assert_eq!(reason, "cannot poll the cluster: nobody answers");
    world.rounds_fail = false;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn releasing_round_starts_the_successor() {
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy());
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.confirmed_at(0), world.started_at(1));
    // Where it can't tell the successor's process, another round does, and at once.
    let gates = [quorate_schedule::Gate::NewProcess].into();
    let mut world = World::new(meshed_cluster("dc1 r1 2"), Policy { gates, ..policy() });
    world.run_until_first_start();
    world.unreadable.insert(NodeId(1));
    world.handle(JobEvent::Ended(NodeId(0), Outcome::Done("done".into())));
    while world.confirmed_at(0).is_none() {
        world.advance(100);
    }
    assert!(world.started_at(1).is_none());
    world.unreadable.clear();
    world.advance(HOUR);
    let (released, next) = (world.confirmed_at(0).unwrap(), world.started_at(1).unwrap());
    assert!(next >= released + world.round_duration_ms, "{next} {released}");
}

#[test]
fn unsettled_target_holds_its_data_center() {
    for letters in ["UJ", "UL", "UM", "?N"] {
        let mut world = World::new(meshed_cluster("dc1 r1 3"), policy());
        world.forced_statuses.insert(NodeId(2), NodeStatus::from_letters(letters).unwrap());
        assert_eq!(world.run(HOUR), None);
        assert!(world.starts.is_empty(), "{letters}: {:?}", world.start_order());
        let reason = world.scheduler.holds()[&NodeId(2)].text(world.job().topology());
        assert_eq!(reason, format!("a polled node shows it as {letters}"));
    }
}

#[test]
fn one_observer_cannot_declare_node_down() {
    // Were it, it would go first, beside a neighbour that is down.
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy());
    world.down_for_one_observer.insert(NodeId(2));
    world.begin(None);
    world.advance(60_000);
    assert!(world.starts.is_empty(), "{:?}", world.start_order());
    world.down_for_one_observer.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 1, 2, 3]);
}

#[test]
fn skipping_needs_all_observers_to_show_down() {
    let policy = Policy { ignore_down_nodes: true, ..policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 4"), policy);
    world.down_for_one_observer.insert(NodeId(2));
    world.begin(None);
    world.advance(60_000);
    world.down_for_one_observer.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.starts.len(), 4, "none was skipped");
}

#[test]
fn slow_views_start_nothing() {
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy());
    (world.round_duration_ms, world.majority_after_ms) = (20_000, Some(100));
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    // One who is late makes the views no older, if most of them are new.
    world.majority_after_ms = Some(19_000);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn job_stops_when_stuck_on_missing_nodes() {
    let policy =
        Policy { max_failures: FailureBudget::Nodes(9), timeout_ms: Some(60_000), ..policy() };
    let mut world = World::new(racked_cluster("dc1 r1 2, dc1 r2 1, dc1 r3 1"), policy);
    let failed = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(
        0,
        NodeBehaviour { outcome: failed, up_after_ms: u64::MAX, ..NodeBehaviour::default() },
    );
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::Stuck));
    // It is repaired by hand: the next run of the job sees that and goes on.
    world.set_behaviour(0, NodeBehaviour::default());
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.starts.len(), 4);
}

#[test]
fn down_non_target_is_left_alone() {
    let cluster = meshed_cluster("dc1 r1 2, dc2 r1 2");
    let targets = [0, 1].map(NodeId).into_iter().collect();
    let policy = Policy { ignore_down_nodes: true, ..policy() };
    let mut world = World::with_targets(cluster, targets, policy);
    world.down.insert(NodeId(3));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 1]);
}

#[test]
fn job_ends_when_missing_node_fills_concurrency() {
    let policy = Policy {
        max_concurrency: Some(1),
        max_failures: FailureBudget::Nodes(9),
        timeout_ms: Some(60_000),
        ..policy()
    };
    // Nobody shares a range with anybody.
    let mut world = World::new(ClusterFixture::new("dc1 r1 3"), policy);
    world.set_behaviour(0, NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() });
    world.forced_statuses.clear();
    let end = world.run(HOUR);
    assert!(matches!(end, Some(JobEnd::Failed { failed: 1, .. })), "{end:?}");
}

#[test]
fn unreadable_generation_holds_only_its_node() {
    let gates = [quorate_schedule::Gate::NewProcess].into();
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy { gates, ..policy() });
    world.unreadable.insert(NodeId(0));
    world.begin(None);
    world.advance(300_000);
    assert_eq!(world.start_order(), [1, 2]);
    assert!(world.rounds < 400, "{} rounds: it looks with pauses", world.rounds);
    let reason = world.scheduler.holds()[&NodeId(0)].text(world.job().topology());
    assert_eq!(reason, "cannot read its state: no answer");
    world.unreadable.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn stale_rounds_are_repeated_with_pauses() {
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy());
    (world.round_duration_ms, world.majority_after_ms) = (20_000, Some(100));
    world.begin(None);
    world.advance(HOUR);
    assert!(world.starts.is_empty() && world.rounds <= 3_600 / 22 + 1, "{}", world.rounds);
}

#[test]
fn target_going_down_holds_only_its_neighbours() {
    let cluster = racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    let mut world = World::new(cluster, Policy { dc_parallel: true, ..policy() });
    world.set_behaviour(3, NodeBehaviour { duration_ms: 30_000, ..NodeBehaviour::default() });
    world.set_behaviour(5, NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() });
    world.begin(None);
    world.advance(2_000);
    assert_eq!(world.start_order(), [0, 3]);
    world.down.insert(NodeId(5));
    world.advance(HOUR);
    let order = world.start_order();
    assert!([0, 1, 2].iter().all(|node| order.contains(node)), "dc1 goes on: {order:?}");
    let text = world.scheduler.holds()[&NodeId(4)].text(world.job().topology());
    assert!(text.contains("10.0.0.5 "), "{text}");
    // What explains it from the records alone says the same.
    assert_eq!(
        world.job().clone().explain(world.now)[&NodeId(4)].text(world.job().topology()),
        text
    );
    world.set_behaviour(5, NodeBehaviour::default());
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}
