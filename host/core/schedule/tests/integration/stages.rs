//! Tests of jobs with several stages: the nodes that each selects, where the job stops, and what
//! the guard carries over.

use crate::world::{NodeBehaviour, World, racked_cluster};
use quorate_fixtures::with_stages;
use quorate_ring::{NodeId, NodeStatus};
use quorate_schedule::{
    FailureBudget, Gate, HoldReason, Instruction, JobEnd, JobEvent, JobSetting, Outcome, Policy,
    StopCause,
};
use serde_json::{Value, json};

const HOUR: u64 = 3_600_000;
const DONE: Option<JobEnd> = Some(JobEnd::Completed);

fn world_with(policy: Policy, stages: Value) -> World {
    World::new(racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1"), with_stages(policy, stages))
}

fn world(stages: Value) -> World {
    world_with(Policy::default(), stages)
}

fn selected(world: &World) -> Value {
    let stages = world.job().stages().iter();
    stages.map(|stage| stage.nodes.keys().map(|id| id.0).collect::<Value>()).collect()
}

fn fails(code: &str) -> NodeBehaviour {
    let outcome = Outcome::failed(code, "");
    NodeBehaviour { outcome, ..NodeBehaviour::default() }
}

fn read_only_stage() -> Value {
    json!({"name": "look", "impact": "none", "strategy": "all"})
}

fn stop_kind(world: &World) -> Option<&str> {
    world.job().stopping().map(StopCause::kind)
}

#[test]
fn start_in_a_harmless_stage_is_remembered() {
    let later = json!({"name": "roll", "pause": "look"});
    let mut world = world(json!([read_only_stage(), later]));
    assert!(!world.job().has_started_a_node());
    world.run(HOUR);
    assert_eq!((world.job().start_count(), world.job().has_started_a_node()), (0, true));
}

#[test]
fn canary_has_work_and_continue_passes_pause() {
    let mut world = world(json!([
        read_only_stage(),
        {"name": "canary", "select": {"done-of": "look", "first": 1}},
        {"name": "roll", "select": {"done-of": "look", "rest-of": "canary"}, "pause": "look"},
    ]));
    world.set_behaviour(
        0,
        NodeBehaviour { outcome: Outcome::Skipped("equal".into()), ..NodeBehaviour::default() },
    );
    assert!(matches!(world.run(HOUR), Some(JobEnd::Stopped { .. })));
    assert_eq!((stop_kind(&world), world.job().stages().len()), (Some("before-stage"), 2));
    assert_eq!(world.run(HOUR), DONE);
    assert_eq!(selected(&world), json!([[0, 1, 2], [1], [2]]));
}

#[test]
fn job_stopped_otherwise_still_pauses() {
    let mut world = world(json!([read_only_stage(), {"name": "roll", "pause": "look"}]));
    world.begin(None);
    world.instruct(Instruction::Stop);
    world.advance(HOUR);
    world.run(HOUR);
    assert_eq!((stop_kind(&world), world.job().stages().len()), (Some("before-stage"), 1));
}

#[test]
fn yes_through_passes_only_named_stages() {
    let mut world = world(
        json!([read_only_stage(), {"name": "b", "no-way-back": "x"}, {"name": "c", "no-way-back": "y"}]),
    );
    for (through, begun) in [("look", 1), ("nothing", 1), ("b", 2)] {
        world.run(HOUR);
        world.instruct(Instruction::Set(JobSetting::YesThrough(through.into())));
        world.run(HOUR);
        assert_eq!((stop_kind(&world), world.job().stages().len()), (Some("no-way-back"), begun));
    }
}

#[test]
fn failed_canary_always_holds_next_stage() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let mut world = world_with(policy, json!([{"name": "canary", "once": true}, {"name": "roll"}]));
    world.set_behaviour(0, fails("exit"));
    for _ in 0..2 {
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    }
    assert_eq!(selected(&world), json!([[0]]));
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0], [1, 2]]));
}

#[test]
fn guard_applies_to_stage_with_strategy_all() {
    let mut world = world(json!([read_only_stage(), {"name": "roll", "strategy": "all"}]));
    assert_eq!(world.run(HOUR), DONE);
    let times: Vec<u64> = world.starts.iter().map(|(at, _)| *at).collect();
    assert!(times[0] == times[2] && times[3] + 5_000 < times[4] && times[4] + 5_000 < times[5]);
}

#[test]
fn node_lacking_data_holds_neighbours_in_later_stages() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let first = json!({"name": "a", "once": true, "after-failure": "go-on"});
    let mut world = world_with(policy, json!([first, read_only_stage(), {"name": "roll"}]));
    world.set_behaviour(0, fails("stays-out"));
    for _ in 0..2 {
        assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
        assert_eq!(stop_kind(&world), Some("stuck"));
    }
}

#[test]
fn node_lacking_data_is_back_after_success() {
    let mut world = world(json!([{"name": "a", "once": true}, {"name": "roll"}]));
    world.set_behaviour(0, fails("stays-out"));
    world.run(HOUR);
    world.set_behaviour(0, fails("exit"));
    world.retry(HOUR);
    assert!(world.job().nodes()[&NodeId(0)].stays_out);
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.retry(HOUR), DONE);
}

#[test]
fn aborted_data_risking_run_holds_neighbours_until_retry() {
    let slow = NodeBehaviour { duration_ms: 2 * HOUR, ..NodeBehaviour::default() };
    let nothing_to_do =
        NodeBehaviour { outcome: Outcome::Skipped("empty".into()), ..NodeBehaviour::default() };
    for (manner, skips) in [(slow.clone(), false), (slow, true), (fails("trap"), false)] {
        let policy = Policy { timeout_ms: Some(120_000), ..Policy::default() };
        let mut world = world_with(policy, json!([{"name": "a", "risks-data": true}]));
        world.set_behaviour(0, manner);
        world.begin(None);
        if skips {
            world.advance(10_000);
            world.instruct(Instruction::Skip(NodeId(0)));
        }
        world.advance(HOUR);
        // The node ends what it was doing, and looks healthy to the next run of the job.
        world.running.clear();
        world.set_behaviour(0, nothing_to_do.clone());
        world.run(HOUR);
        assert_eq!((world.starts.len(), stop_kind(&world)), (1, Some("stuck")), "{skips}");
        assert_eq!(world.retry(HOUR), DONE);
    }
}

#[test]
fn reported_failure_in_data_risking_stage_is_trusted() {
    let mut world = world(json!([{"name": "a", "risks-data": true}]));
    world.set_behaviour(0, fails("refused"));
    world.run(HOUR);
    world.run(HOUR);
    assert_eq!(world.starts.len(), 3);
}

#[test]
fn stage_is_reassigned_unless_still_running() {
    let once = json!({"name": "a", "impact": "none", "once": true, "again-elsewhere": true});
    let mut failed = world(json!([once]));
    failed.set_behaviour(0, fails("exit"));
    assert_eq!(failed.run(HOUR), DONE);
    assert_eq!(selected(&failed), json!([[0, 1]]));
    let mut lost = world(json!([once, read_only_stage()]));
    lost.set_behaviour(0, fails("lost"));
    lost.begin(None);
    lost.handle(JobEvent::Lost(NodeId(0)));
    assert_eq!(lost.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
}

#[test]
fn only_failed_of_selects_failed_nodes() {
    let mut world = world(json!([
        {"name": "a", "impact": "none", "after-failure": "go-on"},
        {"name": "undo", "impact": "none", "select": {"failed-of": "a"}, "pause": "x"},
        read_only_stage(),
    ]));
    world.set_behaviour(1, fails("exit"));
    world.run(HOUR);
    world.set_behaviour(1, NodeBehaviour::default());
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0, 1, 2], [1], [0, 2]]));
}

#[test]
fn selector_uses_topology_from_after_soak() {
    let later = json!({"name": "b", "soak-ms": 24 * HOUR, "select": {"version": "4.1"}});
    let mut world = world(json!([read_only_stage(), later]));
    assert_eq!(world.run(2 * HOUR), None);
    world.cluster.nodes[1].version = Some("4.10.0".into());
    world.cluster.nodes[2].version = Some("4.1.9".into());
    world.instruct(Instruction::Set(JobSetting::Soak(3 * HOUR)));
    assert_eq!(world.advance(HOUR), None);
    assert_eq!(world.advance(HOUR), DONE);
    assert_eq!(selected(&world), json!([[0, 1, 2], [2]]));
}

#[test]
fn selector_requires_all_its_conditions() {
    let mut topology = racked_cluster("dc1 r1 2, dc1 r2 1, dc2 r1 2").topology();
    topology.nodes[1].status = NodeStatus::DOWN_NORMAL;
    let targets = (0..4).map(NodeId).collect();
    for (select, named, wanted) in [
        (json!({"data-center": "dc2"}), None, vec![3]),
        (json!({"data-center": "dc1", "rack": "r1"}), None, vec![0, 1]),
        (json!({"state": "DN"}), None, vec![1]),
        (json!({"state": "UN"}), Some([1, 2, 4]), vec![2]),
    ] {
        let mut policy = with_stages(Policy::default(), json!([{"name": "a", "select": select}]));
        policy.stages[0].named_nodes = named.map(|named| named.map(NodeId).into());
        let nodes = policy.select_stage_nodes(&[], &topology, &targets);
        assert_eq!(Vec::from_iter(nodes.iter().map(|id| id.0)), wanted, "{select}");
    }
}

#[test]
fn stage_concurrency_applies_to_that_stage_only() {
    let few = json!({"name": "few", "impact": "none", "strategy": "all", "max-concurrency": 2});
    let mut world = world(json!([few, read_only_stage()]));
    assert_eq!(world.run(HOUR), DONE);
    let times: Vec<u64> = world.starts.iter().map(|(at, _)| *at).collect();
    assert!(times[0] == times[1] && times[1] < times[2] && times[3] == times[5], "{times:?}");
}

#[test]
fn wait_names_the_lower_concurrency_limit() {
    let few = json!([{"name": "few", "impact": "none", "strategy": "all", "max-concurrency": 2}]);
    for (max_concurrency, expected) in [
        (None, HoldReason::StageConcurrency(2)),
        (Some(2), HoldReason::StageConcurrency(2)),
        (Some(1), HoldReason::Concurrency(1)),
    ] {
        let mut world = world_with(Policy { max_concurrency, ..Policy::default() }, few.clone());
        world.run_until_first_start();
        let reasons = world.job().clone().explain(world.starts[0].0);
        assert!(reasons.values().any(|reason| *reason == expected), "{reasons:?}");
    }
}

#[test]
fn stage_gate_applies_to_that_stage_only() {
    let policy = Policy { timeout_ms: Some(120_000), ..Policy::default() };
    let mut policy = with_stages(policy, json!([{"name": "a"}, {"name": "b"}]));
    policy.stages[1].gates.insert(Gate::NewProcess);
    let mut world = World::new(racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1"), policy);
    world.set_behaviour(0, NodeBehaviour { new_process: false, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job().stages().len(), 2);
}

#[test]
fn unreadable_topology_stops_before_stage() {
    let mut world = world(json!([read_only_stage(), {"name": "b", "refresh": true}]));
    world.name = quorate_ring::ClusterName::new("another");
    world.run(HOUR);
    assert_eq!((stop_kind(&world), world.topology_reads), (Some("no-map"), 3));
}

#[test]
fn stop_after_counts_only_client_affecting_starts() {
    let mut world = world(json!([read_only_stage(), {"name": "a", "once": true}, {"name": "b"}]));
    world.begin(Some(2));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(world.starts.len(), 5);
}

#[test]
fn left_out_canary_is_replaced() {
    let mut world = world(
        json!([{"name": "canary", "select": {"first": 1}}, {"name": "roll", "select": {"rest-of": "canary"}}]),
    );
    world.set_behaviour(0, fails("exit"));
    world.run(HOUR);
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0, 1], [2]]));
}

#[test]
fn repaired_node_is_confirmed_in_next_guarded_stage() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let mut world = world_with(
        policy,
        json!([
            {"name": "a", "once": true, "after-failure": "go-on"},
            {"name": "mend", "impact": "none", "select": {"failed-of": "a"}, "pause": "x"},
            {"name": "roll"},
        ]),
    );
    world.set_behaviour(0, fails("exit"));
    world.run(HOUR);
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.run(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
}
