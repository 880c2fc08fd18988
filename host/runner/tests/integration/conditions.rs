//! Wait conditions other than health, fresh node facts, and primary ranges.

use crate::fake::{FakeCluster, RunnerEnv, command};
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_ports::{CallError, Outcome};
use quorate_runner::PrimaryRanges;
use quorate_schedule::{Impact, JobEnd, Policy};
use serde_json::{from_value, json};
use std::collections::BTreeSet;

#[tokio::test(start_paused = true)]
async fn wait_succeeds_or_reports_failing_condition() {
    let waits = command(|input, calls| {
        Box::pin(async move {
            for (condition, fails) in [
                (json!({"condition": "state", "is": "UN"}), ""),
                (json!({"condition": "state", "is": "DN"}), "its state is UN"),
                (json!({"condition": "left"}), "its state is UN"),
                (json!({"condition": "mode", "is": "NORMAL"}), ""),
                (json!({"condition": "mode", "is": "DRAINED"}), "its mode is NORMAL"),
                (json!({"condition": "version", "is": "5.0.4"}), ""),
                (json!({"condition": "version", "is": "5.0"}), "its release is 5.0.4"),
                (json!({"condition": "schema-agreed"}), ""),
                (json!({"condition": "no-streams"}), ""),
                (json!({"condition": "pending-compactions", "below": 3}), ""),
                (
                    json!({"condition": "pending-compactions", "below": 2}),
                    "it has 2 pending compactions (pending-compactions<2)",
                ),
                (json!({"condition": "stopped"}), "Cassandra is still responding"),
                (json!({"condition": "reachable"}), ""),
                (json!({"condition": "boot-changed", "from": "b0"}), ""),
                (json!({"condition": "boot-changed", "from": "b1"}), "it has not rebooted"),
            ] {
                let began = calls.now().await;
                let why =
                    match calls.wait(from_value(condition.clone()).unwrap(), Some(9_000)).await {
                        Err(CallError::NotHealthy { why, .. }) => why,
                        other => other.map(|_| String::new()).unwrap(),
                    };
                assert_eq!(why, fails, "{condition}");
                assert_eq!(calls.now().await - began >= 9_000, !fails.is_empty(), "{condition}");
            }
            let live = calls.refresh(input.node.key).await.unwrap().live.unwrap();
            assert_eq!((live.mode.as_deref(), live.boot.as_deref()), (Some("NORMAL"), Some("b1")));
            Outcome::Done(String::new())
        })
    });
    let env = RunnerEnv::new(3, Policy { impact: Impact::None, ..Policy::default() }, waits);
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
}

#[tokio::test(start_paused = true)]
async fn gossip_shows_removal_and_silent_replacement() {
    for (gossip, is_member, mode) in [
        (Some("LEAVING"), true, None),
        (Some("removing"), false, None),
        (None, false, None),
        (Some("hibernate"), true, Some("JOINING")),
    ] {
        let asks = command(move |input, calls| {
            Box::pin(async move {
                if input.node.address == "10.0.0.1" {
                    let condition = json!({"condition": "state", "is": "not-removed"});
                    let answer = calls.wait(from_value(condition).unwrap(), Some(0)).await;
                    assert_eq!(answer.is_ok(), is_member, "{gossip:?}");
                    let facts = calls.refresh(input.node.key).await.ok();
                    assert_eq!(facts.and_then(|facts| facts.live?.mode).as_deref(), mode);
                }
                Outcome::Done(String::new())
            })
        });
        let silence = |cluster: &mut FakeCluster| {
            cluster.first_node_gossip = gossip;
            *cluster.fails.lock().unwrap() = Some(Box::new(|node, _| {
                (node == 1).then_some("Server is not initialized yet, cannot run nodetool.")
            }));
        };
        let policy = Policy { impact: Impact::None, ..Policy::default() };
        let env = RunnerEnv::with(3, policy, asks, silence, usize::MAX);
        assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    }
}

#[test]
fn each_range_has_exactly_one_primary_replica() {
    let cluster = ClusterFixture::new("dc1 r1 4, dc2 r1 2").vnodes(8).system_keyspaces();
    let topology = cluster.keyspace("both", "dc1=3 dc2=3").keyspace("one", "dc1=2").topology();
    let hosts = created_record(topology.clone(), Policy::default()).hosts;
    let ranges = PrimaryRanges::new(topology.clone().into());
    assert_eq!(ranges.keyspaces().len(), 5);
    for keyspace in ranges.keyspaces() {
        let mut ends = BTreeSet::new();
        for node in topology.ids() {
            for range in ranges.for_node(node, &keyspace.name, &hosts).unwrap() {
                assert!(
                    range.replicas.contains(&hosts[node.index()].key.0) && ends.insert(range.end)
                );
                assert_eq!(range.replicas.len(), keyspace.replicas as usize);
            }
            assert!(ranges.for_node(node, "system", &hosts).is_err());
        }
        assert_eq!(ends.len(), 48, "{}", keyspace.name);
    }
}
