//! Jobs of several stages: whom each selects, where the job stops, and what the guard carries from
//! one stage to the next.

use crate::world::{Manner, World, racked};
use quorate_fixtures::staged;
use quorate_ring::{NodeId, NodeStatus};
use quorate_schedule::{
    End, Event, FailureBudget, Gate, Instruction, Outcome, Policy, Setting, StopCause,
};
use serde_json::{Value, json};

const HOUR: u64 = 3_600_000;
const DONE: Option<End> = Some(End::Completed);

fn of(policy: Policy, stages: Value) -> World {
    World::new(racked("dc1 r1 1, dc1 r2 1, dc1 r3 1"), staged(policy, stages))
}

fn world(stages: Value) -> World {
    of(Policy::default(), stages)
}

fn selected(world: &World) -> Value {
    let stages = world.job.stages().iter();
    stages.map(|stage| stage.nodes.keys().map(|id| id.0).collect::<Value>()).collect()
}

fn fails(code: &str) -> Manner {
    let outcome = Outcome::Failed { code: code.into(), message: String::new() };
    Manner { outcome, ..Manner::default() }
}

fn look() -> Value {
    json!({"name": "look", "impact": "none", "strategy": "all"})
}

fn stop_kind(world: &World) -> Option<&str> {
    world.job.stopping().map(StopCause::kind)
}

#[test]
fn the_canary_is_a_node_that_has_something_to_do_and_continue_passes_the_pause() {
    let mut world = world(json!([
        look(),
        {"name": "canary", "select": {"done-of": "look", "first": 1}},
        {"name": "roll", "select": {"done-of": "look", "rest-of": "canary"}, "pause": "look"},
    ]));
    world.manner(0, Manner { outcome: Outcome::Skipped("equal".into()), ..Manner::default() });
    assert!(matches!(world.run(HOUR), Some(End::Stopped { .. })));
    assert_eq!((stop_kind(&world), world.job.stages().len()), (Some("before-stage"), 2));
    assert_eq!(world.run(HOUR), DONE);
    assert_eq!(selected(&world), json!([[0, 1, 2], [1], [2]]));
}

#[test]
fn a_job_that_stopped_for_another_reason_still_pauses() {
    let mut world = world(json!([look(), {"name": "roll", "pause": "look"}]));
    world.begin(None);
    world.instruct(Instruction::Stop);
    world.go_on(HOUR);
    world.run(HOUR);
    assert_eq!((stop_kind(&world), world.job.stages().len()), (Some("before-stage"), 1));
}

#[test]
fn only_yes_through_passes_a_point_of_no_return_and_no_later_one() {
    let mut world = world(
        json!([look(), {"name": "b", "no-way-back": "x"}, {"name": "c", "no-way-back": "y"}]),
    );
    for (through, begun) in [("look", 1), ("nothing", 1), ("b", 2)] {
        world.run(HOUR);
        world.instruct(Instruction::Set(Setting::YesThrough(through.into())));
        world.run(HOUR);
        assert_eq!((stop_kind(&world), world.job.stages().len()), (Some("no-way-back"), begun));
    }
}

#[test]
fn a_failed_canary_holds_the_next_stage_whatever_failures_are_allowed() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let mut world = of(policy, json!([{"name": "canary", "once": true}, {"name": "roll"}]));
    world.manner(0, fails("exit"));
    for _ in 0..2 {
        assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    }
    assert_eq!(selected(&world), json!([[0]]));
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0], [1, 2]]));
}

#[test]
fn the_guard_is_behind_a_stage_whose_strategy_is_all() {
    let mut world = world(json!([look(), {"name": "roll", "strategy": "all"}]));
    assert_eq!(world.run(HOUR), DONE);
    let times: Vec<u64> = world.starts.iter().map(|(at, _)| *at).collect();
    assert!(times[0] == times[2] && times[3] + 5_000 < times[4] && times[4] + 5_000 < times[5]);
}

#[test]
fn a_node_that_lacks_data_holds_its_neighbours_in_later_stages_and_runs() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let first = json!({"name": "a", "once": true, "after-failure": "go-on"});
    let mut world = of(policy, json!([first, look(), {"name": "roll"}]));
    world.manner(0, fails("stays-out"));
    for _ in 0..2 {
        assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 2 }));
        assert_eq!(stop_kind(&world), Some("stuck"));
    }
}

#[test]
fn a_node_that_lacks_data_is_back_once_its_command_has_ended_well() {
    let mut world = world(json!([{"name": "a", "once": true}, {"name": "roll"}]));
    world.manner(0, fails("stays-out"));
    world.run(HOUR);
    world.manner(0, fails("exit"));
    world.retry(HOUR);
    assert!(world.job.nodes()[&NodeId(0)].stays_out);
    world.manner(0, Manner::default());
    assert_eq!(world.retry(HOUR), DONE);
}

#[test]
fn a_run_that_is_cut_short_where_data_is_at_risk_holds_its_neighbours_until_it_has_run_again() {
    let slow = Manner { takes: 2 * HOUR, ..Manner::default() };
    let nothing_to_do = Manner { outcome: Outcome::Skipped("empty".into()), ..Manner::default() };
    for (manner, skips) in [(slow.clone(), false), (slow, true), (fails("trap"), false)] {
        let policy = Policy { timeout_ms: Some(120_000), ..Policy::default() };
        let mut world = of(policy, json!([{"name": "a", "risks-data": true}]));
        world.manner(0, manner);
        world.begin(None);
        if skips {
            world.go_on(10_000);
            world.instruct(Instruction::Skip(NodeId(0)));
        }
        world.go_on(HOUR);
        // The node ends what it was doing, and looks healthy to the next run of the job.
        world.running.clear();
        world.manner(0, nothing_to_do.clone());
        world.run(HOUR);
        assert_eq!((world.starts.len(), stop_kind(&world)), (1, Some("stuck")), "{skips}");
        assert_eq!(world.retry(HOUR), DONE);
    }
}

#[test]
fn a_command_that_tells_its_own_failure_where_data_is_at_risk_is_believed() {
    let mut world = world(json!([{"name": "a", "risks-data": true}]));
    world.manner(0, fails("refused"));
    world.run(HOUR);
    world.run(HOUR);
    assert_eq!(world.starts.len(), 3);
}

#[test]
fn a_stage_runs_again_elsewhere_unless_it_may_still_run() {
    let once = json!({"name": "a", "impact": "none", "once": true, "again-elsewhere": true});
    let mut failed = world(json!([once]));
    failed.manner(0, fails("exit"));
    assert_eq!(failed.run(HOUR), DONE);
    assert_eq!(selected(&failed), json!([[0, 1]]));
    let mut lost = world(json!([once, look()]));
    lost.manner(0, fails("lost"));
    lost.begin(None);
    lost.tell(Event::Lost(NodeId(0)));
    assert_eq!(lost.go_on(HOUR), Some(End::Failed { failed: 1, left: 0 }));
}

#[test]
fn who_failed_is_selected_by_failed_of_alone_and_the_job_has_failed() {
    let mut world = world(json!([
        {"name": "a", "impact": "none", "after-failure": "go-on"},
        {"name": "undo", "impact": "none", "select": {"failed-of": "a"}, "pause": "x"},
        look(),
    ]));
    world.manner(1, fails("exit"));
    world.run(HOUR);
    world.manner(1, Manner::default());
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0, 1, 2], [1], [0, 2]]));
}

#[test]
fn a_selector_goes_by_the_cluster_as_it_is_after_the_soak() {
    let later = json!({"name": "b", "soak-ms": 24 * HOUR, "select": {"version": "4.1"}});
    let mut world = world(json!([look(), later]));
    assert_eq!(world.run(2 * HOUR), None);
    world.cluster.nodes[1].version = Some("4.10.0".into());
    world.cluster.nodes[2].version = Some("4.1.9".into());
    world.instruct(Instruction::Set(Setting::Soak(3 * HOUR)));
    assert_eq!(world.go_on(HOUR), None);
    assert_eq!(world.go_on(HOUR), DONE);
    assert_eq!(selected(&world), json!([[0, 1, 2], [2]]));
}

#[test]
fn a_selector_takes_the_targets_that_fit_all_that_it_names() {
    let mut topology = racked("dc1 r1 2, dc1 r2 1, dc2 r1 2").topology();
    topology.nodes[1].status = NodeStatus::DOWN_NORMAL;
    let targets = (0..4).map(NodeId).collect();
    for (select, named, wanted) in [
        (json!({"data-center": "dc2"}), None, vec![3]),
        (json!({"data-center": "dc1", "rack": "r1"}), None, vec![0, 1]),
        (json!({"state": "DN"}), None, vec![1]),
        (json!({"state": "UN"}), Some([1, 2, 4]), vec![2]),
    ] {
        let mut policy = staged(Policy::default(), json!([{"name": "a", "select": select}]));
        policy.stages[0].named = named.map(|named| named.map(NodeId).into());
        let nodes = policy.selected(&[], &topology, &targets);
        assert_eq!(Vec::from_iter(nodes.iter().map(|id| id.0)), wanted, "{select}");
    }
}

#[test]
fn the_concurrency_of_a_stage_bounds_that_stage_alone() {
    let few = json!({"name": "few", "impact": "none", "strategy": "all", "max-concurrency": 2});
    let mut world = world(json!([few, look()]));
    assert_eq!(world.run(HOUR), DONE);
    let times: Vec<u64> = world.starts.iter().map(|(at, _)| *at).collect();
    assert!(times[0] == times[1] && times[1] < times[2] && times[3] == times[5], "{times:?}");
}

#[test]
fn the_gate_of_a_stage_holds_in_that_stage_alone() {
    let policy = Policy { timeout_ms: Some(120_000), ..Policy::default() };
    let mut policy = staged(policy, json!([{"name": "a"}, {"name": "b"}]));
    policy.stages[1].gates.insert(Gate::NewProcess);
    let mut world = World::new(racked("dc1 r1 1, dc1 r2 1, dc1 r3 1"), policy);
    world.manner(0, Manner { new_process: false, ..Manner::default() });
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 2 }));
    assert_eq!(world.job.stages().len(), 2);
}

#[test]
fn a_job_stops_where_the_cluster_can_not_be_read_for_a_stage() {
    let mut world = world(json!([look(), {"name": "b", "refresh": true}]));
    world.name = quorate_ring::ClusterName::new("another");
    world.run(HOUR);
    assert_eq!((stop_kind(&world), world.maps), (Some("no-map"), 3));
}

#[test]
fn stop_after_counts_only_what_clients_may_feel() {
    let mut world = world(json!([look(), {"name": "a", "once": true}, {"name": "b"}]));
    world.begin(Some(2));
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 2 }));
    assert_eq!(world.starts.len(), 5);
}

#[test]
fn a_canary_that_is_left_out_is_replaced() {
    let mut world = world(
        json!([{"name": "canary", "select": {"first": 1}}, {"name": "roll", "select": {"rest-of": "canary"}}]),
    );
    world.manner(0, fails("exit"));
    world.run(HOUR);
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(selected(&world), json!([[0, 1], [2]]));
}

#[test]
fn a_node_that_a_light_stage_has_mended_is_confirmed_in_the_next_guarded_one() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..Policy::default() };
    let mut world = of(
        policy,
        json!([
            {"name": "a", "once": true, "after-failure": "go-on"},
            {"name": "mend", "impact": "none", "select": {"failed-of": "a"}, "pause": "x"},
            {"name": "roll"},
        ]),
    );
    world.manner(0, fails("exit"));
    world.run(HOUR);
    world.manner(0, Manner::default());
    assert_eq!(world.run(HOUR), Some(End::Failed { failed: 1, left: 0 }));
}
