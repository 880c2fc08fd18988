//! Streams, gauges, versions and the reads of plugins.
use super::fixture::{Fixture, map, texts};
use crate::value::JavaValue::{self, Float, Int, List};
use quorate_ports::{BeanError, Cluster, Gauge, Jmx};
use quorate_ring::parse::{self, StreamBytes};
use serde_json::json;

fn plan(description: &str, sessions: usize) -> JavaValue {
    let parts =
        |field, sizes: &[i64]| List(sizes.iter().map(|size| map([(field, Int(*size))])).collect());
    let session = map([
        ("peer", "10.0.0.2".into()),
        ("receivingSummaries", parts("totalSize", &[10, 20])),
        ("receivingFiles", parts("currentBytes", &[3, 4])),
        ("sendingSummaries", parts("totalSize", &[5])),
        ("sendingFiles", parts("currentBytes", &[])),
    ]);
    map([
        ("description", description.into()),
        ("planId", "plan".into()),
        ("sessions", List(vec![session; sessions])),
    ])
}

#[tokio::test(start_paused = true)]
async fn streams_are_summed_and_empty_plans_dropped() {
    let test = Fixture::new();
    test.node.set(
        "CurrentStreams",
        List(vec![plan("Rebuild", 1), plan("Repair", 1), plan("Bootstrap", 0)]),
    );
    assert_eq!(test.cluster.streams(&test.host).await.unwrap(), ["Rebuild"]);
    assert_eq!(test.cluster.measure(&test.host, Gauge::Streams).await, Ok(2));
    let session = &test.cluster.net_stats(&test.host).await.unwrap().streams[0].sessions[0];
    assert_eq!(session.received, StreamBytes { done: 7, total: 30 });
    assert_eq!(session.sent, StreamBytes { done: 0, total: 5 });
    test.node.set("CurrentStreams", List(vec![plan("Unheard of", 1)]));
    assert_eq!(test.cluster.streams(&test.host).await.unwrap_err().message, "netstats");
}

#[tokio::test(start_paused = true)]
async fn gauges_count_as_each_release_does() {
    for (release, compactions, hints) in [("3.0.31", 9, 3), ("4.0.17", 5, 3), ("4.1.9", 5, 13)] {
        let test = Fixture::new();
        test.node.set("ReleaseVersion", release);
        test.node.set("name=PendingTasks", Int(9));
        test.node.set(
            "name=PendingTasksByTableName",
            map([("app", map([("a", Int(2)), ("b", Int(3))]))]),
        );
        let pools =
            ["HintsDispatcher", "ValidationExecutor", "ReadStage", "Repair#4", "Repair-Task"];
        let bean =
            |pool| format!("m:type=ThreadPools,scope={pool},name=ActiveTasks").as_str().into();
        test.node.set("name=ActiveTasks,*", List(pools.map(bean).into()));
        for pool in &pools[..3] {
            test.node.set(&format!("scope={pool},name=ActiveTasks"), Int(1));
            test.node.set(&format!("scope={pool},name=PendingTasks"), Int(2));
        }
        test.node.set("CurrentStreams", List(vec![plan("Repair", 1)]));
        let files = |node| map([("host_id", node), ("total_files", "10")]);
        test.node.set("PendingHints", List(["up", "down", "gone"].map(files).into()));
        test.node.set(
            "EndpointWithPortToHostId",
            map([("10.0.0.2:7000", "up"), ("10.0.0.3:7000", "down")]),
        );
        test.node.set(
            "SimpleStatesWithPort",
            map([("db2/10.0.0.2:7000", "UP"), ("/10.0.0.3:7000", "DOWN")]),
        );
        for (gauge, value) in
            [(Gauge::Compactions, compactions), (Gauge::Hints, hints), (Gauge::Repairs, 5)]
        {
            assert_eq!(
                test.cluster.measure(&test.host, gauge).await,
                Ok(value),
                "{release} {gauge:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn schema_report_omits_silent_nodes() {
    let gossip = "/10.0.0.1\n  generation:1\n  heartbeat:2\n  RELEASE_VERSION:5:3.11.17\n  \
                  TOKENS:6:<hidden>\n";
    for release in ["3.11.17", "5.0.4"] {
        let test = Fixture::new();
        let versions =
            |known, unknown| map([(known, texts(&["10.0.0.1"])), (unknown, texts(&["10.0.0.2"]))]);
        test.node.set("ReleaseVersion", release);
        test.node.set("SchemaVersions", versions("one", "UNREACHABLE"));
        test.node.set("ReleaseVersionsWithPort", versions("5.0.4", ""));
        test.node.set("AllEndpointStates", gossip);
        let report = test.cluster.schema_versions(&test.host).await.unwrap();
        let only = |version: &str| {
            [(version.to_owned(), vec![parse::address("10.0.0.1").unwrap()])].into()
        };
        assert_eq!((report.versions, report.releases), (only("one"), only(release)));
    }
}

#[tokio::test(start_paused = true)]
async fn plugins_get_json_or_an_error_for_each_attribute() {
    let test = Fixture::new();
    test.node.set("Rates", JavaValue::Map(vec![(Int(1), List(vec![Float(0.5), Float(f64::NAN)]))]));
    test.node.throw("Old", "javax.management.AttributeNotFoundException");
    test.node.set("Odd", JavaValue::Map(vec![(map([("a", "b")]), Int(1))]));
    test.node.throw("Url", "java.io.IOException: ann:hunter2@db1");
    let asked = ["Rates", "Old", "None", "Odd", "Url"].map(|name| ("a:type=B".into(), name.into()));
    let values = test.cluster.read_attributes(&test.host, &asked).await.unwrap();
    assert_eq!(
        values[..3],
        [
            Ok(json!({"1": [0.5, null]})),
            Err(BeanError::MissingAttribute),
            Err(BeanError::MissingBean)
        ]
    );
    assert!(matches!(values[3], Err(BeanError::Failed(_))));
    assert_eq!(values[4], Err(BeanError::Failed("java.io.IOException".into())), "no message");
}
