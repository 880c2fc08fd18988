//! The plans, and their refusals of bad input.
use crate::{add, relocate, remove};
use quorate_membership::testing::plan_context;
use quorate_sdk::{NOT_IN_RING, PlanContext, StreamKind, Streams};
use serde_json::{Value, json};

/// Creates a context from rows such as `UN a`; `new b` is a new host.
fn context(rows: &[&str], given: Value) -> PlanContext {
    let usual = json!({
        "segments": 1, "max-segments": 9, "intensity": "1", "max-pending-compactions": 20,
        "max-wait": 1, "segment-timeout": 1, "hung-after": 1, "parallelism": "parallel",
        "job-threads": 1, "quiet-time": 1, "allow-clients": "none", "num-tokens": 4,
        "clients-are-local": true, "new-host": ["192.0.2.9"],
    });
    let mut context = plan_context(rows);
    context.arguments =
        [usual, given].iter().flat_map(|it| it.as_object().unwrap().clone()).collect();
    for node in context.nodes.iter_mut().filter(|node| node.state.0 == "new") {
        node.state.0 = NOT_IN_RING.into();
        context.new_hosts.push(node.key.clone());
    }
    context
}

#[test]
fn add_rejects_bad_input() {
    let usual = &["UN a", "new b"][..];
    for (rows, given, text) in [
        (&["UN a", "new a"][..], json!({}), "the data center a exists"),
        (&["UN a", "new b", "new c"], json!({}), "are in b and c"),
        (&["UN a", "UN b", "new c"], json!({}), "--source-dc is missing; choose from: a, b"),
        (&["UN a", "DN a", "new b"], json!({}), "not up and normal: 192.0.2.2"),
        (&["UN a", "UN b"], json!({}), "--finish DC"),
        (&["UN a"], json!({"finish": "a"}), "a is the only data center"),
        (&["UN a"], json!({"finish": "b"}), "there is no data center b; choose from: a"),
        (usual, json!({"from": "b"}), "there is no data center b"),
        (&[], json!({"new-host": []}), "name the new nodes"),
        (&[], json!({"replication": ["k=-1"]}), "expected KEYSPACE=NUMBER"),
        (&[], json!({"replication": ["k=1", "k=2"]}), "named twice"),
        (&[], json!({"replication": ["system_auth=0"]}), "logins need a replica"),
    ] {
        let message = add::plan(&context(rows, given)).unwrap_err().message;
        assert!(message.contains(text), "{message}");
    }
}

#[test]
fn add_needs_cassandra_3_11() {
    let plan = |version: &str| {
        let mut context = context(&["UN a", "new b"], json!({}));
        (context.nodes[0].version, context.nodes[1].version) = (Some(version.into()), None);
        add::plan(&context)
    };
    assert!(plan("3.0.31").unwrap_err().message.contains("3.11 or newer"));
    plan("3.11.19").unwrap();
}

#[test]
fn remove_rejects_bad_input() {
    for (given, text) in [
        (json!({"from": "a"}), "a is the only data center"),
        (json!({"from": "A"}), "choose from: a"),
        (json!({"from": "a", "allow-clients": "some"}), "none, idle or all"),
    ] {
        let message = remove::plan(&context(&["UN a"], given)).unwrap_err().message;
        assert!(message.contains(text), "{message}");
    }
}

#[test]
fn move_checks_first_and_stops_twice() {
    let given = json!({"from": "a", "delete-machines": true});
    let stages = relocate::plan(&context(&["UN a", "new b"], given)).unwrap().stages;
    let first = Vec::from_iter(stages.iter().take(3).map(|it| &it.name));
    assert_eq!(first, ["find-machines", "nodes", "keyspaces"]);
    let stops = stages.iter().filter(|it| it.pause.is_some() || it.no_way_back.is_some());
    assert_eq!(Vec::from_iter(stops.map(|it| &it.name)), ["clients", "drop-replicas"]);
    assert!(stages.iter().all(|it| it.if_stopped.is_some()));
}

#[test]
fn rebuild_is_monitored() {
    let context = context(&["UN a", "new b"], json!({"from": "a", "stall-after": 5000}));
    for plan in [add::plan, relocate::plan] {
        let stages = plan(&context).unwrap().stages;
        let rebuild = stages.iter().find(|stage| stage.name == "rebuild").unwrap();
        assert_eq!(rebuild.streams, Some(Streams::new(StreamKind::Rebuild, Some(5000))));
    }
}

#[test]
fn released_manifests_bring_no_declarations() {
    let own = [crate::add::manifest(), crate::remove::manifest(), crate::relocate::manifest()];
    for manifest in own.into_iter().chain([quorate_repair::manifest()]) {
        assert!(manifest.roles.is_none() && manifest.help.examples.is_empty(), "{}", manifest.name);
        assert!(manifest.arguments.iter().all(|argument| argument.scheduled_default.is_none()));
    }
}
