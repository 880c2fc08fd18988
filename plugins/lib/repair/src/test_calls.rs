//! The scripted calls from which the tests of the command are built.
use crate::run;
use quorate_sdk::{
    Args, CallError, Failure, Node, NodeFacts, Outcome, RunContext,
    testing::{Reply, Scripted, facts, printed},
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(crate) type Calls = Vec<(&'static str, Reply)>;
pub(crate) const ALL: &str = "nodetool repair -full -st 0 -et 100 shop";
pub(crate) const FIRST: &str = "nodetool repair -full -st 0 -et 50 shop";
pub(crate) const SECOND: &str = "nodetool repair -full -st 50 -et 100 shop";

/// Returns the default arguments with these changes, where `null` removes one.
pub(crate) fn arguments(given: Value) -> BTreeMap<String, Value> {
    let usual = json!({
        "segments": 1, "max-segments": 9000, "intensity": "0.5", "max-pending-compactions": 20,
        "max-wait": 70, "segment-timeout": 1000, "hung-after": 9, "parallelism": "parallel",
        "job-threads": 1,
    });
    let mut all: BTreeMap<_, _> =
        [usual, given].iter().flat_map(|it| it.as_object().unwrap().clone()).collect();
    all.retain(|_, value| !value.is_null());
    all
}

/// Runs a stage on a node that makes exactly these calls.
pub(crate) fn run_calls(
    (stage, attempt): (&str, u32),
    node: NodeFacts,
    given: Value,
    calls: &[Calls],
) -> (Result<Outcome, Failure>, Scripted) {
    let (host, arguments) = (Scripted::new(calls.concat()), arguments(given));
    let args = Args::new(arguments.clone());
    let context = RunContext { arguments, attempt, ..host.node_in(stage, "UN").context().clone() };
    let end = run(&Node::new(host.clone(), node, context), &args);
    host.assert_finished();
    (end, host)
}

pub(crate) fn json_reply(call: &'static str, value: Value) -> (&'static str, Reply) {
    (call, Reply::Json(value))
}

pub(crate) fn one_range() -> Value {
    json!([{"start": "0", "end": "100", "replicas": ["n1", "n2"]}])
}

pub(crate) fn two_ranges() -> Value {
    json!([
        {"start": "0", "end": "100", "replicas": ["n1", "n2"]},
        {"start": "-9", "end": "-8", "replicas": ["n1", "n3"]},
    ])
}

pub(crate) fn keyspaces() -> (&'static str, Reply) {
    let keyspaces = [("shop", 2), ("reaper_db", 1), ("system_traces", 2)];
    let keyspaces = keyspaces.map(|(name, replicas)| json!({"name": name, "replicas": replicas}));
    json_reply("keyspaces", json!(keyspaces))
}

pub(crate) fn ring(refresh: bool, id: &str) -> (&'static str, Reply) {
    json_reply(if refresh { "repairs ring refresh" } else { "repairs ring" }, json!({"id": id}))
}

/// The first calls of the stage `repair`.
pub(crate) fn started(is_retry: bool, ranges: Value) -> Calls {
    vec![ring(is_retry, "a"), keyspaces(), json_reply("ranges shop", ranges)]
}

pub(crate) fn left(ranges: Value) -> Calls {
    vec![json_reply("repairs remaining shop", json!({"ranges": ranges}))]
}

pub(crate) fn nothing_left() -> Calls {
    left(json!([]))
}

pub(crate) fn untuned() -> (&'static str, Reply) {
    json_reply("tunables", json!({}))
}

pub(crate) fn claim(call: &'static str, answer: Value, ring: (&'static str, Reply)) -> Calls {
    vec![untuned(), json_reply(call, answer), untuned(), ring]
}

pub(crate) fn claimed(answer: Value) -> Calls {
    claim("claim n1 n2", answer, ring(false, "a"))
}

pub(crate) fn released(call: &'static str) -> Calls {
    vec![json_reply(call, Value::Null)]
}

pub(crate) fn repaired(call: &'static str) -> Calls {
    let added = json_reply("repairs add shop", Value::Null);
    let calls = vec![(call, printed("Repair completed successfully")), added, untuned()];
    [calls, released("release 0")].concat()
}

pub(crate) fn good(call: &'static str) -> Calls {
    [claimed(json!({})), repaired(call)].concat()
}

pub(crate) fn timeout_reply() -> Reply {
    Reply::Error(CallError::timed_out(1000))
}

/// A claimed try that ends badly, up to the wait for the server.
pub(crate) fn waited(call: &'static str, reply: Reply, wait: Reply) -> Calls {
    vec![(call, reply), ("wait stopped", timeout_reply()), untuned(), ("wait no-repair", wait)]
}

/// A claimed try that fails.
pub(crate) fn bad(call: &'static str, reply: Reply) -> Calls {
    let waits = waited(call, reply, Reply::Node(facts("UN")));
    [waits, vec![untuned()], released("release 5000")].concat()
}
