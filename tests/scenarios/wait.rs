//! `wait`, locally and on a server.
use crate::{
    server::ServerEnv,
    test_env::{RunningCli, TestEnv},
};
use quorate_sim::{CqlSpec, SimRelease, SimSpec};
use std::fs;

const QUESTION: &str = "Is /srv ready; may we go on?";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waits_and_asks_despite_protection_and_maintenance() {
    let spec = TestEnv::installed_spec(SimRelease::V5_0_4);
    let env = TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), ..spec }).await;
    let words = env.job_args("shop", &["--protect"]);
    let words = ["cluster", "add"].into_iter().chain(words.iter().map(String::as_str));
    env.run_cli(&Vec::from_iter(words)).await.code(0);
    env.expect_cli("node-stop -c shop --confirm shop --node @2", 0, "in maintenance").await;
    env.run_cli(&["wait", "-c", "shop"]).await.code(2).assert_stderr("add --for TIME");

    let line = ["wait", "-c", "shop", "--for", "1ms", "--ask", QUESTION];
    let asked = env.run_cli(&line).await.code(4).assert_stdout(QUESTION);
    let job = asked.job_id();
    asked.assert_stdout(&format!("`quorate continue {job}`"));
    env.run_cli(&["continue", &job]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_check_runs_in_the_wait_and_holds_its_end() {
    let env = TestEnv::new(1, 3, 1).await;
    let sick = env.home.path().join("sick");
    let check = format!("mine=run --command '! test -e {}'", sick.display());
    let words = env.job_args("shop", &["--health-check", &check]);
    let words = ["cluster", "add"].into_iter().chain(words.iter().map(String::as_str));
    env.run_cli(&Vec::from_iter(words)).await.code(0);

    let mut job = env.spawn_cli("wait -c shop --for 12h --plain");
    job.wait_for_line("soaking until").await;
    fs::write(&sick, "").unwrap();
    job.wait_for_line("the health check mine fails").await;
    let id = job.job_id();
    env.run_cli(&["set", &id, "--soak", "0s"]).await.code(0);
    // The time is over, so this line is the hold of the last stage.
    job.wait_for_line("the health check mine fails").await;
    fs::remove_file(&sick).unwrap();
    job.finish().await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operator_waits_and_asks_without_holding_the_queue() {
    let server = ServerEnv::start(3).await;
    let secret = server.run("token create ann --role operator").await.code(0).out;
    let operator = |line: &str| {
        RunningCli::new(server.command(line).env("QUORATE_TOKEN", &secret).spawn().unwrap())
    };
    let disruptive = "run -c prod --command true";

    let mut waiting = operator(&format!("wait -c prod --for 12h --ask '{QUESTION}' --plain"));
    waiting.wait_for_line("soaking until").await;
    let job = waiting.job_id();
    server.run(disruptive).await.code(0);
    operator(&format!("set {job} --soak 1ms")).finish().await.code(0);
    waiting.finish().await.code(4).assert_stdout(QUESTION);
    server.run(disruptive).await.code(0);
    operator(&format!("continue {job}")).finish().await.code(0);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_reports_a_check_that_keeps_a_soak_from_ending() {
    let server = ServerEnv::start(1).await;
    let sick = server.path("sick");
    let check = format!("mine=run --command '! test -e {}'", sick.display());
    server.run(&format!("cluster set prod --no-check --health-check \"{check}\"")).await.code(0);
    let mut waiting = server.spawn("wait -c prod --for 12h --plain");
    waiting.wait_for_line("soaking until").await;
    fs::write(&sick, "").unwrap();
    server.wait_for_log("is held: its soak does not end until the health check mine passes").await;
    fs::remove_file(&sick).unwrap();
    server.wait_for_log("is no longer held").await;
    server.shutdown().await;
}
