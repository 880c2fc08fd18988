//! Outages that begin after a run was allowed, and actions of other jobs.

use crate::world::{NodeBehaviour, World, racked_cluster};
use quorate_fixtures::{ClusterFixture, with_stages};
use quorate_ring::NodeId;
use quorate_schedule::{
    HoldReason, Impact, Instruction, JobEnd, JobEvent, MaxOut, NodePhase, Policy, StopCause,
    Strategy, Suspicion,
};
use serde_json::json;
use std::collections::BTreeSet;

const MINUTE: u64 = 60_000;

/// Racks of two nodes, which share no range.
const RACKS: &str = "dc1 r1 2, dc1 r2 2, dc1 r3 2";

/// A job on these nodes with a lookout. Node 0 has started, and goes down in half a minute.
fn preparing(racks: &str, targets: &[u32], strategy: Strategy) -> World {
    preparing_with(racks, targets, Policy { strategy, ..Policy::default() })
}

fn preparing_with(racks: &str, targets: &[u32], policy: Policy) -> World {
    let targets = targets.iter().copied().map(NodeId).collect();
    let mut world = World::with_targets(racked_cluster(racks), targets, policy);
    world.monitor = Some(Default::default());
    (0..2).for_each(|node| {
        world.set_behaviour(node, NodeBehaviour { prepare_ms: 30_000, ..NodeBehaviour::default() })
    });
    world.run(5_000);
    assert!(world.preparing.contains_key(&NodeId(0)));
    world
}

#[test]
fn dead_neighbour_holds_runs_until_it_is_back() {
    let mut world = preparing(RACKS, &[0, 1], Strategy::Topology);
    world.down.insert(NodeId(4));
    world.advance(1_000);
    assert_eq!(world.advance(10 * MINUTE), None);
    assert_eq!(world.held, [NodeId(0), NodeId(1)].into());
    assert!(matches!(world.scheduler.holds()[&NodeId(0)], HoldReason::ReplicaSet(_)));
    world.down.clear();
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Completed));
}

#[test]
fn blocked_run_counts_as_down_after_two_rounds_in_a_row() {
    let mut world = preparing(RACKS, &[0], Strategy::Topology);
    world.down.insert(NodeId(4));
    world.advance(1_000);
    for _ in 0..2 {
        world.advance(MINUTE);
        world.show_down_for_one_round(NodeId(0));
        assert_eq!(world.continued, []);
    }
    world.show_down_for_one_round(NodeId(0));
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn rounds_from_before_a_node_came_back_do_not_count() {
    // Node 2 waits for the dead node 4, so the job polls. The request meets each phase of a round.
    for delay in (0..5_000).step_by(250) {
        let targets = [0, 2].map(NodeId).into();
        let mut world = World::with_targets(racked_cluster(RACKS), targets, Policy::default());
        let duration_ms = 10 * MINUTE;
        world.set_behaviour(0, NodeBehaviour { duration_ms, ..NodeBehaviour::default() });
        world.down.extend([0, 4].map(NodeId));
        world.run(MINUTE + delay);
        assert_eq!(*world.scheduler.admitted_while_down(), [NodeId(0)].into());
        world.running.remove(&NodeId(0));
        world.handle(JobEvent::ReadmitRequested(NodeId(0)));
        world.show_down_for_one_round(NodeId(0));
        world.advance(MINUTE);
        assert_eq!(world.continued, [], "after {delay} ms");
    }
}

/// Two nodes that have come to share a range. Node 1 is being confirmed, and shows node 0 as down.
fn both_nodes_out() -> World {
    let cluster = ClusterFixture::new("dc1 r1 1, dc1 r2 1").vnodes(8).keyspace("shop", "dc1=1");
    let mut policy = Policy { strategy: Strategy::Quorum, ..Policy::default() };
    (policy.guarantee.max_out, policy.stable_ms) = (MaxOut::Nodes(2), 60 * MINUTE);
    let mut world = World::new(cluster, policy);
    world.set_behaviour(0, NodeBehaviour { prepare_ms: 60 * MINUTE, ..NodeBehaviour::default() });
    world.run(5 * MINUTE);
    world.cluster = world.cluster.clone().keyspace("late", "dc1=2");
    world.handle(JobEvent::TopologyRead(world.topology().into()));
    assert!(world.scheduler.needs_readmission().contains(&NodeId(0)));
    world.down.insert(NodeId(0));
    world.advance(MINUTE);
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Confirming);
    world
}

#[test]
fn blocked_run_that_is_down_is_not_the_only_observer() {
    for is_other_skipped in [false, true] {
        let mut world = both_nodes_out();
        if is_other_skipped {
            world.instruct(Instruction::Skip(NodeId(1)));
        }
        world.handle(JobEvent::ReadmitRequested(NodeId(0)));
        world.advance(MINUTE);
        assert_eq!(world.continued.len(), 1, "{is_other_skipped}: {:?}", world.scheduler.holds());
    }
}

#[test]
fn job_stops_when_a_returned_node_has_only_a_skipped_neighbour() {
    let mut world = both_nodes_out();
    world.instruct(Instruction::Skip(NodeId(1)));
    world.down.clear();
    world.handle(JobEvent::ReadmitRequested(NodeId(0)));
    world.handle(JobEvent::SafeToInterrupt(NodeId(0)));
    world.advance(MINUTE);
    assert_eq!(world.continued, []);
    assert_eq!(world.job().stopping(), Some(&StopCause::Stuck));
}

#[test]
fn old_rounds_do_not_exempt_a_run_from_asking() {
    let mut world = preparing(RACKS, &[0, 1], Strategy::Topology);
    world.preparing.insert(NodeId(0), world.now + 60 * MINUTE);
    // The rounds that confirm node 1 show node 0 as down, and are the last ones.
    world.set_behaviour(1, NodeBehaviour { up_after_ms: MINUTE, ..NodeBehaviour::default() });
    world.down.insert(NodeId(0));
    world.advance(5 * MINUTE);
    assert!(world.confirmed_at(1).is_some() && world.scheduler.needs_readmission().is_empty());
    world.down = [NodeId(4)].into();
    world.rounds_fail = true;
    world.advance(1_000);
    world.advance(MINUTE);
    assert_eq!(*world.scheduler.needs_readmission(), [NodeId(0)].into());
}

#[test]
fn one_wrong_round_does_not_cancel_the_need_to_ask() {
    let mut world = preparing(RACKS, &[0], Strategy::Topology);
    world.down.insert(NodeId(4));
    world.advance(1_000);
    world.handle(JobEvent::ReadmitRequested(NodeId(0)));
    world.show_down_for_one_round(NodeId(0));
    assert_eq!(*world.scheduler.needs_readmission(), [NodeId(0)].into());
}

#[test]
fn outage_that_the_guard_tolerates_holds_no_run() {
    let mut world = preparing(RACKS, &[0], Strategy::Topology);
    world.down.insert(NodeId(1));
    world.advance(1_000);
    assert_eq!(world.advance(2 * MINUTE), Some(JobEnd::Completed));
    assert_eq!(world.continued, []);
}

/// Adds a keyspace in which the two nodes of a rack share ranges, and only one replica may be out.
fn add_keyspace_with_four_replicas(world: &mut World) {
    world.cluster = world.cluster.clone().keyspace("late", "dc1=4");
    world.cluster.schema_version.push('x');
}

#[test]
fn dead_node_holds_a_run_once_they_share_a_range() {
    // Node 2 waits for the dead node, so the job polls.
    let mut world =
        World::with_targets(racked_cluster(RACKS), [0, 2].map(NodeId).into(), Policy::default());
    world.set_behaviour(0, NodeBehaviour { prepare_ms: 2 * MINUTE, ..NodeBehaviour::default() });
    world.down.insert(NodeId(1));
    world.run(5_000);
    assert!(world.preparing.contains_key(&NodeId(0)));
    add_keyspace_with_four_replicas(&mut world);
    assert_eq!(world.advance(10 * MINUTE), None);
    assert_eq!(world.held, [NodeId(0)].into());
    world.down.clear();
    assert_eq!(world.advance(10 * MINUTE), Some(JobEnd::Completed));
}

/// Nodes 0 and 1 prepare for ten minutes, and have come to share a range meanwhile.
fn conflicting_runs(mut world: World) -> World {
    // The polls for a third target show the new schema.
    for (node, prepare_ms) in [(0, 10 * MINUTE), (1, 10 * MINUTE), (2, 10_000)] {
        world.set_behaviour(node, NodeBehaviour { prepare_ms, ..NodeBehaviour::default() });
    }
    world.run(5_000);
    add_keyspace_with_four_replicas(&mut world);
    world.advance(MINUTE);
    assert_eq!(*world.scheduler.needs_readmission(), [0, 1].map(NodeId).into());
    world
}

/// A job on these nodes. Nodes 0 to 8 are in three racks, and 9 to 11 in a second data center.
fn job_on(targets: &[u32]) -> World {
    let cluster = racked_cluster("dc1 r1 3, dc1 r2 3, dc1 r3 3, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    let policy = Policy { strategy: Strategy::Topology, dc_parallel: true, ..Policy::default() };
    World::with_targets(cluster, targets.iter().copied().map(NodeId).collect(), policy)
}

#[test]
fn two_runs_take_turns_once_they_share_a_range() {
    let mut world = conflicting_runs(job_on(&[0, 1, 2]));
    assert_eq!(world.advance(20 * MINUTE), Some(JobEnd::Completed));
    let [(_, first), (at, _)] = world.continued[..] else { panic!("{:?}", world.continued) };
    assert!(at >= world.confirmed_at(first.0).unwrap());
}

#[test]
fn blocked_runs_continue_after_reopening_their_ports() {
    let mut world = job_on(&[0, 1, 2]);
    world.monitor = Some(Default::default());
    let mut world = conflicting_runs(world);
    world.advance(world.preparing[&NodeId(0)] - world.now - 1_000);
    world.closed = [0, 1].map(NodeId).into();
    world.advance(5_000);
    assert_eq!(world.held, world.closed);
    world.closed.clear();
    assert_eq!(world.advance(10 * MINUTE), Some(JobEnd::Completed));
}

#[test]
fn blocked_run_does_not_hide_a_second_change_from_another() {
    // Node 10 waits for the dead node 9, so the job polls.
    let mut world = job_on(&[0, 1, 10]);
    world.down.insert(NodeId(9));
    let mut world = conflicting_runs(world);
    world.handle(JobEvent::ReadmitRequested(NodeId(1)));
    world.handle(JobEvent::ReadmitRequested(NodeId(0)));
    world.advance(MINUTE);
    let [(_, readmitted)] = world.continued[..] else { panic!("{:?}", world.continued) };
    assert!(!world.scheduler.needs_readmission().contains(&readmitted));
    world.cluster = world.cluster.clone().keyspace("later", "simple 3");
    world.cluster.schema_version.push('y');
    world.advance(MINUTE);
    assert!(world.scheduler.needs_readmission().contains(&readmitted));
}

#[test]
fn dead_target_starts_before_the_run_that_it_holds() {
    for strategy in [Strategy::One, Strategy::Topology] {
        let mut world = preparing(RACKS, &[0, 2, 4], strategy);
        world.down.insert(NodeId(4));
        world.advance(1_000);
        assert_eq!(
            world.advance(10 * MINUTE),
            Some(JobEnd::Completed),
            "{:?}",
            world.scheduler.holds()
        );
        assert_eq!(world.start_order(), [0, 4, 2]);
        assert!(world.continued[0].0 >= world.confirmed_at(4).unwrap());
    }
}

#[test]
fn dead_target_waits_for_a_run_that_may_lack_data() {
    let stages = json!([{"name": "scrub", "strategy": "one", "risks-data": true}]);
    let mut world = preparing_with(RACKS, &[0, 4], with_stages(Policy::default(), stages));
    world.down.insert(NodeId(4));
    world.advance(1_000);
    assert_eq!((world.advance(10 * MINUTE), world.start_order()), (None, vec![0]));
    world.down.clear();
    assert_eq!(world.advance(10 * MINUTE), Some(JobEnd::Completed));
}

#[test]
fn stage_without_clients_watches_the_neighbours() {
    for impact in [Impact::Down, Impact::Load] {
        let stages = json!([{"name": "scrub", "without-clients": true}]);
        let mut policy = with_stages(Policy::default(), stages);
        policy.stages[0].impact = impact;
        let mut world = preparing_with(RACKS, &[0], policy);
        assert!(!world.monitor.as_ref().unwrap().connections.contains(&NodeId(0)));
        world.down.insert(NodeId(4));
        world.advance(1_000);
        world.advance(MINUTE);
        assert_eq!(world.held, [NodeId(0)].into());
    }
}

#[test]
fn job_stops_when_a_given_up_node_blocks_a_run() {
    let mut world = preparing(RACKS, &[0, 2, 4], Strategy::One);
    world.set_behaviour(4, NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() });
    world.down.insert(NodeId(4));
    world.advance(1_000);
    assert_eq!(world.advance(10 * MINUTE), None, "node 4 may still come back");
    world.instruct(Instruction::Skip(NodeId(4)));
    assert_eq!(world.advance(MINUTE), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::Stuck));
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Running);
    // Node 4 is repaired by hand, and the next run of the job continues node 0.
    world.set_behaviour(4, NodeBehaviour::default());
    assert_eq!(world.run(10 * MINUTE), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.start_order(), [0, 4, 2]);
}

#[test]
fn action_of_another_job_holds_its_node_and_neighbours() {
    let mut world =
        World::with_targets(racked_cluster(RACKS), [0, 4].map(NodeId).into(), Policy::default());
    assert_eq!(world.scheduler.check_other_actions().len(), 6);
    world.run(MINUTE);
    assert_eq!(world.starts, [], "the check is under way");
    world.occupy([NodeId(4)].into());
    world.advance(MINUTE);
    assert_eq!(world.starts, []);
    assert_eq!(world.scheduler.holds()[&NodeId(4)], HoldReason::Suspected(Suspicion::OtherJob));
    // Its last step stops the node, which no round has shown yet.
    world.down.insert(NodeId(5));
    world.occupy(BTreeSet::new());
    assert_eq!(world.starts, []);
    world.down.clear();
    assert_eq!(world.advance(10 * MINUTE), Some(JobEnd::Completed));
}

#[test]
fn run_with_down_node_withdraws_readmission_request() {
    let mut world = preparing(RACKS, &[0], Strategy::Topology);
    world.down.insert(NodeId(4));
    world.advance(1_000);
    world.advance(MINUTE);
    assert!(world.scheduler.holds().contains_key(&NodeId(0)));
    world.handle(JobEvent::ContinuedWithoutGuard(NodeId(0)));
    assert!(world.scheduler.holds().is_empty());
}

#[test]
fn monitor_watches_run_neighbours_in_large_clusters() {
    let racks = format!("{RACKS}, dc2 r1 70, dc2 r2 70, dc2 r3 70");
    let targets: Vec<u32> = [0].into_iter().chain(6..216).collect();
    let mut world = preparing(&racks, &targets, Strategy::One);
    let held = &world.monitor.as_ref().unwrap().connections;
    assert!((2..6).all(|node| held.contains(&NodeId(node))), "{held:?}");
    world.down.insert(NodeId(4));
    world.advance(1_000);
    world.advance(MINUTE);
    assert_eq!(world.held, [NodeId(0)].into());
}
