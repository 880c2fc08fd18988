//! Reading a cluster over CQL: the same map as nodetool's, or nodetool's with the reason.
use crate::stage::{Said, Stage};
use quorate_sim::{CqlFault, CqlSpec, SimSpec, Version};
use serde_json::Value;

/// What both ways have to show alike.
async fn ring(stage: &Stage, via: &str) -> (Value, String) {
    let whole = stage.look("topology", &["--via", via, "--output", "json"]).await.code(0);
    let ranges = stage.look("topology", &["--via", via, "--ranges", "shop"]).await.code(0);
    (serde_json::from_str(&whole.out).unwrap(), ranges.out)
}

fn by_cql_alone(said: Said) -> Said {
    assert!(!said.err.contains("instead of CQL"), "{}", said.err);
    said.code(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_and_nodetool_show_the_same_ring_and_cql_needs_only_status() {
    for version in [Version::V4_0_17, Version::V5_0_4] {
        let stage = Stage::with(SimSpec { version, ..Stage::cql(2, CqlSpec::default()) }).await;
        stage.kill(4).await;
        let by_cql = ring(&stage, "cql").await;
        assert!(stage.sim.nodetool_arguments(0).iter().all(|words| words == &["status"]));
        assert_eq!(by_cql, ring(&stage, "nodetool").await);
        stage.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_release_without_peers_v2_tells_its_replication_over_cql() {
    let spec = SimSpec { version: Version::V3_11_17, ..Stage::cql(1, CqlSpec::default()) };
    let stage = Stage::with(spec).await;
    by_cql_alone(stage.job("restart", &["--via", "cql"]).await).says("all 3 nodes done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_that_lie_are_named_and_change_no_range() {
    let stage = Stage::with(Stage::cql(2, CqlSpec::default())).await;
    let truth = ring(&stage, "nodetool").await.1;
    for (fault, told) in [
        (CqlFault::Ghost, "has ghosts, which drivers may try to reach: 192.0.2.1, 192.0.2.2"),
        (CqlFault::Ghost, "differ from the ring in the tokens of 192.0.2.2"),
        (CqlFault::LacksPeer(2), "as nodetool status does"),
        (CqlFault::WrongTokens(2), "differ from the ring in the tokens of 127."),
    ] {
        stage.sim.cql_fault(0, Some(fault));
        let said = stage.look("topology", &["--ranges", "shop"]).await.code(0);
        assert_eq!(said.complains(told).out, truth);
    }
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_port_that_fails_is_an_error_under_cql_and_said_once_under_auto() {
    let spec = CqlSpec { direct: true, ..CqlSpec::default() };
    let stage = Stage::with(Stage::cql(1, spec)).await;
    stage.refuses_cql(&["--cql-port", "1"], ":1 is closed").await;
    stage.refuses_cql(&["--cql-port", "1", "--cql-direct"], ":1 is closed").await;
    let port = stage.sim.cql_port().to_string();
    stage.sim.cql_fault(0, Some(CqlFault::OnlyV5));
    stage.refuses_cql(&[], "doesn't speak version 4").await;
    stage.sim.cql_fault(0, Some(CqlFault::Mute));
    stage.refuses_cql(&["--cql-timeout", "2s"], "within 2000 ms").await;
    stage.sim.cql_fault(0, None);
    (0..3).for_each(|node| stage.sim.refuse_tunnels(node, true));
    stage.refuses_cql(&[], "AllowTcpForwarding").await;
    let said = stage.job("restart", &[]).await.code(0);
    assert_eq!(said.err.matches("instead of CQL").count(), 1, "{}", said.err);
    by_cql_alone(stage.job("restart", &["--cql-direct", "--cql-port", &port]).await);
    stage.end().await;
}
