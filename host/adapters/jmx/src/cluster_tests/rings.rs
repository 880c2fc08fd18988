//! The rows of `status`, their cache, and the topology.
use super::fixture::{Fixture, counter_id, host, host_id, map, pass_seconds, texts};
use crate::{rmi::test_server::Answer, value::JavaValue};
use quorate_ports::{Cluster, ClusterErrorKind, Jmx, ReplicationOverrides};
use quorate_ring::{RingMember, parse};
use std::sync::{Arc, OnceLock};

const TOKENS: &str = "TokenToEndpointWithPortMap";
const HOST_IDS: &str = "EndpointWithPortToHostId";

fn endpoint(number: usize) -> JavaValue {
    format!("10.0.0.{number}:7000").as_str().into()
}

fn set_tokens(test: &Fixture, nodes: usize, tokens: std::ops::Range<usize>) {
    let owned = |token: usize| (token.to_string().as_str().into(), endpoint(token % nodes + 1));
    test.node.set(TOKENS, JavaValue::Map(tokens.map(owned).collect()));
}

fn ring(nodes: usize, tokens_each: usize, id: fn(usize) -> String) -> Fixture {
    let test = Fixture::new();
    let ids = (1..=nodes).map(|number| (endpoint(number), id(number).as_str().into()));
    test.node.set(HOST_IDS, JavaValue::Map(ids.collect()));
    set_tokens(&test, nodes, 0..nodes * tokens_each);
    test
}

async fn rows(test: &Fixture, observer: &str) -> Vec<RingMember> {
    test.cluster.ring_members(&host(observer)).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn rows_come_from_the_token_map() {
    let test = ring(3, 2, host_id);
    set_tokens(&test, 4, 0..8);
    test.node.set("LiveNodesWithPort", JavaValue::List([1, 4, 5].map(endpoint).into()));
    for (list, number) in [("Unreachable", 2), ("Leaving", 2), ("Moving", 3), ("Joining", 4)] {
        test.node.set(&format!("{list}NodesWithPort"), JavaValue::List(vec![endpoint(number)]));
    }
    test.node.set("getRack(10.0.0.2:7000)", "rack 2");
    let rows = rows(&test, "db1").await;
    let shown: Vec<String> =
        rows.iter().map(|row| format!("{} {}", row.status, row.rack)).collect();
    assert_eq!(shown, ["UN rack1", "DL rack 2", "?M rack1", "UJ rack1"]);
    assert_eq!((&rows[3].host_id, rows[3].token_count, &rows[3].token), (&None, Some(2), &None));
    test.node
        .set("LoadMapWithPort", map([("10.0.0.1:7000", "1,5 KiB"), ("10.0.0.5:7000", "1 KiB")]));
    assert_eq!(test.cluster.loads(&test.host).await.unwrap(), [(rows[0].address, 1536)]);
}

#[tokio::test(start_paused = true)]
async fn ipv6_is_read_with_and_without_a_port() {
    for (release, port, node) in
        [("3.0.31", "", "fd00:0:0:0:0:0:0:1"), ("4.0.17", "WithPort", "[fd00:0:0:0:0:0:0:1]:7000")]
    {
        let test = Fixture::new();
        test.node.set("ReleaseVersion", release);
        test.node.set(&format!("LiveNodes{port}"), texts(&[node]));
        test.node.set(&format!("Endpoint{port}ToHostId"), map([(node, &*host_id(1))]));
        test.node.set(&format!("TokenToEndpoint{port}Map"), map([("5", node)]));
        let row = &rows(&test, "db1").await[0];
        assert_eq!(row.address, parse::address("fd00::1").unwrap());
        assert!(row.status.is_up_normal() && row.host_id.is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn omitted_list_is_not_an_empty_one() {
    let test = ring(3, 2, host_id);
    test.node.throw("LeavingNodesWithPort", "java.lang.IllegalStateException");
    assert_eq!(test.cluster.ring_members(&test.host).await.unwrap_err().message, "status");
    assert_eq!(test.version("db1").await, "5.0.4");
    assert!(!test.cluster.is_cheap(&test.host));
}

#[tokio::test(start_paused = true)]
async fn large_ring_is_cached_and_changes_are_noticed() {
    let test = ring(65, 2, host_id);
    let reads = || (test.node.take_calls(TOKENS), test.node.take_calls("getRack"));
    rows(&test, "db1").await;
    assert_eq!(reads(), (1, 65));
    test.node.set("LiveNodesWithPort", JavaValue::List(vec![endpoint(10)]));
    for number in 0..17 {
        let polled = test.cluster.poll_ring_members(&host(&format!("node{number}"))).await;
        assert!(polled.unwrap()[0].status.is_up_normal());
    }
    test.node.set("LiveNodesWithPort", JavaValue::List(vec![endpoint(11)]));
    let cached = rows(&test, "db1").await;
    assert_eq!([0, 1].map(|row: usize| cached[row].status.to_string()), ["?N", "UN"]);
    assert_eq!(reads(), (0, 0));

    test.node.set("getRack", "moved");
    assert_eq!(rows(&test, "db2").await[0].rack.as_str(), "moved");
    pass_seconds(30).await;
    assert_eq!(rows(&test, "db1").await[0].rack.as_str(), "moved");
    assert_eq!(reads(), (2, 130));

    set_tokens(&test, 65, 0..195);
    pass_seconds(300).await;
    assert_eq!(rows(&test, "db1").await[0].token_count, Some(3));
    set_tokens(&test, 66, 0..132);
    test.node.set("JoiningNodesWithPort", JavaValue::List(vec![endpoint(66)]));
    assert_eq!(rows(&test, "db1").await.len(), 66);
}

#[tokio::test(start_paused = true)]
async fn each_observer_counts_tokens_itself() {
    // The size of the first map must not matter.
    let test = ring(20, 5_001, host_id);
    assert_eq!(rows(&test, "db1").await[0].token_count, Some(5_001));
    set_tokens(&test, 20, 0..60);
    test.cluster.poll_ring_members(&host("db2")).await.unwrap();
    assert_eq!(rows(&test, "db2").await[0].token_count, Some(3));
    assert_eq!(test.node.take_calls(TOKENS), 2);
}

#[tokio::test(start_paused = true)]
async fn move_between_two_polls_is_noticed() {
    let test = ring(20, 1, host_id);
    assert_eq!(rows(&test, "db1").await[0].token.as_deref(), Some("9"));
    set_tokens(&test, 20, 20..40);
    assert_eq!(rows(&test, "db1").await[0].token.as_deref(), Some("29"));
}

/// In Cassandra 6, a node that has left keeps its host id.
#[tokio::test(start_paused = true)]
async fn new_epoch_ends_the_cache() {
    let test = ring(20, 2, counter_id);
    for (epoch, nodes) in [("7", 20), ("7", 20), ("8", 19)] {
        test.node.set("describeCMS", map([("EPOCH", epoch)]));
        set_tokens(&test, nodes, 0..40);
        assert_eq!(rows(&test, "db1").await.len(), nodes);
    }
    assert_eq!(test.node.take_calls(TOKENS), 2);
}

/// Returns two nodes, of which the ranges give the second token to `replica`.
fn described_ring(replica: &str) -> Fixture {
    let test = ring(2, 1, host_id);
    let range = |start, end, node| {
        format!(
            "TokenRange(start_token:{start}, end_token:{end}, endpoints:[{node}], \
             rpc_endpoints:[{node}], endpoint_details:[EndpointDetails(host:{node}, \
             datacenter:dc1, rack:rack1)])"
        )
    };
    test.node.set("describeRingJMX", texts(&[&range(1, 0, "10.0.0.1"), &range(0, 1, replica)]));
    test.node.set("PartitionerName", "org.apache.cassandra.dht.Murmur3Partitioner");
    test.node.set("Keyspaces", texts(&["app", "system", "system_schema"]));
    test.node.set("getKeyspaceReplicationInfo", "LocalStrategy {}");
    test.node.set("getKeyspaceReplicationInfo(app)", "NetworkTopologyStrategy {dc1=1}");
    test.node.set("SchemaVersions", map([("one", texts(&["10.0.0.1", "10.0.0.2"]))]));
    test.node.set("ReleaseVersionsWithPort", map([("5.0.4", texts(&["10.0.0.1:7000"]))]));
    test
}

#[tokio::test(start_paused = true)]
async fn topology_shows_a_replaced_node_and_identifies_hosts() {
    let test = described_ring("10.0.0.9");
    test.node.set("JoiningNodesWithPort", JavaValue::List(vec![endpoint(2)]));
    let found = test.cluster.read_topology(&test.host, &ReplicationOverrides::new()).await.unwrap();
    assert!(found.topology.by_address(parse::address("10.0.0.9").unwrap()).is_some());
    assert!(found.topology.mismatches.is_empty());
    test.version("10.0.0.1").await;
    assert_eq!(test.nodetool.starts(), 0);
}

#[tokio::test(start_paused = true)]
async fn schema_version_is_not_newer_than_the_keyspaces() {
    let (test, version) = (described_ring("10.0.0.2"), Arc::new(OnceLock::new()));
    let changed = version.clone();
    test.node.answer("Keyspaces", move || {
        changed.get_or_init(|| "new");
        Answer::Value(texts(&["app", "system", "system_schema"]))
    });
    test.node.answer("SchemaVersions", move || {
        let version = version.get().copied().unwrap_or("old");
        Answer::Value(map([(version, texts(&["10.0.0.1", "10.0.0.2"]))]))
    });
    let found = test.cluster.read_topology(&test.host, &ReplicationOverrides::new()).await.unwrap();
    assert_eq!(Vec::from_iter(found.topology.schema_versions.keys()), ["old"]);
}

#[tokio::test(start_paused = true)]
async fn ranges_that_contradict_the_tokens_are_reported() {
    let test = described_ring("10.0.0.1");
    let found = test.cluster.read_topology(&test.host, &ReplicationOverrides::new()).await.unwrap();
    assert_eq!((found.topology.mismatches.len(), test.node.take_calls(TOKENS)), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn unreported_replication_needs_rf_or_nodetool() {
    let test = described_ring("10.0.0.2");
    for call in ["getKeyspaceReplicationInfo", "getKeyspaceReplicationInfo(app)"] {
        test.node.throw(call, "java.lang.NoSuchMethodException");
    }
    let read = test.cluster.read_topology(&test.host, &ReplicationOverrides::new()).await;
    assert_eq!(read.unwrap_err().message, "ring");
    let app = parse::replication_from_flag("app:dc1=1").unwrap();
    let given = ReplicationOverrides::from([(app.name.clone(), app.replication.clone())]);
    let found = test.cluster.read_topology(&test.host, &given).await.unwrap();
    assert!(found.topology.keyspaces.contains(&app));
}

#[tokio::test(start_paused = true)]
async fn slow_token_map_is_left_to_nodetool_for_a_while() {
    let test = ring(3, 2, host_id);
    test.node.hang(TOKENS);
    for _ in 0..2 {
        assert_eq!(test.cluster.ring_members(&test.host).await.unwrap_err().message, "status");
    }
    assert_eq!(test.node.take_calls(TOKENS), 1);
    pass_seconds(600).await;
    test.poll().await.unwrap();
    test.node.hang("OperationMode");
    let frozen = test.cluster.ring_members(&test.host).await.unwrap_err();
    assert_eq!(frozen.kind, ClusterErrorKind::Unreachable);
}

#[tokio::test(start_paused = true)]
async fn one_observer_fetches_a_shared_map_unless_it_hangs() {
    let (test, other) = (ring(20, 2, host_id), host("db2"));
    let first = || test.cluster.poll_ring_members(&test.host);
    let both = tokio::join!(first(), test.cluster.poll_ring_members(&other));
    assert_eq!((both.0.unwrap().len(), both.1.unwrap().len()), (20, 20));
    assert_eq!(test.node.take_calls(TOKENS), 1);

    pass_seconds(300).await;
    test.node.hang(TOKENS);
    let second = async {
        pass_seconds(1).await;
        set_tokens(&test, 20, 0..40);
        let began = tokio::time::Instant::now();
        test.cluster.poll_ring_members(&other).await.unwrap();
        began.elapsed().as_secs()
    };
    assert_eq!(tokio::join!(first(), second).1, 30);
}
