//! `continue --retry-failed`: failed nodes run again, each under the guard as at its first start.

use crate::world::{NodeBehaviour, World};
use quorate_fixtures::ClusterFixture;
use quorate_ring::{NodeId, NodeMode, NodeStatus};
use quorate_schedule::{
    FailureBudget, Gate, HoldReason, Instruction, Job, JobEnd, JobEvent, NodeGroup, NodePhase,
    Outcome, Policy, StopCause, Strategy, Transition,
};
use std::collections::BTreeSet;

const HOUR: u64 = 3_600_000;

fn policy() -> Policy {
    Policy {
        strategy: Strategy::Quorum,
        max_failures: FailureBudget::Nodes(9),
        timeout_ms: Some(60_000),
        ..Policy::default()
    }
}

fn world(racks: &str, policy: Policy) -> World {
    World::new(ClusterFixture::new(racks).vnodes(8).keyspace("shop", "dc1=3"), policy)
}

fn failing(up_after_ms: u64) -> NodeBehaviour {
    let outcome = Outcome::failed("exit", "exit status 1");
    NodeBehaviour { outcome, up_after_ms, ..NodeBehaviour::default() }
}

/// When each node was started since then, in order.
fn starts(world: &World, since: usize) -> Vec<u32> {
    world.starts[since..].iter().map(|(_, node)| node.0).collect()
}

#[test]
fn recovered_failed_node_runs_as_new_attempt() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.set_behaviour(1, failing(0));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    world.set_behaviour(1, NodeBehaviour::default());
    assert_eq!(world.retry(HOUR), Some(JobEnd::Completed));
    assert_eq!(starts(&world, before), [1], "nobody else runs twice");
    let run = &world.job().nodes()[&NodeId(1)];
    assert_eq!((run.phase, run.attempt), (NodePhase::Done, 2));
    // That it was well before its command doesn't count.
    let (ended, confirmed) = (run.ended_at.unwrap(), run.confirmed_at.unwrap());
    assert!(confirmed >= ended + world.job().policy().stable_ms, "{ended} {confirmed}");

    // Who reads the records knows the same.
    let targets = world.job().nodes().keys().copied().collect();
    let mut fold = Job::new(world.topology(), &targets, policy()).unwrap();
    world.record.iter().for_each(|(at, transition)| fold.apply(transition, *at).unwrap());
    assert_eq!(fold.nodes(), world.job().nodes());
}

#[test]
fn failed_node_is_not_retried_unasked() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.set_behaviour(0, failing(0));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(starts(&world, before), [0; 0]);
}

#[test]
fn missing_node_is_retried_before_neighbours() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
        world.set_behaviour(0, failing(u64::MAX));
        assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, .. })), "{strategy:?}");
        let before = world.starts.len();
        // It is the command that brings it back.
        world.set_behaviour(0, NodeBehaviour::default());
        world.down.insert(NodeId(0));
        assert_eq!(world.retry(HOUR), Some(JobEnd::Completed), "{strategy:?}");
        let again = starts(&world, before);
        assert_eq!(again.iter().filter(|node| **node == 0).count(), 1);
        let of = |node: u32| world.starts[before..].iter().find(|(_, id)| id.0 == node).unwrap().0;
        let back = world.job().nodes()[&NodeId(0)].confirmed_at.unwrap();
        for node in again.iter().filter(|node| **node >= 2) {
            assert!(of(*node) >= back, "{strategy:?}: {node} shares its ranges: {again:?}");
        }
    }
}

#[test]
fn missing_nodes_do_not_block_each_other() {
    for strategy in [Strategy::Quorum, Strategy::Topology] {
        let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
        for node in [0, 1] {
            world.set_behaviour(node, failing(u64::MAX));
        }
        assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, .. })), "{strategy:?}");
        for node in [0, 1] {
            world.set_behaviour(node, NodeBehaviour::default());
            world.down.insert(NodeId(node));
        }
        assert_eq!(world.retry(HOUR), Some(JobEnd::Completed), "{strategy:?}");
    }
}

#[test]
fn newly_down_neighbour_holds_retry() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.set_behaviour(0, failing(0));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    world.set_behaviour(0, NodeBehaviour::default());
    world.down.insert(NodeId(2));
    assert_eq!(world.retry(600_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    assert!(matches!(world.scheduler.holds()[&NodeId(0)], HoldReason::ReplicaSet(_)));
    world.down.remove(&NodeId(2));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(starts(&world, before), [0]);
    let retried = Transition::Retried { node: NodeId(0) };
    assert_eq!(world.record.iter().filter(|(_, step)| *step == retried).count(), 1);
}

#[test]
fn second_failure_counts_again() {
    let policy = Policy { max_failures: FailureBudget::Nodes(0), ..policy() };
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy);
    world.set_behaviour(0, failing(0));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.retry(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job().nodes()[&NodeId(0)].attempt, 2);
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.retry(HOUR), Some(JobEnd::Completed));
}

/// A world whose first node failed and is up, out, and streams.
fn streaming(strategy: Strategy) -> World {
    let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
    world.set_behaviour(0, failing(0));
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, .. })), "{strategy:?}");
    assert!(world.job().nodes()[&NodeId(0)].out);
    world.set_behaviour(0, NodeBehaviour::default());
    world
}

#[test]
fn up_and_out_node_does_not_block_itself() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let mut world = streaming(strategy);
        let before = world.starts.len();
        world.retry(30_000);
        assert_eq!(starts(&world, before).first(), Some(&0), "{strategy:?}");
        world.streams.clear();
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed), "{strategy:?}");
    }
}

#[test]
fn up_and_out_node_waits_for_down_neighbour() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let cluster =
            ClusterFixture::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(8).keyspace("shop", "dc1=3");
        let targets = BTreeSet::from([NodeId(0)]);
        let mut world = World::with_targets(cluster, targets, Policy { strategy, ..policy() });
        world.set_behaviour(0, failing(0));
        // The job ends before anybody sees that the node serves: the journal has it out.
        world.streams.insert(NodeId(0), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }), "{strategy:?}");
        assert!(world.job().nodes()[&NodeId(0)].out);
        world.set_behaviour(0, NodeBehaviour::default());
        let before = world.starts.len();
        world.down.insert(NodeId(2));
        assert_eq!(world.retry(600_000), None, "{strategy:?}");
        assert_eq!(starts(&world, before), [0; 0], "{strategy:?}");
        let HoldReason::ReplicaSet(set) = &world.scheduler.holds()[&NodeId(0)] else {
            panic!("{strategy:?}: {:?}", world.scheduler.holds())
        };
        let out: Vec<NodeId> = set.out.iter().map(|(node, _)| *node).collect();
        assert_eq!(out, [NodeId(2)], "{strategy:?}: it isn't in its own way");
        world.down.remove(&NodeId(2));
        world.streams.clear();
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed), "{strategy:?}");
        assert_eq!(starts(&world, before), [0], "{strategy:?}");
    }
}

#[test]
fn own_observed_status_does_not_hold_retry() {
    let mut world = streaming(Strategy::Quorum);
    let before = world.starts.len();
    // One observer shows it as down, the others as up.
    world.down_for_one_observer.insert(NodeId(0));
    world.retry(30_000);
    assert_eq!(starts(&world, before).first(), Some(&0), "{:?}", world.scheduler.holds());
}

#[test]
fn node_awaiting_retry_times_out_like_others() {
    let cluster =
        ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").vnodes(8).keyspace("shop", "dc1=3");
    let targets = BTreeSet::from([NodeId(0), NodeId(1)]);
    let mut world = World::with_targets(cluster, targets, policy());
    world.set_behaviour(0, NodeBehaviour { serves_after_ms: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 1 }));
    // Its neighbour dies, goes first, and isn't brought back.
    world.down.insert(NodeId(1));
    world.set_behaviour(1, failing(u64::MAX));
    assert!(
        matches!(world.retry(HOUR), Some(JobEnd::Failed { .. })),
        "{:?}",
        world.scheduler.holds()
    );
    assert!(world.now < 2 * HOUR, "{}", world.now);
}

#[test]
fn only_node_is_observer_although_out() {
    let mut world = world("dc1 r1 1", policy());
    world.set_behaviour(0, NodeBehaviour { serves_after_ms: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(world.job().nodes()[&NodeId(0)].out);
    let (before, rounds) = (world.starts.len(), world.rounds);
    world.begin_retry();
    while world.starts.len() == before {
        world.advance(100);
        assert!(world.rounds < rounds + 10, "{:?}", world.scheduler.holds());
    }
    // It is the command that makes it serve.
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn ring_change_seen_by_out_nodes_holds_them() {
    let cluster = ClusterFixture::new("dc1 r1 1, dc2 r1 1").vnodes(8).keyspace("shop", "simple 1");
    let mut world = World::new(cluster, policy());
    for node in [0, 1] {
        world.set_behaviour(node, failing(0));
        world.streams.insert(NodeId(node), "Rebuild".into());
    }
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, left: 0 }));
    let before = world.starts.len();
    // One leaves, so that the other is to hold all that it held.
    world.cluster.nodes[0].status.mode = NodeMode::Leaving;
    assert_eq!(world.retry(30_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    assert!(
        matches!(world.scheduler.holds()[&NodeId(0)], HoldReason::TopologyOutdated(_)),
        "{:?}",
        world.scheduler.holds()
    );
}

#[test]
fn health_before_the_retry_does_not_count() {
    let mut world = streaming(Strategy::Quorum);
    world.streams.clear();
    // Nobody sees that the command runs.
    world.forced_statuses.insert(NodeId(0), NodeStatus::UP_NORMAL);
    assert_eq!(world.retry(HOUR), Some(JobEnd::Completed));
    let run = &world.job().nodes()[&NodeId(0)];
    assert_eq!(run.attempt, 2);
    let (ended, confirmed) = (run.ended_at.unwrap(), run.confirmed_at.unwrap());
    assert!(confirmed >= ended + world.job().policy().stable_ms, "{ended} {confirmed}");
}

#[test]
fn node_awaiting_retry_still_holds_neighbours() {
    let mut gated = Policy { max_failures: FailureBudget::Nodes(0), ..policy() };
    gated.gates.insert(Gate::NewProcess);
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", gated);
    world.set_behaviour(0, failing(0));
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    // It is up, out, and can't be asked for its generation any more, without which it doesn't
    // start.
    world.now += 60_000;
    world.unreadable.insert(NodeId(0));
    let before = world.starts.len();
    assert_eq!(world.retry(600_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    let HoldReason::ReplicaSet(set) = &world.scheduler.holds()[&NodeId(1)] else {
        panic!("{:?}", world.scheduler.holds())
    };
    assert!(set.out.iter().any(|(node, _)| *node == NodeId(0)), "{set:?}");
}

#[test]
fn requeued_start_is_decided_again() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.begin(Some(1));
    while world.starts.is_empty() {
        world.advance(100);
    }
    let (_, first) = world.starts[0];
    world.running.clear();
    // Writing its start down took so long.
    world.now += 20_000;
    world.handle(JobEvent::Requeued(first));
    let run = &world.job().nodes()[&first];
    assert_eq!((run.phase, run.out, run.attempt), (NodePhase::Waiting, false, 1));
    assert_eq!(world.starts.len(), 1, "what was seen is too old");
    // It hasn't used up what this run may start.
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(starts(&world, 1), [first.0]);
    assert_eq!(world.job().nodes()[&first].attempt, 2);
}

#[test]
fn requeued_node_stays_out_if_out_before() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.set_behaviour(0, failing(u64::MAX));
    assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, .. })));
    let before = world.starts.len();
    world.begin_retry();
    while world.starts.len() == before {
        world.advance(100);
    }
    assert_eq!(starts(&world, before), [0]);
    world.running.clear();
    world.now += 20_000;
    world.handle(JobEvent::Requeued(NodeId(0)));
    let run = &world.job().nodes()[&NodeId(0)];
    assert_eq!((run.phase, run.out), (NodePhase::Waiting, true));
}

#[test]
fn stop_survives_requeue_of_last_start() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.begin(Some(1));
    while world.starts.is_empty() {
        world.advance(100);
    }
    let (_, first) = world.starts[0];
    world.running.clear();
    assert_eq!(world.job().stopping(), Some(&StopCause::StopAfter(1)));
    world.instruct(Instruction::Stop);
    world.handle(JobEvent::Requeued(first));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 3 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::Requested));
    assert_eq!(world.starts.len(), 1);
}

#[test]
fn requeue_discards_round_and_asks_strategy() {
    let policy = Policy { strategy: Strategy::Component, strategy_is_dynamic: true, ..policy() };
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy);
    let nodes = [0, 1, 2].map(NodeId).to_vec();
    world.groups = Ok(vec![NodeGroup { nodes, max_out: Some(1), ..NodeGroup::default() }]);
    world.begin(None);
    while world.starts.is_empty() {
        world.advance(100);
    }
    world.running.clear();
    let (rounds, proposals) = (world.rounds, world.proposals);
    // At once: by its time alone the round would still do.
    world.handle(JobEvent::Requeued(NodeId(0)));
    assert_eq!((world.starts.len(), world.proposals), (1, proposals + 1));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert!(world.rounds > rounds);
    assert_eq!(world.start_order(), [0, 0, 1, 2]);
}

#[test]
fn out_node_ignores_turns() {
    // Every range is held by all three nodes, of which the last failed half up. The first failed as
    // well, and serves.
    let cluster =
        || ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc2 r1 1").keyspace("shop", "simple 3");
    let group = |node: u32| NodeGroup { nodes: vec![NodeId(node)], ..NodeGroup::default() };
    for strategy in [Strategy::Quorum, Strategy::Component] {
        let mut world = World::new(cluster(), Policy { strategy, ..policy() });
        world.groups = Ok([0, 1, 2].map(group).into());
        for node in [0, 2] {
            world.set_behaviour(node, failing(0));
        }
        world.streams.insert(NodeId(2), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, left: 0 }), "{strategy:?}");
        let before = world.starts.len();
        for node in [0, 2] {
            world.set_behaviour(node, NodeBehaviour::default());
        }
        world.retry(30_000);
        assert_eq!(starts(&world, before), [2], "{strategy:?}: {:?}", world.scheduler.holds());
        world.streams.clear();
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed), "{strategy:?}");
        assert_eq!(starts(&world, before), [2, 0], "{strategy:?}");
    }
}

#[test]
fn only_node_supplies_new_schema_although_out() {
    let mut world = world("dc1 r1 1", policy());
    world.set_behaviour(0, NodeBehaviour { serves_after_ms: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    world.cluster.schema_version = "v2".into();
    let before = world.starts.len();
    world.begin_retry();
    world.advance(30_000);
    assert_eq!(starts(&world, before), [0], "{:?}", world.scheduler.holds());
}

#[test]
fn recovered_node_waits_for_its_turn() {
    let cluster =
        || ClusterFixture::new("dc1 r1 3, dc2 r1 3").vnodes(8).keyspace("shop", "dc1=3 dc2=3");
    // Also where it is too slow for the first rounds.
    for slow in [BTreeSet::new(), [NodeId(3)].into()] {
        let targets = [0, 3].map(NodeId).into();
        let mut world = World::with_targets(cluster(), targets, policy());
        for node in [0, 3] {
            world.set_behaviour(node, failing(0));
        }
        world.streams.insert(NodeId(3), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, left: 0 }));
        assert!(world.job().nodes()[&NodeId(3)].out);
        world.streams.clear();
        for node in [0, 3] {
            world.set_behaviour(node, NodeBehaviour::default());
        }
        world.slow = slow;
        let before = world.starts.len();
        assert_eq!(world.retry(HOUR), Some(JobEnd::Completed));
        assert_eq!(starts(&world, before), [0, 3]);
        let back = world.job().nodes()[&NodeId(0)].confirmed_at.unwrap();
        assert!(world.starts[before + 1].0 >= back);
    }
}

/// Continues the job and retries failed nodes. An earlier attempt may still run on `nodes`.
fn retry_lost(world: &mut World, nodes: &[u32]) -> Option<JobEnd> {
    world.begin_retry();
    for node in nodes {
        world.set_behaviour(*node, NodeBehaviour::default());
        world.scheduler.handle(JobEvent::Lost(NodeId(*node)), world.now);
    }
    world.advance(HOUR)
}

#[test]
fn lost_node_ignores_turns() {
    let cluster = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    let mut world = World::new(cluster, Policy { strategy: Strategy::Component, ..policy() });
    let group = |node: u32| NodeGroup { nodes: vec![NodeId(node)], ..NodeGroup::default() };
    world.groups = Ok([0, 1, 2].map(group).into());
    // One that is down goes first.
    world.down.insert(NodeId(2));
    world.set_behaviour(2, failing(u64::MAX));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    world.down.clear();
    let before = world.starts.len();
    assert_eq!(retry_lost(&mut world, &[2]), Some(JobEnd::Completed));
    assert_eq!(starts(&world, before), [2, 0, 1]);
}

#[test]
fn lost_node_is_skipped_only_if_machine_dead() {
    for dead in [false, true] {
        let skips =
            Policy { ignore_down_nodes: true, gates: [Gate::NewProcess].into(), ..policy() };
        let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", skips);
        world.set_behaviour(0, failing(u64::MAX));
        assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, .. })));
        world.down.insert(NodeId(0));
        if dead {
            world.unreadable.insert(NodeId(0));
        }
        retry_lost(&mut world, &[0]);
        let phase = world.job().nodes()[&NodeId(0)].phase;
        assert_eq!(phase, if dead { NodePhase::Skipped } else { NodePhase::Done });
    }
}

#[test]
fn lost_nodes_are_held_by_current_observations() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    for node in [0, 1] {
        world.down.insert(NodeId(node));
        world.set_behaviour(node, failing(0));
        world.streams.insert(NodeId(node), "Rebuild".into());
    }
    assert!(matches!(world.run(HOUR), Some(JobEnd::Failed { failed: 2, .. })));
    // Both were seen as up last, and don't serve. One has gone down since.
    world.down.clear();
    world.run(10_000);
    world.streams.clear();
    world.down.insert(NodeId(1));
    let before = world.starts.len();
    assert_eq!(retry_lost(&mut world, &[0, 1]), Some(JobEnd::Completed));
    assert_eq!(starts(&world, before)[..2], [1, 0]);
}
