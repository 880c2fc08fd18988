//! The command against a scripted host.
use crate::{check, plan};
use quorate_membership::testing::{plan_context, ring, yaml_calls};
use quorate_sdk::{
    Outcome, PlanContext,
    testing::{Scripted, args, printed},
};
use serde_json::json;

#[test]
fn unfinished_decommission_is_planned_first() {
    let plan = |names: &[&str]| {
        let arguments = serde_json::from_value(json!({"node": names, "disk-margin": 100})).unwrap();
        plan(&PlanContext { arguments, ..plan_context(&["UN", "UL", "UN", "UN b", "DN b"]) })
    };
    let stages = plan(&["n1", "id2"]).unwrap().stages;
    assert!(stages.iter().all(|stage| stage.if_stopped.is_some()));
    let keys = Vec::from_iter(stages.into_iter().map(|it| it.select.keys.unwrap().join(" ")));
    assert_eq!(keys, ["n1 n2 n3", "n3 n4", "n2 n1", "n2 n1"]);
    assert!(plan(&["n5"]).unwrap_err().message.ends_with("`quorate remove-node`"));
}

/// Consent to `seeds` must not cover the departure, so that stage comes first.
#[test]
fn one_consent_precedes_every_deletion() {
    for (no_cleanup, name) in [(false, "cleanup"), (true, "leave")] {
        let given = json!({"node": ["n1"], "disk-margin": 100, "no-cleanup": no_cleanup});
        let arguments = serde_json::from_value(given).unwrap();
        let mut stages =
            plan(&PlanContext { arguments, ..plan_context(&["UN"; 2]) }).unwrap().stages;
        let text = stages[2].no_way_back.take().unwrap();
        assert_eq!([&stages[1].name, &stages[2].name], ["seeds", name]);
        assert!(stages.iter().all(|stage| stage.no_way_back.is_none()));
        assert!(text.ends_with("192.0.2.1 can only join again without any data"), "{text}");
        assert_eq!(text.contains("run `quorate repair` first"), !no_cleanup);
    }
}

#[test]
fn disk_must_hold_load_of_local_leavers() {
    let nodes = ring(&["UN", "UN", "UN", "UN far"]);
    let check = |percent, second: &str| {
        let loads = printed(&format!("= 192.0.2.2 LOAD:1:4096.0\n= 192.0.2.3 {second}"));
        let mut calls = vec![("script [] gossip 192.0.2.2 192.0.2.3 {quorate:nodetool}", loads)];
        calls.extend(yaml_calls("data_file_directories: [/a, /b]\n"));
        calls.push(("script [] free /a /b", printed("= 1\n= 3\n")));
        let node = Scripted::new(calls).node("UN");
        check::disk(&node, &args([]), &Vec::from_iter(&nodes[1..]), percent)
    };
    assert_eq!(check(50, "LOAD:1:4096.0"), Ok(Outcome::done("4.0 KiB free, 4.0 KiB needed")));
    assert!(check(51, "LOAD:1:4096.0").unwrap_err().message.starts_with("not enough disk"));
    assert!(check(1, "heartbeat:1").unwrap_err().message.contains("the load of 192.0.2.3"));
}

#[test]
fn leaver_needs_room_only_for_earlier_leavers() {
    let nodes = ring(&["UN", "UN", "UN"]);
    let load = printed("= 192.0.2.2 LOAD:1:4096.0");
    let mut calls = vec![("script [] gossip 192.0.2.2 {quorate:nodetool}", load)];
    calls.extend(yaml_calls("data_file_directories: [/a]\n"));
    calls.push(("script [] free /a", printed("= 3\n")));
    let node = Scripted::new(calls).node("UN");
    let check = |order: [usize; 3]| check::disk(&node, &args([]), &order.map(|at| &nodes[at]), 100);
    assert!(check([0, 1, 2]).is_ok());
    assert_eq!(check([1, 0, 2]).unwrap_err().code, "disk");
}
