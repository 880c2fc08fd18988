//! `quorate health`.
use crate::stage::{Lines, Stage, signal};
use quorate_sim::{CqlFault, CqlSpec};
use serde_json::{Value, json};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_state_of_a_port_is_told_apart() {
    let stage = Stage::with(Stage::cql(2, CqlSpec::default())).await;
    let said = stage.look("health", &["--max-latency", "5s"]).await.code(0);
    said.says("6 of 6 nodes well").says("and 3 more");
    stage.sim.pending_compactions(0, 7);
    stage.sim.cql_fault(2, Some(CqlFault::Slow(Duration::from_millis(700))));
    stage.sim.cql_fault(3, Some(CqlFault::Mute));
    stage.kill(4).await;
    stage.sim.sshd_down(5).await;
    let said = stage.look("health", &["--output", "json", "--max-latency", "700ms"]).await.code(1);
    let health: Value = serde_json::from_str(&said.out).unwrap();
    let nodes = health["nodes"].as_array().unwrap();
    let states: Vec<&Value> = nodes.iter().map(|node| &node["cql"]).collect();
    assert_eq!(json!(states), json!(["UP", "UP", "SLOW", "TIMEOUT", "DOWN", "ERROR"]));
    assert_eq!(nodes[0]["pending_compactions"], 7);
    assert_eq!(nodes[4]["shown"][stage.sim.seed()], "DN");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_and_doctor_name_what_others_do() {
    let stage = Stage::with(Stage::cql(1, CqlSpec::default())).await;
    stage.sim.repairing(1, true);
    let repair = format!("a repair runs on {}\n", stage.sim.nodes()[1].address);
    stage.look("doctor", &[]).await.says(&repair);
    stage.look("health", &["--via", "nodetool"]).await.code(0).says(&repair);
    stage.sim.native_transport_off(2, true);
    stage.look("health", &["--via", "nodetool"]).await.code(1).says("accepts no CQL clients");
    stage.sim.disagree_on_schema(2, true);
    stage.look("health", &["--quick"]).await.code(1).says("schemas disagree").says(&repair);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watch_outlives_its_seed() {
    let stage = Stage::with(Stage::cql(1, CqlSpec::default())).await;
    let flags = ["--watch", "--interval", "1s", "--max-latency", "5s"];
    let mut watch = Lines::of(stage.spawn_look("health", &flags));
    watch.until("3 of 3 nodes well").await;
    stage.kill(0).await;
    watch.until_all(&["DOWN", "0 of 2"]).await;
    signal(&watch.child, "INT");
    watch.end().await.code(1);
    stage.end().await;
}
