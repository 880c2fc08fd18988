//! Faults of nodes and connections: each error names the host and gives a hint, and nothing hangs.
use crate::test_env::{TestEnv, peak_memory_kb, wait_for_exit, wait_for_file};
use quorate_sim::{KeyspaceSpec, NodetoolFault, SimSpec, Timings};
use std::{fs, time::Duration};

const RUN: [&str; 4] = ["--impact", "none", "--command", "true"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changed_host_key_is_refused_before_sending() {
    let env = TestEnv::new(1, 1, 2).await;
    env.sim.change_host_key(0).unwrap();
    let before = env.sim.commands_run(0);
    let output = env.run_job("run", &RUN).await.code(3);
    output
        .assert_stderr(&env.sim.seed())
        .assert_stderr("host key")
        .assert_stderr("known_hosts")
        .assert_stderr("hint:");
    assert_eq!(env.sim.commands_run(0), before);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreachable_seed_is_named_and_next_is_used() {
    let env = TestEnv::new(1, 1, 2).await;
    env.sim.sshd_down(0).await;
    let output = env.run_job("run", &RUN).await.code(3);
    output
        .assert_stderr(&env.sim.seed())
        .assert_stderr("refused")
        .assert_stderr("nothing was touched");
    let second = env.sim.nodes()[1].address.to_string();
    let both =
        [&["--seed-host", &second, "--dc-filter", "dc1", "--max-failures", "100%"][..], &RUN]
            .concat();
    let output = env.run_job("run", &both).await.code(1);
    assert!(!output.out.contains("no seed host answered"), "{}", output.out);
    output.assert_stdout("skipped a seed host").assert_stdout("1 done, 1 failed");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unusable_nodetool_output_refuses_job() {
    let faults = [
        (NodetoolFault::Fails { code: 1, stderr: "disk on fire\n".into() }, "disk on fire"),
        (NodetoolFault::Garbage, "nodetool"),
        (NodetoolFault::Silent, "found the end of the output"),
        (NodetoolFault::MissingFromPath, "nodetool wasn't found"),
        (NodetoolFault::Hangs, "did not answer within 1000 ms"),
    ];
    let env = TestEnv::new(1, 1, 2).await.without_jmx();
    for (fault, text) in faults {
        env.sim.break_nodetool(0, Some(fault)).unwrap();
        let output = env.run_job("restart", &["--nodetool-timeout", "1s"]).await.code(3);
        output
            .assert_stderr(&env.sim.seed())
            .assert_stderr(text)
            .assert_stderr("hint:")
            .assert_stderr("nothing was touched");
    }
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_never_returns_times_out_and_blocks() {
    let env = TestEnv::new(1, 3, 1).await;
    env.sim.never_comes_back(0, true);
    let output = env.run_job("restart", &["--timeout", "15s", "--round-pause", "1s"]).await.code(1);
    let first = env.sim.nodes()[0].address.to_string();
    output
        .assert_stdout(&first)
        .assert_stdout("not verified healthy within")
        .assert_stdout("2 not begun");
    assert_eq!(env.sim.max_down("dc1"), 1);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn down_node_is_restarted_first() {
    let env = TestEnv::new(1, 3, 1).await;
    env.kill_node(2).await;
    let output = env.run_job("restart", &[]).await.code(0);
    output.assert_stdout("all 3 nodes done");
    assert_eq!(env.sim.max_down("dc1"), 1);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broken_connection_reattaches_without_rerun() {
    let env = TestEnv::new(1, 1, 1).await;
    let count = env.home.path().join("runs");
    let text = format!(
        "echo run >> {}; i=0; while [ $i -lt 300 ]; do echo line $i; i=$((i+1)); sleep 0.01; done",
        count.display()
    );
    let child = env.spawn_job("run", &["--impact", "none", "--command", &text]);
    for _ in 0..3 {
        wait_for_file(&count).await;
        tokio::time::sleep(Duration::from_millis(400)).await;
        env.sim.drop_connections(0);
    }
    let output = wait_for_exit(child).await.code(0);
    let job = output.job_id();
    assert_eq!(fs::read_to_string(&count).unwrap(), "run\n");
    let lines: String = (0..300).map(|i| format!("line {i}\n")).collect();
    assert_eq!(fs::read_to_string(env.output_path(&job, 0, "out")).unwrap(), lines);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn large_output_needs_little_memory() {
    const BYTES: u64 = 96 << 20;
    const GROWTH_KB: u64 = 32 << 10;
    let env = TestEnv::new(1, 1, 1).await;
    // Most of the memory is the program's own code, which grows with every feature.
    let mut silent = env.spawn_job("run", &["--impact", "none", "--command", "sleep 1"]);
    let base = peak_memory_kb(&mut silent).await;
    wait_for_exit(silent).await.code(0);
    let text = format!("head -c {BYTES} /dev/zero | tr '\\0' x");
    let mut child = env.spawn_job("run", &["--impact", "none", "--command", &text]);
    let peak = peak_memory_kb(&mut child).await;
    let job = wait_for_exit(child).await.code(0).job_id();
    assert_eq!(fs::metadata(env.output_path(&job, 0, "out")).unwrap().len(), BYTES);
    assert!(peak > 0 && peak < base + GROWTH_KB, "peak {peak} kB, {base} kB without output");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plugin_limit_persists_across_continue() {
    let env = TestEnv::new(1, 1, 2).await;
    let limited = [&["--plugin-limit", "actions=0", "--max-failures", "100%"][..], &RUN].concat();
    let output = env.run_job("run", &[&limited[..], &["--stop-after", "1"]].concat()).await.code(1);
    let job = output.job_id();
    output.assert_stdout("remote command limit: ").assert_stdout("--plugin-limit actions=VALUE");
    env.run_cli(&["continue", &job]).await.code(1).assert_stdout("remote command limit: ");
    let wrong = [&["--plugin-limit", "patience=1"][..], &RUN].concat();
    env.run_job("run", &wrong).await.code(2).assert_stderr("unknown plugin limit 'patience'");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_node_is_restarted_through_live_seed() {
    let env = TestEnv::new(1, 3, 1).await;
    env.kill_node(2).await;
    let dead = env.sim.nodes()[2].address.to_string();
    env.run_job("restart", &["--host", &dead]).await.code(0).assert_stdout("1 node done");
    assert!(env.sim.is_live(2));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn impact_flag_cannot_lower_restart() {
    let env = TestEnv::new(1, 3, 1).await;
    for flags in [&["--impact", "none"][..], &["--impact", "none", "--strategy", "all"]] {
        env.run_job("restart", flags).await.code(2).assert_stderr("--impact none is unsafe");
    }
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_observer_does_not_block_job() {
    let env = TestEnv::new(1, 3, 2).await;
    env.sim.break_nodetool(5, Some(NodetoolFault::Hangs)).unwrap();
    let first = env.sim.nodes()[0].address.to_string();
    let other = env.sim.nodes()[2].address.to_string();
    let output = env.run_job("restart", &["--host", &first, "--host", &other]).await.code(0);
    output.assert_stdout("all 2 nodes done");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keyspace_without_tolerance_is_reported() {
    let mut spec = SimSpec::uniform(1, 3, 1);
    spec.timings = Timings::fast();
    spec.keyspaces.push(KeyspaceSpec::network_topology("lean", &[("dc1", 2)]));
    let env = TestEnv::from_spec(spec).await;
    let output = env.run_job_on_seed("run", &["--command", "true"]).await.code(0);
    output.assert_stdout(
        "lean (RF 2 in dc1) tolerates no unavailable replica: some LOCAL_QUORUM requests",
    );
    env.shutdown().await;
}

/// Returns a node's `disablebinary`, `drain` and `enablebinary` calls, in order.
fn drain_calls(env: &TestEnv, node: usize) -> Vec<String> {
    let calls = env.sim.nodetool_arguments(node).into_iter().map(|words| words.join(" "));
    let told = |words: &String| {
        ["disablebinary", "drain", "enablebinary"].iter().any(|order| words.contains(order))
    };
    calls.filter(told).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_drain_reopens_cql_port() {
    let env = TestEnv::new(1, 3, 1).await;
    let refuses = NodetoolFault::Refuses {
        command: "drain".into(),
        code: 2,
        stderr: "error: no room\n".into(),
    };
    env.sim.break_nodetool(0, Some(refuses)).unwrap();
    let first = env.sim.nodes()[0].address.to_string();
    let output = env.run_job("restart", &["--host", &first]).await.code(1);
    let output = output.assert_stdout("nodetool drain: exit status 2: error: no room");
    assert!(!output.out.contains("unable to connect"), "{}", output.out);
    assert_eq!(drain_calls(&env, 0), ["disablebinary --force", "drain", "enablebinary"]);
    assert!(env.sim.serves_clients(0));
    assert_eq!(env.sim.max_down("dc1"), 0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_disablebinary_does_not_prevent_drain() {
    let env = TestEnv::new(1, 3, 1).await;
    let refuses = NodetoolFault::Refuses {
        command: "disablebinary".into(),
        code: 1,
        stderr: "error: not today\n".into(),
    };
    env.sim.break_nodetool(0, Some(refuses)).unwrap();
    let first = env.sim.nodes()[0].address.to_string();
    let output =
        env.run_job("restart", &["--host", &first]).await.code(0).assert_stdout("1 node done");
    output.assert_stdout(
        "cannot close client connections before the drain: nodetool disablebinary --force: exit",
    );
    assert_eq!(drain_calls(&env, 0), ["disablebinary --force", "drain"]);
    assert!(env.sim.serves_clients(0));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_stop_reports_node_as_drained() {
    let env = TestEnv::new(1, 3, 1).await;
    let first = env.sim.nodes()[0].address.to_string();
    let words = ["--host", &first, "--service", "sh -c 'exit 5' {verb}"];
    let output = env.run_job("restart", &words).await.code(1);
    output.assert_stdout(
        "Cassandra is drained on this node and serves no requests until it is restarted",
    );
    assert!(!env.sim.serves_clients(0));
    // As that says: a restart, and the drained node is back.
    env.run_job("restart", &["--host", &first]).await.code(0).assert_stdout("1 node done");
    assert!(env.sim.serves_clients(0));
    env.shutdown().await;
}
