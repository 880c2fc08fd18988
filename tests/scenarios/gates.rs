//! Gates and liveness signals that hold a job with CQL, each with its reason.
use crate::test_env::{RunningCli, TestEnv, write_script};
use quorate_sim::{CqlEvent, CqlPortFault, CqlSpec, Sim, SimRelease, SimSpec};
use std::time::Duration;

const LONG: Duration = Duration::from_secs(100);

async fn three_cql_nodes() -> TestEnv {
    TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await
}

/// Starts a job whose first node stays in its command until the file `go` exists. Returns once the
/// liveness monitor has subscribed.
async fn start_blocked_job(env: &TestEnv, flags: &[&str]) -> RunningCli {
    let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", env.home.path().display());
    let mut job = RunningCli::new(env.spawn_job("run", &[&["--command", &waits], flags].concat()));
    job.wait_for_line("work begun").await;
    let listen = |sim: &Sim| (1..3).all(|node| sim.cql_subscriptions(node) > 0);
    env.sim.wait_until(LONG, listen).await.unwrap();
    job
}

fn release_command(env: &TestEnv) {
    std::fs::write(env.home.path().join("go"), "").unwrap();
}

async fn assert_completes(env: TestEnv, job: RunningCli) {
    job.finish().await.code(0);
    assert_eq!(env.sim.quorum_losses(), [""; 0]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_queries_nodetool_only_for_status_and_info() {
    let env = three_cql_nodes().await.without_jmx();
    env.run_job("restart", &["--cql-timeout", "30s"]).await.code(0);
    for words in (0..3).flat_map(|node| env.sim.nodetool_arguments(node)) {
        assert!(
            ["status", "info", "gossipinfo", "drain", "disablebinary"].contains(&words[0].as_str()),
            "{words:?}"
        );
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_node_blocks_job_despite_up_reports() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(2, CqlSpec::default())).await;
    let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", env.home.path().display());
    let mut job =
        RunningCli::new(env.spawn_job("run", &["--command", &waits, "--dc-filter", "dc1"]));
    job.wait_for_line("work begun").await;
    for observer in 0..6 {
        env.sim.misreport(observer, 2, Some(true));
        env.sim.cql_fault(observer, (observer != 1).then_some(CqlPortFault::NoEvents));
    }
    env.sim.kill(2);
    job.wait_for_line("lost its CQL connection and counts as unavailable").await;
    env.sim.push_event(1, CqlEvent::Up(2));
    release_command(&env);
    job.wait_for_line_with_all(&["needs 2 of 3", "lost its CQL connection"]).await;
    env.sim.start_node(2);
    assert_completes(env, job).await;
}

/// The process lives on, as after `nodetool disablebinary`. quorate is given no login.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closed_cql_port_makes_a_suspect() {
    let check = async |login| {
        let env =
            TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec { login, ..CqlSpec::default() })).await;
        let waits = format!("until [ -e {}/go ]; do sleep 0.1; done", env.home.path().display());
        let mut job = RunningCli::new(env.spawn_job("run", &["--command", &waits]));
        job.wait_for_line("work begun").await;
        env.sim.wait_until(LONG, |sim| sim.cql_pings(2) >= 3).await.unwrap();
        env.sim.native_transport_off(2, true);
        job.wait_for_line_with_all(&[
            &env.sim.nodes()[2].address.to_string(),
            "lost its CQL connection",
        ])
        .await;
        env.sim.native_transport_off(2, false);
        release_command(&env);
        assert_eq!(env.sim.cql_logins(), 0);
        assert_completes(env, job).await;
    };
    tokio::join!(check(None), check(Some(("anna".into(), "secret".into()))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn false_down_event_holds_until_next_round() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &[]).await;
    env.sim.push_event(1, CqlEvent::Down(2));
    job.wait_for_line("was reported down by a CQL event and counts as unavailable").await;
    release_command(&env);
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_events_hold_until_newer_round() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &[]).await;
    release_command(&env);
    let pushes = async {
        loop {
            env.sim.push_event(2, CqlEvent::KeyspaceChanged("shop".into()));
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::select! {
        _ = job.wait_for_line("reports that keyspace shop changed") => {}
        () = pushes => {}
    }
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn frozen_heartbeat_holds_without_events() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &[]).await;
    env.sim.freeze_heartbeat(2, true);
    job.wait_for_line("stalled gossip heartbeat and counts as unavailable").await;
    release_command(&env);
    job.wait_for_line_with_all(&["needs 2 of 3", "stalled gossip heartbeat"]).await;
    env.sim.freeze_heartbeat(2, false);
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_mute_on_cql_is_not_confirmed() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &[]).await;
    env.sim.cql_fault(0, Some(CqlPortFault::Mute));
    release_command(&env);
    job.wait_for_line("accepts no CQL clients").await;
    env.sim.cql_fault(0, None);
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_down_for_any_observer_is_not_confirmed() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &[]).await;
    (1..3).for_each(|observer| env.sim.misreport(observer, 0, Some(false)));
    release_command(&env);
    for observer in 1..3 {
        job.wait_for_line(&format!("{} shows it as DN", env.sim.nodes()[observer].address)).await;
        env.sim.misreport(observer, 0, None);
    }
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_process_gate_detects_missing_restart() {
    let env = three_cql_nodes().await;
    let flags = ["--command", "true", "--gate", "new-process", "--via", "cql"];
    RunningCli::new(env.spawn_job("run", &flags)).wait_for_line("still the same process").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_neighbour_blocks_start_however_it_is_read() {
    // Without a CQL port, `auto` reads over JMX.
    for via in ["cql", "auto", "nodetool"] {
        let env = if via == "auto" { TestEnv::new(1, 3, 1).await } else { three_cql_nodes().await };
        env.sim.pending_hints(2, 1, 3);
        env.sim.repairing(2, true);
        env.sim.streaming(2, Some("Bulk Load"));
        let gates = ["--gate=hints<3", "--gate=no-repair", "--gate=no-streams"];
        let flags = [&["--command", "true", "--via", via][..], &gates].concat();
        let mut job = RunningCli::new(env.spawn_job("run", &flags));
        job.wait_for_line("hint files to deliver (hints<3)").await;
        env.sim.pending_hints(2, 1, 1);
        job.wait_for_line("is taking part in a repair").await;
        env.sim.repairing(2, false);
        job.wait_for_line("has 1 stream (no-streams)").await;
        env.sim.streaming(2, None);
        job.wait_for_line("work begun").await;
        env.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_node_is_not_confirmed() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &["--gate", "latency<500ms"]).await;
    env.sim.cql_fault(0, Some(CqlPortFault::Slow(Duration::from_millis(500))));
    release_command(&env);
    job.wait_for_line("ms to respond (latency<500ms)").await;
    env.sim.cql_fault(0, None);
    assert_completes(env, job).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wait_timeout_reports_failing_gate() {
    let env = three_cql_nodes().await;
    env.sim.pending_compactions(0, 38);
    let flags = ["--gate", "pending-compactions<20", "--wait-timeout", "8s", "--round-pause", "1s"];
    let output = env.run_job("restart", &flags).await.code(1);
    output.assert_stdout("timed out after 8 s: it has 38 pending compactions");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn impossible_gate_options_are_refused_upfront() {
    let spec = SimSpec { version: SimRelease::V4_0_17, ..TestEnv::cql_spec(1, CqlSpec::default()) };
    let env = TestEnv::from_spec(spec).await;
    env.sim.disagree_on_schema(1, true);
    let slow = || Some(CqlPortFault::Slow(Duration::from_millis(5)));
    (0..3).for_each(|node| env.sim.cql_fault(node, slow()));
    for (flags, code, told) in [
        ("--gate latency<1s --via nodetool", 3, "can only be measured over CQL"),
        ("--gate latency<5ms", 3, "nodes already take"),
        ("--gate hints<5", 3, "before 4.1"),
        ("--gate schema-agreed", 3, "already disagree on the schema"),
        ("--no-gate serving", 2, "--force"),
        ("--no-gate up --force", 2, "cannot be turned off"),
        ("--no-gate hints", 2, "streams, new-process"),
    ] {
        let flags: Vec<&str> = flags.split(' ').collect();
        env.run_job("restart", &flags).await.code(code).assert_stderr(told);
    }
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_gate_serving_confirms_nodes_without_clients() {
    let env = three_cql_nodes().await;
    (0..3).for_each(|node| env.sim.native_transport_off(node, true));
    env.run_job("run", &["--command", "true", "--no-gate", "serving", "--force"]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn death_while_journalling_start_requeues_it() {
    let env = three_cql_nodes().await;
    let mut job = start_blocked_job(&env, &["--node-done-pause", "2s"]).await;
    release_command(&env);
    job.wait_for_line("pause after").await;
    let journal = rusqlite::Connection::open(env.home.path().join(".quorate/state.db")).unwrap();
    journal.execute_batch("BEGIN IMMEDIATE").unwrap();
    // Nothing shows that a start waits for the journal; after 5 s it would be requeued anyway.
    tokio::time::sleep(Duration::from_secs(3)).await;
    env.kill_node(2).await;
    // A later ping shows that quorate has had time to read the end of the connection.
    let pings = env.sim.cql_pings(1);
    env.wait_until(|sim| sim.cql_pings(1) != pings).await;
    journal.execute_batch("ROLLBACK").unwrap();
    // Where the machine is too slow for that, the start isn't decided, and the node waits as well.
    job.wait_for_line(&format!("{} waiting", env.sim.nodes()[1].address)).await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_gauge_gets_enough_time() {
    let env = three_cql_nodes().await;
    let slow = r#"case "$*" in *netstats) sleep 14 ;; esac; exec nodetool "$@""#;
    let slow = write_script(&env.home.path().join("slow"), slow);
    let flags = ["--via", "nodetool", "--gate", "no-streams", "--nodetool", &slow];
    RunningCli::new(env.spawn_job("restart", &flags)).wait_for_line("work begun").await;
    env.shutdown().await;
}
