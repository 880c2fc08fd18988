//! Nodes that fail after the job has restarted and confirmed them.

use crate::world::{NodeBehaviour, World, racked_cluster};
use quorate_fixtures::with_stages;
use quorate_ring::NodeId;
use quorate_schedule::{FailureBudget, Gate, JobEnd, NodePhase, Policy};
use serde_json::json;

const HOUR: u64 = 3_600_000;
const DONE: Option<JobEnd> = Some(JobEnd::Completed);
const CANARY: NodeId = NodeId(0);

fn restart() -> Policy {
    Policy { gates: [Gate::NewProcess].into(), ..Policy::default() }
}

/// A job on one node of dc1, and then on all of dc2, which shares no range with that node.
fn world(policy: Policy) -> World {
    let cluster = racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    World::with_targets(cluster, [0, 3, 4, 5].map(NodeId).into(), policy)
}

fn run_until_confirmed(world: &mut World, node: u32) {
    while world.confirmed_at(node).is_none() {
        assert_eq!(world.advance(1), None);
    }
}

fn with_canary_done(policy: Policy) -> World {
    let mut world = world(policy);
    world.begin(None);
    run_until_confirmed(&mut world, 0);
    world
}

fn canary_stages() -> Policy {
    let stages = json!([
        {"name": "canary", "select": {"first": 1}},
        {"name": "roll", "select": {"rest-of": "canary"}},
    ]);
    with_stages(restart(), stages)
}

#[test]
fn dead_canary_stops_the_job_until_it_is_back() {
    // Without stages, the second node starts when the canary is confirmed.
    for (policy, left) in [(restart(), 2), (canary_stages(), 3)] {
        let mut world = with_canary_done(policy);
        world.down.insert(CANARY);
        assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left }));
        assert_eq!(world.job().nodes()[&CANARY].phase, NodePhase::Failed);
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left }));
        world.down.clear();
        assert_eq!(world.run(HOUR), DONE);
        assert_eq!(world.start_order(), [0, 3, 4, 5]);
    }
}

#[test]
fn second_restart_is_a_failure() {
    let mut world = with_canary_done(restart());
    world.restarts.insert(CANARY, 5);
    assert!(matches!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, .. })));
    assert_eq!(world.run(HOUR), DONE);
    assert_eq!(world.start_order(), [0, 3, 4, 5]);
}

#[test]
fn failure_counts_towards_the_budget() {
    let mut world = with_canary_done(Policy { max_failures: FailureBudget::Nodes(1), ..restart() });
    world.down.insert(CANARY);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    world.down.clear();
    assert_eq!(world.run(HOUR), DONE);
}

#[test]
fn only_a_maintenance_since_the_restart_excuses_a_node() {
    for (until, is_excused) in [(u64::MAX, true), (0, false)] {
        let mut world = with_canary_done(restart());
        world.down.insert(CANARY);
        world.marked_until.insert(CANARY, until);
        assert_eq!(world.advance(HOUR) == DONE, is_excused);
    }
}

#[test]
fn last_poll_finds_a_death_also_after_a_stage_without_polls() {
    let look = json!({"name": "look", "impact": "none", "strategy": "all"});
    for policy in [restart(), with_stages(restart(), json!([{"name": "roll"}, look]))] {
        let mut rehearsal = with_canary_done(policy.clone());
        run_until_confirmed(&mut rehearsal, 5);
        // The round that confirms the last node has already seen the canary up.
        let mut world = with_canary_done(policy);
        assert_eq!(world.advance(rehearsal.now - world.now - 2), None);
        world.down.insert(CANARY);
        assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    }
}

#[test]
fn job_ends_although_its_last_poll_fails() {
    let mut world = with_canary_done(restart());
    run_until_confirmed(&mut world, 5);
    world.rounds_fail = true;
    assert_eq!(world.advance(HOUR), DONE);
    assert!(world.scheduler.lacks_last_poll());
}

#[test]
fn closed_port_holds_starts_before_gossip_shows_the_death() {
    let mut world = world(restart());
    world.monitor = Some(Default::default());
    world.begin(None);
    run_until_confirmed(&mut world, 0);
    world.closed.insert(CANARY);
    assert_eq!(world.advance(50_000), None);
    assert_eq!(world.start_order(), [0, 3]);
}

#[test]
fn node_that_kept_its_process_is_not_watched() {
    let mut world = world(Policy::default());
    world.set_behaviour(0, NodeBehaviour { new_process: false, ..NodeBehaviour::default() });
    world.begin(None);
    run_until_confirmed(&mut world, 0);
    world.down.insert(CANARY);
    assert_eq!(world.advance(HOUR), DONE);
}
