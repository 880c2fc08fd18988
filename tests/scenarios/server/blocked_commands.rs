//! A cancelled job whose command is blocked between two steps, with and without the server.
use super::ServerEnv;
use crate::test_env::{CliOutput, RunningCli, TestEnv, wait_for_file};
use quorate_sim::CqlSpec;
use std::fs;

/// Lets node 1 die and stay unhealthy while node 0 is being restarted, cancels the job, and then
/// finishes node 0. `run` runs a command line of quorate.
async fn cancel_and_finish(
    env: &TestEnv,
    mut client: RunningCli,
    run: impl AsyncFn(String) -> CliOutput,
) {
    let (path, dead) = (|name| env.home.path().join(name), env.sim.nodes()[1].address.to_string());
    wait_for_file(&path("there")).await;
    env.sim.misreport(2, 1, Some(false));
    env.sim.kill(1);
    client.wait_for_line_with_all(&[&dead, "counts as unavailable"]).await;
    fs::write(path("go"), "").unwrap();
    client.wait_for_line_with_all(&[&dead, "waiting until healthy"]).await;
    let job = client.job_id();
    run(format!("cancel {job}")).await.code(0);
    run(format!("skip {job} {dead}")).await.code(0);
    client.finish().await.code(1).assert_stdout(&format!("back, then `quorate continue {job}`"));
    assert!(env.sim.serves_clients(0));

    env.sim.misreport(2, 1, None);
    for retry in ["--retry-failed", &format!("--retry {dead}")] {
        run(format!("continue {job} {retry}")).await.code(3).assert_stderr("--reopen");
    }
    let output = run(format!("continue {job}")).await.code(1);
    let output = output.assert_stdout("1 done, 1 failed, 1 not begun");
    assert!(!output.out.contains("work begun"), "{}", output.out);
    run("jobs --state cancelled".into()).await.code(0).assert_stdout(&job);
    run(format!("continue {job}")).await.code(3).assert_stderr("--reopen");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_job_finishes_its_blocked_command() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    let nodetool = env.waiting_nodetool("disablebinary");
    let words = ["--plain", "--nodetool", &nodetool];
    let client = RunningCli::new(env.spawn_job("restart", &words));
    let run = async |line: String| env.run_cli(&line.split(' ').collect::<Vec<_>>()).await;
    cancel_and_finish(&env, client, run).await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_task_finishes_its_blocked_command() {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    let nodetool = env.waiting_nodetool("disablebinary");
    let server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let line = format!("cluster set prod --nodetool {nodetool}");
    server.run(&line).await.code(0);
    let client = server.spawn("restart -c prod");
    cancel_and_finish(&server.env, client, async |line| server.run(&line).await).await;
    server.shutdown().await;
}
