//! Jobs that start nodes at certain times only.
use crate::test_env::{RunningCli, TestEnv};

const FAR: &str = "2090-01-07 22:00-06:00 Europe/Berlin";
const OPENS: &str = "the next window opens Sat 2090-01-07 22:00 CET";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_waits_for_window_until_it_is_changed() {
    let env = TestEnv::new(1, 3, 1).await;
    let words = ["--plain", "--impact", "none", "--command", "true", "--between", FAR];
    let mut lines = RunningCli::new(env.spawn_job("run", &words));
    lines.wait_for_line(OPENS).await;
    let (job, node) = (lines.job_id(), env.sim.nodes()[2].address.to_string());
    env.run_cli(&["stop", &job]).await.code(0);
    lines.finish().await;

    let again = env.command(&["continue", &job, "--output", "json"]).spawn().unwrap();
    let mut lines = RunningCli::new(again);
    lines.wait_for_line("taken-up").await;
    let output = env.run_cli(&["explain", &job, &node, "--output", "json"]).await.code(0);
    output
        .assert_stdout(OPENS)
        .assert_stdout(r#""kind":"window","opens":"2090-01-07T21:00:00.000Z""#);
    let past = env.run_cli(&["set", &job, "--between", "2020-01-01 UTC"]).await;
    past.code(2).assert_stderr("the job would never run");
    env.run_cli(&["set", &job, "--not-between", "2020-01-01..2089-12-31 UTC"]).await.code(0);
    lines.wait_for_line("the next window opens Sun 2090-01-01 00:00 UTC").await;
    env.run_cli(&["set", &job, "--any-time"]).await.code(0);
    lines.finish().await.code(0).assert_stdout("set --any-time");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plan_shows_start_and_closed_window_is_refused() {
    let env = TestEnv::new(1, 3, 1).await;
    let words = env.job_args("run", &["--command", "true", "--between", FAR]);
    let plan: Vec<&str> = ["plan"].into_iter().chain(words.iter().map(String::as_str)).collect();
    let output = env.run_cli(&plan).await.code(0);
    output.assert_stdout("begins   Sat 2090-01-07 22:00 CET").assert_stdout("no earlier job");

    let run = async |not| env.run_job("run", &["--command", "true", "--not-between", not]).await;
    run("Mon-Sun UTC").await.code(2).assert_stderr("the job would never run");
    run("Mon-Fri 08:00-18:00").await.code(2).assert_stderr("is not a time zone");
    run("2020-12-24 UTC").await.code(0).assert_stderr("is in the past");
    env.run_cli(&plan).await.code(0).assert_stdout("the job ends about Sat 2090-01-07 22:0");
    env.shutdown().await;
}
