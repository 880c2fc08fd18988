//! The ranges of an earlier decommission, against a scripted host.
use crate::{
    leave::{FirstCall, forget_aborted_streams},
    tests::{Call, mode},
    transfers::{TableAccess, TransferTable},
};
use quorate_membership::testing::ring;
use quorate_sdk::{
    CallError, LiveFacts, NodeFacts,
    testing::{Reply, Scripted, attribute_values, facts, ok, printed, rows},
};

const SELECT: &str = "cql SELECT keyspace_name, peer FROM system.transferred_ranges_v2";

fn stats(line: &str) -> Vec<Call> {
    let output = printed(&format!("\t\tOld SSTable count: 0\n\t\t{line}\n"));
    vec![
        ("nodetool flush system transferred_ranges_v2", ok()),
        ("nodetool tablestats system.transferred_ranges_v2", output),
    ]
}

fn used() -> Vec<Call> {
    stats("SSTable count: 1")
}

fn entries(peers: &[&str]) -> Vec<Call> {
    let entries = Vec::from_iter(peers.iter().map(|&peer| vec!["shop".into(), peer.into()]));
    vec![(SELECT, rows(&["keyspace_name", "peer"], &entries))]
}

fn on_both_tables(verb: &str, rest: &str) -> Vec<Call> {
    let call = |suffix| format!("cql-change {verb} system.transferred_ranges{suffix}{rest}");
    ["", "_v2"].map(|suffix| (&*call(suffix).leak(), rows(&[], &[]))).into()
}

fn deletes(using: &str) -> Vec<Call> {
    let key = "operation = 'Unbootstrap' AND keyspace_name = 'shop'";
    on_both_tables("DELETE FROM", &format!("{using} WHERE {key}"))
}

fn forget(now: &str, calls: &[Vec<Call>]) -> Result<FirstCall, String> {
    let host = Scripted::new([vec![mode(now)], calls.concat()].concat());
    let end = forget_aborted_streams(&host.node("UN"), TableAccess::Own(&host, &host));
    host.assert_finished();
    end.map_err(|failure| failure.message)
}

#[test]
fn only_an_empty_table_needs_no_cql() {
    assert_eq!(forget("NORMAL", &[stats("SSTable count: 0")]), Ok(FirstCall::Begin));
    assert!(forget("NORMAL", &[stats("")]).unwrap_err().starts_with("cannot check"));
    let calls = [used(), vec![(SELECT, Reply::Error(CallError::new("cql-login", "no")))]];
    assert!(forget("NORMAL", &calls).unwrap_err().contains("TRUNCATE system.transferred_ranges"));
    assert_eq!(forget("LEAVING", &calls), Ok(FirstCall::Follow));
}

#[test]
fn deleted_entries_must_be_gone() {
    let end = |left| forget("NORMAL", &[used(), entries(&["a", "b"]), deletes(""), left]);
    assert_eq!(end(entries(&[])), Ok(FirstCall::Begin));
    assert!(end(entries(&["b"])).unwrap_err().ends_with("still there"));
}

#[test]
fn refused_decommission_does_not_count_as_leaving() {
    let gossip =
        ("script [] gossip 192.0.2.1 {quorate:nodetool}", printed("= 192.0.2.1 STATUS:1:NORMAL,5"));
    let calls = [vec![gossip], used(), entries(&["a"]), deletes(""), entries(&[])];
    assert_eq!(forget("DECOMMISSION_FAILED", &calls), Ok(FirstCall::Begin));
}

#[test]
fn leaving_node_must_have_no_older_entries() {
    let end = |left| {
        let live = LiveFacts { generation: Some(7), serving: None, mode: None, boot: None };
        let facts = NodeFacts { live: Some(live.into()), ..facts("UL") };
        let refresh = vec![("refresh n1", Reply::Node(facts))];
        let deletes = deletes(" USING TIMESTAMP 7000000");
        forget("LEAVING", &[used(), entries(&["a"]), refresh, deletes, left])
    };
    assert_eq!(end(entries(&["a", "b"])), Ok(FirstCall::Follow));
    assert!(end(entries(&["b"])).unwrap_err().contains("Restart Cassandra on this node now"));
}

#[test]
fn closed_node_is_cleared_through_a_peer() {
    let calls =
        [vec![mode("NORMAL")], used(), on_both_tables("TRUNCATE", ""), stats("SSTable count: 0")];
    let (host, nodes) = (Scripted::new(calls.concat()), ring(&["UN", "UN"]));
    let end = forget_aborted_streams(&host.node("UN"), TableAccess::Peer(&host, &nodes[1]));
    assert_eq!(end, Ok(FirstCall::Begin));
    assert_eq!(host.cql_options()[1].node.as_deref(), Some("n2"));
    host.assert_finished();
}

#[test]
fn jmx_shows_an_empty_table_only_by_both_counts() {
    let bean =
        "org.apache.cassandra.metrics:type=Table,keyspace=system,scope=transferred_ranges_v2";
    let call =
        format!("jmx read {bean},name=LiveSSTableCount Value {bean},name=WriteLatency Count");
    for counts in [[Ok(0), Ok(0)], [Ok(1), Ok(0)], [Ok(0), Ok(1)], [Ok(0), Err("no-bean")]] {
        let is_empty = counts == [Ok(0), Ok(0)];
        let reply = attribute_values(&counts.map(|count| count.map(Into::into)));
        let mut calls = vec![(&*call.clone().leak(), reply)];
        calls.extend(if is_empty { Vec::new() } else { used() });
        let node = Scripted::new(calls).node("UN").with_jmx();
        assert_eq!(TransferTable::find_used(&node).unwrap().is_none(), is_empty);
    }
}
