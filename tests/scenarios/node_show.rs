//! `quorate node show` and `quorate node log`.
use crate::{
    long_down::kill_days_ago,
    server::ServerEnv,
    test_env::{TestEnv, send_signal},
};
use quorate_sim::{ProcessPhase, Sim, SimRelease};
use serde_json::{Value, json};
use std::time::Duration;

async fn saved_cluster() -> TestEnv {
    let env = TestEnv::small(SimRelease::V4_1_9, 3).await;
    let (seed, config) = (env.sim.seed(), env.sim.ssh_config().to_str().unwrap());
    env.run_cli(&["cluster", "add", "prod", "--seed-host", &seed, "-F", config]).await.code(0);
    env
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_until_the_whole_ring_is_down() {
    let env = saved_cluster().await;
    let [seed, second, third] = [0, 1, 2].map(|node| env.sim.address(node));
    let node =
        async |words: &[&str]| env.run_cli(&[&["node"], words, &["-c", "prod"]].concat()).await;
    env.sim.pending_compactions(0, 7);
    let output = node(&["show", &seed, "--output", "json"]).await.code(0);
    let shown = &serde_json::from_str::<Value>(&output.out).unwrap()["nodes"][0];
    assert_eq!(shown["pending_compactions"], 7);
    let task = json!({
        "kind": "Compaction", "table": "shop.orders", "done": 1 << 18, "total": 1 << 20,
        "unit": "bytes",
    });
    assert_eq!(shown["running_compactions"], json!([task]));
    let output = node(&["show", &seed, "--via", "nodetool"]).await.code(0);
    output.assert_stdout("Compaction on shop.orders: ").assert_stdout("(25%)");
    assert_eq!(shown["disks"][0]["holds"][0], "data");
    assert!(shown["load_bytes"].is_u64() && shown["snapshots"]["count"] == 0, "{shown}");

    assert!(shown["uptime_ms"].is_u64() && shown["heap_max_bytes"] == 4_u64 << 30, "{shown}");
    env.sim.native_transport_off(1, true);
    let output = node(&["show", &second]).await.code(1).assert_stdout("its CQL port was closed");
    output.assert_stdout("--impact none -- nodetool enablebinary");
    env.sim.native_transport_off(1, false);

    env.kill_node(0).await;
    let error = "ERROR [main] A.java:1 - Exception encountered during startup: Invalid yaml\n";
    std::fs::write(env.sim.disk(0).log(), error).unwrap();
    let health = env.run_cli(&["health", "-c", "prod", "--quick"]).await.code(1);
    health.assert_stdout(&format!("`quorate node show {seed} -c prod`"));
    let output = node(&["show", &seed]).await.code(1).assert_stdout("refused its configuration");
    let output = output.assert_stdout("conf/cassandra.yaml");
    output.assert_stdout(&format!("  quorate node start {seed} -c prod\n"));

    env.sim.stop_node(1);
    env.sim.sshd_down(2).await;
    let has_stopped = |sim: &Sim| sim.phase(1) == ProcessPhase::Down;
    env.sim.wait_until(Duration::from_secs(60), has_stopped).await.unwrap();
    let output = node(&["show"]).await.code(1).assert_stdout("0 of 3 nodes up");
    output
        .assert_stdout(&format!("{second}: it was stopped in an orderly way"))
        .assert_stdout(&format!("{third}: its machine does not answer"));
    assert_eq!(node(&["log", &seed, "--warnings"]).await.code(0).out, error);
    let all = node(&["log", "--warnings"]).await.code(1);
    all.assert_stdout(&format!("==> {seed} <==\n{error}\n"))
        .assert_stdout(&format!("==> {third} <==\nerror: its machine does not answer"))
        .assert_stdout("no lines match on 1 of 3 nodes");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_seed_host_does_not_hide_a_long_downtime() {
    let env = saved_cluster().await;
    kill_days_ago(&env, 2, 11).await;
    let (dead, config) = (env.sim.address(2), env.sim.ssh_config().display().to_string());
    let shown = env.run_cli(&["node", "show", &dead, "--seed-host", &dead, "-F", &config]).await;
    let shown = shown.code(1).out;
    let hint = shown.lines().find(|line| line.ends_with("LIVE_NODE")).expect(&shown);
    assert!(shown.find(hint) < shown.find("service cassandra start"), "{shown}");
    let hint = hint.trim().trim_start_matches("quorate ").replace("LIVE_NODE", "@0");
    env.expect_cli(&hint, 1, "It would bring deleted rows back").await;
    let named = "node show @2 -c prod --seed-host @0";
    env.expect_cli(named, 1, "It would bring deleted rows back").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_follows_the_log_of_a_ring_that_stops() {
    let server = ServerEnv::without_cluster(TestEnv::small(SimRelease::V5_0_4, 1).await, &[]).await;
    let env = &server.env;
    server.add_cluster("prod", env).await;
    let mut follower = server.spawn(&format!("node log {} -c prod --follow", env.sim.seed()));
    follower.wait_for_line("Startup complete").await;
    let recent = server.run("node log -c prod --since 1h").await.code(0);
    recent.assert_stdout("Startup complete").assert_stdout("were searched");
    env.sim.stop_node(0);
    follower.wait_for_line("Announcing shutdown").await;
    send_signal(&follower.child, "INT");
    follower.finish().await.code(0);
    server.run("node log 127.0.0.254 -c prod").await.code(3);
    server.shutdown().await;
}
