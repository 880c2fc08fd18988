//! `quorate health`.
use crate::test_env::{RunningCli, TestEnv, send_signal};
use quorate_sim::{CqlPortFault, CqlSpec};
use serde_json::{Value, json};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn distinguishes_each_port_state() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(2, CqlSpec::default())).await;
    let output = env.inspect("health", &["--max-latency", "5s"]).await.code(0);
    output.assert_stdout("6 of 6 nodes healthy").assert_stdout("  6 nodes\n");
    env.sim.pending_compactions(0, 7);
    env.sim.cql_fault(2, Some(CqlPortFault::Slow(Duration::from_millis(300))));
    env.sim.cql_fault(3, Some(CqlPortFault::Mute));
    env.kill_node(4).await;
    env.sim.sshd_down(5).await;
    let output =
        env.inspect("health", &["--output", "json", "--max-latency", "300ms"]).await.code(1);
    let health: Value = serde_json::from_str(&output.out).unwrap();
    let nodes = health["nodes"].as_array().unwrap();
    let states: Vec<&Value> = nodes.iter().map(|node| &node["cql"]).collect();
    // On a busy machine, a node without a fault can be slow too.
    let [first, second] = [0, 1]
        .map(|node| if nodes[node]["latency_ms"].as_u64().unwrap() < 300 { "UP" } else { "SLOW" });
    assert_eq!(json!(states), json!([first, second, "SLOW", "TIMEOUT", "DOWN", "ERROR"]));
    assert_eq!(nodes[0]["pending_compactions"], 7);
    assert!(nodes[4]["problem"].as_str().unwrap().ends_with("is closed"), "{health}");
    assert_eq!(nodes[4]["shown"][env.sim.seed()], "DN");
    assert!(health["notes"][0].as_str().unwrap().contains("has its quorum, but"), "{health}");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_and_doctor_report_concurrent_activity() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    env.sim.repairing(1, true);
    let repair = format!("a repair is running on {}\n", env.sim.nodes()[1].address);
    env.inspect("doctor", &[]).await.assert_stdout(&repair);
    let without_jmx =
        env.inspect("health", &["--via", "nodetool"]).await.code(0).assert_stdout(&repair);
    assert!(!without_jmx.out.contains("dropped messages"), "{}", without_jmx.out);
    env.sim.native_transport_off(2, true);
    env.inspect("health", &[]).await.code(1).assert_stdout("runs, but accepts no CQL clients");
    env.inspect("health", &["--via", "nodetool"])
        .await
        .code(1)
        .assert_stdout("accepts no CQL clients");
    env.sim.disagree_on_schema(2, true);
    env.inspect("health", &["--quick"])
        .await
        .code(1)
        .assert_stdout("schemas disagree")
        .assert_stdout(&repair);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_outlives_its_seed() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    let flags = ["--watch", "--interval", "1s", "--max-latency", "5s"];
    let mut watch = RunningCli::new(env.spawn_inspect("health", &flags));
    watch.wait_for_line("3 of 3 nodes healthy").await;
    env.kill_node(0).await;
    watch.wait_for_line_with_all(&["DOWN", "0 of 2"]).await;
    send_signal(&watch.child, "INT");
    watch.finish().await.code(1);
    env.shutdown().await;
}
