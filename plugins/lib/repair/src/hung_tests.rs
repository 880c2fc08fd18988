//! When a hung repair is ended, and what becomes of its segment.
use crate::{
    hung::{OwnRepair, check_age},
    run,
    test_calls::*,
};
use quorate_lifecycle::beans::THREAD_POOLS;
use quorate_sdk::{
    Args, CallError, Node, NodeFacts, RunContext,
    testing::{BEGIN_OF_2026, Reply, Scripted, bean_names, facts},
};
use serde_json::json;

type Call = (&'static str, Reply);

const STARTED: &str = "Starting repair command #7 (id), repairing";

fn pools(place: &str, names: &[&str]) -> Call {
    let names = Vec::from_iter(names.iter().map(|name| format!("m:type=ThreadPools,scope={name}")));
    let reply = bean_names(&Vec::from_iter(names.iter().map(String::as_str)));
    (format!("jmx names {THREAD_POOLS}{place}").leak(), reply)
}

fn own() -> Call {
    pools("", &["ReadStage", "Repair#7"])
}

fn count(repairs: u32) -> Call {
    json_reply("jmx invoke count-repairs", json!(repairs))
}

fn terminated() -> Call {
    json_reply("jmx invoke terminate-repairs", json!(null))
}

#[test]
fn hung_segment_is_ended_three_times_and_never_recorded() {
    let mut calls = [started(false, one_range()), left(one_range())].concat();
    for is_retry in [false, true, true] {
        calls.extend(claim("claim n1 n2", json!({}), ring(is_retry, "a")));
        let mut timeout = CallError::timed_out(1000);
        timeout.extra.stdout = STARTED.into();
        calls.extend([(ALL, Reply::Error(timeout)), own(), untuned()]);
        calls.extend(released("release 0"));
        calls.extend(waited(ALL, timeout_reply(), timeout_reply()).split_off(1));
        calls.extend([count(1), own(), terminated(), ("wait no-repair", Reply::Node(facts("UN")))]);
    }
    let (host, arguments) = (Scripted::new(calls), arguments(json!({})));
    let args = Args::new(arguments.clone());
    let context = RunContext { arguments, ..host.node_in("repair", "UN").context().clone() };
    let node = Node::new(host.clone(), facts("UN"), context).with_jmx().with_jmx_change();
    assert!(run(&node, &args).unwrap_err().message.ends_with("longer than --hung-after"));
    assert_eq!(host.repaired(), []);
    host.assert_finished();
}

#[test]
fn repair_is_foreign_unless_nodetool_names_it() {
    for (output, is_own) in [
        (STARTED, true),
        ("", false),
        ("Starting repair command #70 (id), repairing", false),
        ("for range [(1,2]] finished (progress: 9%)", false),
        ("(progress: 9%)\nRepair completed successfully", false),
        ("Repair command #6 finished in 1 second", false),
    ] {
        let node = Scripted::new([own()]).node("UN").with_jmx();
        assert_eq!(OwnRepair::find(&node, output).is_ok(), is_own, "{output}");
    }
}

#[test]
fn repair_is_ended_only_if_it_is_alone() {
    let with_peer = |names: &[&str], rest: Calls| {
        let topology = ("topology", Reply::Node(NodeFacts { key: "n2".into(), ..facts("UN") }));
        let first = vec![own(), count(2), topology, json_reply("claim n2", json!({}))];
        [first, vec![pools(" on n2", names)], rest, released("release 0")].concat()
    };
    for (calls, refusal) in [
        (vec![pools("", &["Repair#7", "Repair#8"])], Some("runs on this node")),
        (vec![own(), count(1), pools("", &["Repair#8"])], Some("may run on this node")),
        (with_peer(&["Repair#1"], vec![]), Some("runs on n2")),
        (with_peer(&[], vec![]), Some("may run on n2")),
        (with_peer(&["ReadStage"], vec![own(), terminated()]), None),
    ] {
        let host = Scripted::new(calls);
        let node = host.node("UN").with_jmx().with_jmx_change();
        let failure = OwnRepair::find(&node, STARTED).and_then(|own| own.end(&node, true)).err();
        let expected = refusal.map(|text| format!("another repair {text}"));
        assert_eq!(failure.map(|failure| failure.message), expected);
        host.assert_finished();
    }
}

#[test]
fn checks_from_before_a_long_interruption_are_refused() {
    let host = Scripted::new([]);
    check_age(&host, BEGIN_OF_2026 - 1000).unwrap();
    let failure = check_age(&host, BEGIN_OF_2026 - 3_600_000).unwrap_err();
    assert!(failure.message.contains("interrupted"));
}
