//! The plan. `quorate-membership` tests the edits.
use quorate_membership::testing::plan_context;
use quorate_sdk::{PlanContext, Stage};
use serde_json::{Value, json};

fn plan(arguments: Value) -> Result<Vec<Stage>, String> {
    let arguments = serde_json::from_value(arguments).unwrap();
    let context = PlanContext { arguments, ..plan_context(&["UN a", "DN a", "UN b"]) };
    crate::plan(&context).map(|plan| plan.stages).map_err(|failure| failure.message)
}

#[test]
fn down_nodes_are_left_out_and_named() {
    let stage = plan(json!({})).unwrap().remove(1);
    assert_eq!(stage.select.keys.unwrap(), ["n1", "n3"]);
    assert!(stage.summary.ends_with("except on down nodes (192.0.2.2)"));
    assert_eq!(plan(json!({"dry-run": true})).unwrap().len(), 1);
}

#[test]
fn every_data_center_needs_a_live_seed() {
    for (arguments, expected) in [
        (json!({"seed": ["n1"]}), "data center b would have no seed"),
        (json!({"seed": ["n2", "n3"]}), "--seed 192.0.2.2 is DN"),
        (json!({"seed": ["n9"]}), "--seed n9 is not in the ring"),
        (json!({"per-dc": 0}), "--per-dc must be 1 or more"),
    ] {
        assert!(plan(arguments).unwrap_err().starts_with(expected), "{expected}");
    }
}
