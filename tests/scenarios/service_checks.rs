//! Checks of the service command before a node is drained, and of the process after its start.
use crate::test_env::{TestEnv, write_script};

fn assert_nothing_drained(env: &TestEnv) {
    for node in 0..env.sim.nodes().len() {
        let calls = env.sim.nodetool_arguments(node);
        assert!(!calls.iter().flatten().any(|word| word == "drain"), "node {node} was drained");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_service_is_refused_before_any_drain() {
    let env = TestEnv::new(1, 3, 1).await;
    for (service, reason) in [
        ("no-such-program {verb} cassandra", "no-such-program isn't in the PATH"),
        ("sudo service casandra {verb}", "systemd has no unit casandra"),
    ] {
        let flags = ["--service", service];
        env.run_job("restart", &flags)
            .await
            .code(3)
            .assert_stderr(reason)
            .assert_stderr("--service");
        env.inspect("doctor", &flags).await.code(1).assert_stdout(reason);
    }
    assert_nothing_drained(&env);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forgotten_sudo_is_refused_and_continue_adds_it() {
    let env = TestEnv::new(1, 3, 1).await;
    env.sim.require_sudo(1);
    let reason = "may not stop and start the unit cassandra";
    env.inspect("doctor", &[]).await.code(1).assert_stdout(reason).assert_stdout("--sudo");
    env.run_job("restart", &[]).await.code(3).assert_stderr(reason).assert_stderr("add --sudo");
    assert_nothing_drained(&env);

    // The job goes on without sudo in its service command, so only `--sudo` lets it finish.
    let sudo = ["--service", "sudo service cassandra {verb}", "--stop-after", "1"];
    let job = env.run_job("restart", &sudo).await.code(4).job_id();
    env.sim.require_sudo(0);
    env.sim.require_sudo(2);
    let plain = ["continue", &job, "--service", "service cassandra {verb}"];
    env.run_cli(&plain).await.code(3).assert_stderr(reason);
    env.run_cli(&[&plain[..], &["--sudo", "--stop-after", "1"]].concat()).await.code(4);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("3 nodes done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_corrects_a_wrapper_that_failed() {
    let env = TestEnv::new(1, 3, 1).await;
    let wrapper =
        write_script(&env.home.path().join("ctl"), "echo 'Permission denied' >&2; exit 1");
    let flags = ["--service", &format!("{wrapper} {{verb}}")];
    let output = env.run_job("restart", &flags).await.code(1);
    let job = output
        .assert_stdout("try --sudo")
        .assert_stdout("--retry-failed` with the right --sudo or --service")
        .job_id();

    let retry = ["continue", &job, "--retry-failed", "--stop-after", "1", "--service"];
    env.run_cli(&[&retry[..], &["svc"]].concat())
        .await
        .code(2)
        .assert_stderr("must contain {verb}");
    env.run_cli(&[&retry[..], &["svc {verb}"]].concat())
        .await
        .code(3)
        .assert_stderr("svc isn't in");
    env.run_cli(&[&retry[..], &["systemctl {verb} cassandra"]].concat()).await.code(4);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("3 nodes done");
    env.shutdown().await;
}

/// The first node's restart removes the wrapper that the preflight had found.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn service_is_checked_again_before_each_drain() {
    let env = TestEnv::new(1, 3, 1).await;
    let text = "[ $1 = stop ] || rm \"$0\"; exec service cassandra $1";
    let wrapper = write_script(&env.home.path().join("ctl"), text);
    let output = env.run_job("restart", &["--service", &format!("{wrapper} {{verb}}")]).await;
    output.code(1).assert_stdout("Cassandra was not stopped").assert_stdout("1 done, 1 failed");
    assert!((0..3).all(|node| env.sim.serves_clients(node)));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_names_setting_that_ends_cassandra() {
    let env = TestEnv::installed(quorate_sim::SimRelease::V5_0_4).await;
    let (yaml, host) = (env.sim.disk(1).yaml(), env.sim.nodes()[1].address.to_string());
    let good = std::fs::read_to_string(&yaml).unwrap();
    std::fs::write(&yaml, format!("{good}\nconcurent_writes: 64\n")).unwrap();
    let failed =
        env.run_job("restart", &["--plain", "--round-pause", "1s", "--host", &host]).await.code(1);
    failed.assert_stdout("Cassandra has exited").assert_stdout("[concurent_writes]");
    env.run_cli(&["show", "last"]).await.assert_stdout("[concurent_writes]");
    std::fs::write(&yaml, good).unwrap();
    env.run_job("restart", &["--host", &host]).await.code(0);
    env.shutdown().await;
}
