//! Reading a cluster over CQL gives the same topology as nodetool, or falls back to nodetool with a
//! reason.
use crate::test_env::{CliOutput, TestEnv};
use quorate_sim::{CqlPortFault, CqlSpec, SimRelease, SimSpec};
use serde_json::Value;

/// Returns the output that must be the same over CQL and nodetool.
async fn ring(env: &TestEnv, via: &str) -> (Value, String) {
    let whole = env.inspect("topology", &["--via", via, "--output", "json"]).await.code(0);
    let ranges = env.inspect("topology", &["--via", via, "--ranges", "shop"]).await.code(0);
    (serde_json::from_str(&whole.out).unwrap(), ranges.out)
}

fn assert_no_fallback(output: CliOutput) -> CliOutput {
    assert!(!output.err.contains("instead of CQL"), "{}", output.err);
    output.code(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_matches_nodetool_and_needs_only_status() {
    for version in [SimRelease::V4_0_17, SimRelease::V5_0_4] {
        let env =
            TestEnv::from_spec(SimSpec { version, ..TestEnv::cql_spec(2, CqlSpec::default()) })
                .await
                .without_jmx();
        env.kill_node(4).await;
        let by_cql = ring(&env, "cql").await;
        assert!(env.sim.nodetool_arguments(0).iter().all(|words| words == &["status"]));
        assert_eq!(by_cql, ring(&env, "nodetool").await);
        env.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn release_without_peers_v2_is_read_over_cql() {
    let spec =
        SimSpec { version: SimRelease::V3_11_17, ..TestEnv::cql_spec(1, CqlSpec::default()) };
    let env = TestEnv::from_spec(spec).await;
    assert_no_fallback(env.run_job_on_seed("restart", &["--via", "cql"]).await)
        .assert_stdout("1 node done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_system_tables_are_reported_and_ignored() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(2, CqlSpec::default())).await;
    let truth = ring(&env, "nodetool").await.1;
    for (fault, told) in [
        (
            CqlPortFault::Ghost,
            "has stale peers, which drivers may try to reach: 192.0.2.1, 192.0.2.2",
        ),
        (CqlPortFault::Ghost, "disagree with the ring about the tokens of 192.0.2.2"),
        (CqlPortFault::LacksPeer(2), "the system tables and gossip disagree about"),
        (CqlPortFault::WrongTokens(2), "disagree with the ring about the tokens of 127."),
    ] {
        env.sim.cql_fault(0, Some(fault));
        let output = env.inspect("topology", &["--ranges", "shop"]).await.code(0);
        assert_eq!(output.assert_stderr(told).out, truth);
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failing_port_fails_cql_and_warns_under_auto() {
    let spec = CqlSpec { direct: true, ..CqlSpec::default() };
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, spec)).await;
    env.assert_cql_refused(&["--cql-port", "1"], ":1 is closed").await;
    env.assert_cql_refused(&["--cql-port", "1", "--cql-direct"], ":1 is closed").await;
    let port = env.sim.cql_port().to_string();
    env.sim.cql_fault(0, Some(CqlPortFault::OnlyV5));
    env.assert_cql_refused(&[], "does not accept CQL protocol version 4").await;
    env.sim.cql_fault(0, Some(CqlPortFault::Mute));
    env.assert_cql_refused(&["--cql-timeout", "2s"], "within 2000 ms").await;
    env.sim.cql_fault(0, None);
    (0..3).for_each(|node| env.sim.refuse_tunnels(node, true));
    env.assert_cql_refused(&[], "AllowTcpForwarding").await;
    let output = env.run_job("restart", &[]).await.code(0);
    assert_eq!(output.err.matches("instead of CQL").count(), 1, "{}", output.err);
    assert_no_fallback(
        env.run_job_on_seed("restart", &["--cql-direct", "--cql-port", &port]).await,
    );
    env.shutdown().await;
}
