//! `continue --retry-failed`: failed nodes run again, each under the guard as at its first start.

use crate::world::{Manner, World};
use quorate_fixtures::Cluster;
use quorate_ring::{Mode, NodeId, NodeStatus};
use quorate_schedule::{
    End, Event, FailureBudget, Gate, Group, Instruction, Job, Outcome, Phase, Policy, Reason,
    StopCause, Strategy, Transition,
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
    World::new(Cluster::new(racks).vnodes(8).keyspace("shop", "dc1=3"), policy)
}

fn failing(up_after: u64) -> Manner {
    let outcome = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    Manner { outcome, up_after, ..Manner::default() }
}

/// When each node was started since then, in order.
fn starts(world: &World, since: usize) -> Vec<u32> {
    world.starts[since..].iter().map(|(_, node)| node.0).collect()
}

#[test]
fn a_failed_node_that_is_back_runs_again_as_another_attempt() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.manner(1, failing(0));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    world.manner(1, Manner::default());
    assert_eq!(world.retry(HOUR), Some(End::Completed));
    assert_eq!(starts(&world, before), [1], "nobody else runs twice");
    let run = &world.job.nodes()[&NodeId(1)];
    assert_eq!((run.phase, run.attempt), (Phase::Done, 2));
    // That it was well before its command doesn't count.
    let (ended, confirmed) = (run.ended_at.unwrap(), run.confirmed_at.unwrap());
    assert!(confirmed >= ended + world.job.policy().stable_ms, "{ended} {confirmed}");

    // Who reads the records knows the same.
    let targets = world.job.nodes().keys().copied().collect();
    let mut fold = Job::new(world.topology(), &targets, policy()).unwrap();
    world.record.iter().for_each(|(at, transition)| fold.apply(transition, *at).unwrap());
    assert_eq!(fold.nodes(), world.job.nodes());
}

#[test]
fn without_the_wish_it_is_left_alone() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.manner(0, failing(0));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(starts(&world, before), [0; 0]);
}

#[test]
fn one_that_is_not_back_is_brought_back_before_its_neighbours_go() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
        world.manner(0, failing(u64::MAX));
        assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 1, .. })), "{strategy:?}");
        let before = world.starts.len();
        // It is the command that brings it back.
        world.manner(0, Manner::default());
        world.down.insert(NodeId(0));
        assert_eq!(world.retry(HOUR), Some(End::Completed), "{strategy:?}");
        let again = starts(&world, before);
        assert_eq!(again.iter().filter(|node| **node == 0).count(), 1);
        let of = |node: u32| world.starts[before..].iter().find(|(_, id)| id.0 == node).unwrap().0;
        let back = world.job.nodes()[&NodeId(0)].confirmed_at.unwrap();
        for node in again.iter().filter(|node| **node >= 2) {
            assert!(of(*node) >= back, "{strategy:?}: {node} shares its ranges: {again:?}");
        }
    }
}

#[test]
fn several_that_are_not_back_are_not_in_each_others_way() {
    for strategy in [Strategy::Quorum, Strategy::Topology] {
        let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
        for node in [0, 1] {
            world.manner(node, failing(u64::MAX));
        }
        assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 2, .. })), "{strategy:?}");
        for node in [0, 1] {
            world.manner(node, Manner::default());
            world.down.insert(NodeId(node));
        }
        assert_eq!(world.retry(HOUR), Some(End::Completed), "{strategy:?}");
    }
}

#[test]
fn a_neighbour_that_went_down_meanwhile_holds_it() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.manner(0, failing(0));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    let before = world.starts.len();
    world.manner(0, Manner::default());
    world.down.insert(NodeId(2));
    assert_eq!(world.retry(600_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    assert!(matches!(world.job.holds()[&NodeId(0)], Reason::ReplicaSet(_)));
    world.down.remove(&NodeId(2));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(starts(&world, before), [0]);
    let retried = Transition::Retried { node: NodeId(0) };
    assert_eq!(world.record.iter().filter(|(_, step)| *step == retried).count(), 1);
}

#[test]
fn one_that_fails_again_has_failed_and_counts() {
    let policy = Policy { max_failures: FailureBudget::Nodes(0), ..policy() };
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy);
    world.manner(0, failing(0));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 2 }));
    assert_eq!(world.retry(HOUR), Some(End::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job.nodes()[&NodeId(0)].attempt, 2);
    world.manner(0, Manner::default());
    assert_eq!(world.retry(HOUR), Some(End::Completed));
}

/// A world whose first node failed and is up, out, and streams.
fn streaming(strategy: Strategy) -> World {
    let mut world = world("dc1 r1 2, dc1 r2 2, dc1 r3 2", Policy { strategy, ..policy() });
    world.manner(0, failing(0));
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 1, .. })), "{strategy:?}");
    assert!(world.job.nodes()[&NodeId(0)].out);
    world.manner(0, Manner::default());
    world
}

#[test]
fn one_that_is_up_and_out_is_not_in_its_own_way() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let mut world = streaming(strategy);
        let before = world.starts.len();
        world.retry(30_000);
        assert_eq!(starts(&world, before).first(), Some(&0), "{strategy:?}");
        world.streams.clear();
        assert_eq!(world.go_on(HOUR), Some(End::Completed), "{strategy:?}");
    }
}

#[test]
fn one_that_is_up_and_out_waits_for_a_neighbour_that_went_down_meanwhile() {
    for strategy in [Strategy::Quorum, Strategy::Topology, Strategy::One] {
        let cluster =
            Cluster::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(8).keyspace("shop", "dc1=3");
        let targets = BTreeSet::from([NodeId(0)]);
        let mut world = World::with_targets(cluster, targets, Policy { strategy, ..policy() });
        world.manner(0, failing(0));
        // The job ends before anybody sees that the node serves: the journal has it out.
        world.streams.insert(NodeId(0), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }), "{strategy:?}");
        assert!(world.job.nodes()[&NodeId(0)].out);
        world.manner(0, Manner::default());
        let before = world.starts.len();
        world.down.insert(NodeId(2));
        assert_eq!(world.retry(600_000), None, "{strategy:?}");
        assert_eq!(starts(&world, before), [0; 0], "{strategy:?}");
        let Reason::ReplicaSet(set) = &world.job.holds()[&NodeId(0)] else {
            panic!("{strategy:?}: {:?}", world.job.holds())
        };
        let out: Vec<NodeId> = set.out.iter().map(|(node, _)| *node).collect();
        assert_eq!(out, [NodeId(2)], "{strategy:?}: it isn't in its own way");
        world.down.remove(&NodeId(2));
        world.streams.clear();
        assert_eq!(world.go_on(HOUR), Some(End::Completed), "{strategy:?}");
        assert_eq!(starts(&world, before), [0], "{strategy:?}");
    }
}

#[test]
fn how_one_is_shown_that_the_job_left_so_does_not_hold_what_mends_it() {
    let mut world = streaming(Strategy::Quorum);
    let before = world.starts.len();
    // One observer shows it as down, the others as up.
    world.dissent.insert(NodeId(0));
    world.retry(30_000);
    assert_eq!(starts(&world, before).first(), Some(&0), "{:?}", world.job.holds());
}

#[test]
fn one_that_waits_to_run_again_is_waited_for_as_long_as_any_that_is_out() {
    let cluster = Cluster::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").vnodes(8).keyspace("shop", "dc1=3");
    let targets = BTreeSet::from([NodeId(0), NodeId(1)]);
    let mut world = World::with_targets(cluster, targets, policy());
    world.manner(0, Manner { serves_after: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 1 }));
    // Its neighbour dies, goes first, and isn't brought back.
    world.down.insert(NodeId(1));
    world.manner(1, failing(u64::MAX));
    assert!(matches!(world.retry(HOUR), Some(End::Failed { .. })), "{:?}", world.job.holds());
    assert!(world.now < 2 * HOUR, "{}", world.now);
}

#[test]
fn the_only_node_is_asked_for_its_view_although_it_is_out_and_serves_nobody() {
    let mut world = world("dc1 r1 1", policy());
    world.manner(0, Manner { serves_after: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert!(world.job.nodes()[&NodeId(0)].out);
    let (before, rounds) = (world.starts.len(), world.rounds);
    world.begin_again();
    while world.starts.len() == before {
        world.go_on(100);
        assert!(world.rounds < rounds + 10, "{:?}", world.job.holds());
    }
    // It is the command that makes it serve.
    world.manner(0, Manner::default());
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_change_of_the_ring_that_only_nodes_which_are_out_show_holds_them() {
    let cluster = Cluster::new("dc1 r1 1, dc2 r1 1").vnodes(8).keyspace("shop", "simple 1");
    let mut world = World::new(cluster, policy());
    for node in [0, 1] {
        world.manner(node, failing(0));
        world.streams.insert(NodeId(node), "Rebuild".into());
    }
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 2, left: 0 }));
    let before = world.starts.len();
    // One leaves, so that the other is to hold all that it held.
    world.cluster.nodes[0].status.mode = Mode::Leaving;
    assert_eq!(world.retry(30_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    assert!(matches!(world.job.holds()[&NodeId(0)], Reason::NewMap(_)), "{:?}", world.job.holds());
}

#[test]
fn that_it_became_well_before_its_command_does_not_count() {
    let mut world = streaming(Strategy::Quorum);
    world.streams.clear();
    // Nobody sees that the command runs.
    world.shown.insert(NodeId(0), NodeStatus::UP_NORMAL);
    assert_eq!(world.retry(HOUR), Some(End::Completed));
    let run = &world.job.nodes()[&NodeId(0)];
    assert_eq!(run.attempt, 2);
    let (ended, confirmed) = (run.ended_at.unwrap(), run.confirmed_at.unwrap());
    assert!(confirmed >= ended + world.job.policy().stable_ms, "{ended} {confirmed}");
}

#[test]
fn one_that_waits_to_run_again_still_holds_its_neighbours() {
    let mut gated = Policy { max_failures: FailureBudget::Nodes(0), ..policy() };
    gated.gates.insert(Gate::NewProcess);
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", gated);
    world.manner(0, failing(0));
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 2 }));
    // It is up, out, and can't be asked for its generation any more, without which it doesn't
    // start.
    world.now += 60_000;
    world.unreadable.insert(NodeId(0));
    let before = world.starts.len();
    assert_eq!(world.retry(600_000), None);
    assert_eq!(starts(&world, before), [0; 0]);
    let Reason::ReplicaSet(set) = &world.job.holds()[&NodeId(1)] else {
        panic!("{:?}", world.job.holds())
    };
    assert!(set.out.iter().any(|(node, _)| *node == NodeId(0)), "{set:?}");
}

#[test]
fn a_start_that_came_to_nothing_is_decided_anew() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.begin(Some(1));
    while world.starts.is_empty() {
        world.go_on(100);
    }
    let (_, first) = world.starts[0];
    world.running.clear();
    // Writing its start down took so long.
    world.now += 20_000;
    world.tell(Event::PutBack(first));
    let run = &world.job.nodes()[&first];
    assert_eq!((run.phase, run.out, run.attempt), (Phase::Waiting, false, 1));
    assert_eq!(world.starts.len(), 1, "what was seen is too old");
    // It hasn't used up what this run may start.
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 2 }));
    assert_eq!(starts(&world, 1), [first.0]);
    assert_eq!(world.job.nodes()[&first].attempt, 2);
}

#[test]
fn one_that_was_out_before_a_start_that_came_to_nothing_stays_out() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.manner(0, failing(u64::MAX));
    assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 1, .. })));
    let before = world.starts.len();
    world.begin_again();
    while world.starts.len() == before {
        world.go_on(100);
    }
    assert_eq!(starts(&world, before), [0]);
    world.running.clear();
    world.now += 20_000;
    world.tell(Event::PutBack(NodeId(0)));
    let run = &world.job.nodes()[&NodeId(0)];
    assert_eq!((run.phase, run.out), (Phase::Waiting, true));
}

#[test]
fn who_asks_to_stop_is_heeded_although_the_start_that_reached_the_limit_came_to_nothing() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    world.begin(Some(1));
    while world.starts.is_empty() {
        world.go_on(100);
    }
    let (_, first) = world.starts[0];
    world.running.clear();
    assert_eq!(world.job.stopping(), Some(&StopCause::StopAfter(1)));
    world.instruct(Instruction::Stop);
    world.tell(Event::PutBack(first));
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 3 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::Requested));
    assert_eq!(world.starts.len(), 1);
}

#[test]
fn a_start_that_came_to_nothing_makes_the_round_old_and_asks_the_strategy_again() {
    let policy = Policy { strategy: Strategy::Component, strategy_is_dynamic: true, ..policy() };
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy);
    let nodes = [0, 1, 2].map(NodeId).to_vec();
    world.groups = Ok(vec![Group { nodes, max_out: Some(1), ..Group::default() }]);
    world.begin(None);
    while world.starts.is_empty() {
        world.go_on(100);
    }
    world.running.clear();
    let (rounds, proposals) = (world.rounds, world.proposals);
    // At once: by its time alone the round would still do.
    world.tell(Event::PutBack(NodeId(0)));
    assert_eq!((world.starts.len(), world.proposals), (1, proposals + 1));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert!(world.rounds > rounds);
    assert_eq!(world.order(), [0, 0, 1, 2]);
}

#[test]
fn one_that_is_out_waits_for_no_turn_of_those_who_wait_for_it() {
    // Every range is held by all three nodes, of which the last failed half up. The first failed as
    // well, and serves.
    let cluster = || Cluster::new("dc1 r1 1, dc1 r2 1, dc2 r1 1").keyspace("shop", "simple 3");
    let group = |node: u32| Group { nodes: vec![NodeId(node)], ..Group::default() };
    for strategy in [Strategy::Quorum, Strategy::Component] {
        let mut world = World::new(cluster(), Policy { strategy, ..policy() });
        world.groups = Ok([0, 1, 2].map(group).into());
        for node in [0, 2] {
            world.manner(node, failing(0));
        }
        world.streams.insert(NodeId(2), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(End::Failed { failed: 2, left: 0 }), "{strategy:?}");
        let before = world.starts.len();
        for node in [0, 2] {
            world.manner(node, Manner::default());
        }
        world.retry(30_000);
        assert_eq!(starts(&world, before), [2], "{strategy:?}: {:?}", world.job.holds());
        world.streams.clear();
        assert_eq!(world.go_on(HOUR), Some(End::Completed), "{strategy:?}");
        assert_eq!(starts(&world, before), [2, 0], "{strategy:?}");
    }
}

#[test]
fn a_schema_that_changed_is_read_of_the_only_node_although_it_is_out() {
    let mut world = world("dc1 r1 1", policy());
    world.manner(0, Manner { serves_after: u64::MAX, ..failing(0) });
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    world.cluster.schema_version = "v2".into();
    let before = world.starts.len();
    world.begin_again();
    world.go_on(30_000);
    assert_eq!(starts(&world, before), [0], "{:?}", world.job.holds());
}

#[test]
fn one_that_is_back_waits_for_its_turn_although_the_journal_has_it_out() {
    let cluster = || Cluster::new("dc1 r1 3, dc2 r1 3").vnodes(8).keyspace("shop", "dc1=3 dc2=3");
    // Also where it is too slow for the first rounds.
    for slow in [BTreeSet::new(), [NodeId(3)].into()] {
        let targets = [0, 3].map(NodeId).into();
        let mut world = World::with_targets(cluster(), targets, policy());
        for node in [0, 3] {
            world.manner(node, failing(0));
        }
        world.streams.insert(NodeId(3), "Rebuild".into());
        assert_eq!(world.run(HOUR), Some(End::Failed { failed: 2, left: 0 }));
        assert!(world.job.nodes()[&NodeId(3)].out);
        world.streams.clear();
        for node in [0, 3] {
            world.manner(node, Manner::default());
        }
        world.slow = slow;
        let before = world.starts.len();
        assert_eq!(world.retry(HOUR), Some(End::Completed));
        assert_eq!(starts(&world, before), [0, 3]);
        let back = world.job.nodes()[&NodeId(0)].confirmed_at.unwrap();
        assert!(world.starts[before + 1].0 >= back);
    }
}

/// Takes the job up again. What an earlier attempt began may still run on these nodes.
fn retry_lost(world: &mut World, nodes: &[u32]) -> Option<End> {
    world.begin_again();
    for node in nodes {
        world.manner(*node, Manner::default());
        world.job.handle(Event::Lost(NodeId(*node)), world.now);
    }
    world.go_on(HOUR)
}

#[test]
fn a_lost_node_runs_again_whoever_else_has_the_turn() {
    let cluster = Cluster::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    let mut world = World::new(cluster, Policy { strategy: Strategy::Component, ..policy() });
    let group = |node: u32| Group { nodes: vec![NodeId(node)], ..Group::default() };
    world.groups = Ok([0, 1, 2].map(group).into());
    // One that is down goes first.
    world.down.insert(NodeId(2));
    world.manner(2, failing(u64::MAX));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 2 }));
    world.down.clear();
    let before = world.starts.len();
    assert_eq!(retry_lost(&mut world, &[2]), Some(End::Completed));
    assert_eq!(starts(&world, before), [2, 0, 1]);
}

#[test]
fn a_lost_node_is_left_down_only_where_its_machine_is_dead() {
    for dead in [false, true] {
        let skips =
            Policy { ignore_down_nodes: true, gates: [Gate::NewProcess].into(), ..policy() };
        let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", skips);
        world.manner(0, failing(u64::MAX));
        assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 1, .. })));
        world.down.insert(NodeId(0));
        if dead {
            world.unreadable.insert(NodeId(0));
        }
        retry_lost(&mut world, &[0]);
        let phase = world.job.nodes()[&NodeId(0)].phase;
        assert_eq!(phase, if dead { Phase::Skipped } else { Phase::Done });
    }
}

#[test]
fn lost_nodes_hold_each_other_by_what_is_seen_now() {
    let mut world = world("dc1 r1 1, dc1 r2 1, dc1 r3 1", policy());
    for node in [0, 1] {
        world.down.insert(NodeId(node));
        world.manner(node, failing(0));
        world.streams.insert(NodeId(node), "Rebuild".into());
    }
    assert!(matches!(world.run(HOUR), Some(End::Failed { failed: 2, .. })));
    // Both were seen as up last, and don't serve. One has gone down since.
    world.down.clear();
    world.run(10_000);
    world.streams.clear();
    world.down.insert(NodeId(1));
    let before = world.starts.len();
    assert_eq!(retry_lost(&mut world, &[0, 1]), Some(End::Completed));
    assert_eq!(starts(&world, before)[..2], [1, 0]);
}
