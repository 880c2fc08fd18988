//! Nodes that were down for a long time before a job.
use crate::test_env::TestEnv;
use quorate_sim::{CqlSpec, SimRelease, SimSpec};
use std::{
    fs::{self, File},
    time::{Duration, SystemTime},
};

async fn installed() -> TestEnv {
    let spec =
        SimSpec { cql: Some(CqlSpec::default()), ..TestEnv::installed_spec(SimRelease::V5_0_4) };
    TestEnv::from_spec(spec).await
}

/// Kills a node, and dates its commit log and its log so many days back.
pub async fn kill_days_ago(env: &TestEnv, node: usize, days: u64) {
    env.kill_node(node).await;
    let disk = env.sim.disk(node);
    let time = SystemTime::now() - Duration::from_secs(days * 86_400);
    for path in [disk.home().join("data/commitlog/CommitLog-7-1.log"), disk.log()] {
        File::create(path).unwrap().set_modified(time).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_dead_for_weeks_starts_only_with_the_flag() {
    let env = installed().await;
    let dead = env.sim.nodes()[2].address.to_string();
    kill_days_ago(&env, 2, 40).await;
    let reason = format!("{dead}: has been down for 40 days, longer than gc_grace_seconds");
    let start = ["--command", "service cassandra start"];
    let lowered = ["--impact", "load"];
    for (command, flags) in [("restart", &[][..]), ("restart", &lowered), ("run", &start)] {
        let output = env.run_job(command, flags).await.code(3).assert_stderr(&reason);
        output.assert_stderr("(10 days, shop.customers)").assert_stderr("--allow-long-down");
    }
    assert!(!env.sim.is_live(2));
    let output = env.run_job("restart", &["--host", &dead, "--allow-long-down"]).await;
    output.code(0).assert_stdout("deleted rows may come back").assert_stdout("1 node done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_refuses_node_that_became_too_old() {
    let env = installed().await;
    let job = env.run_job("restart", &["--stop-after", "1"]).await.code(4).job_id();
    let is_waiting =
        |node: &usize| !env.sim.nodetool_arguments(*node).concat().contains(&"drain".to_owned());
    let node = (0..3).find(is_waiting).unwrap();
    kill_days_ago(&env, node, 11).await;
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("has been down for 11 days");
    assert!(!env.sim.is_live(node));
    env.run_cli(&["continue", &job, "--allow-long-down"])
        .await
        .code(0)
        .assert_stdout("3 nodes done");
    env.shutdown().await;
}

/// Only the saved directory leads to the old commit log; the one in the usual place is new.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_conf_dir_applies_to_commands_without_that_flag() {
    let env = installed().await;
    let conf = env.home.path().to_str().unwrap();
    fs::write(format!("{conf}/cassandra.yaml"), format!("commitlog_directory: {conf}\n")).unwrap();
    let time = SystemTime::now() - Duration::from_secs(40 * 86_400);
    File::create(format!("{conf}/CommitLog-7-1.log")).unwrap().set_modified(time).unwrap();
    let login = env.job_args("prod", &[]);
    let add = ["cluster", "add"].into_iter().chain(login.iter().map(String::as_str));
    env.run_cli(&add.collect::<Vec<_>>()).await.code(0);
    let run = ["run", "-c", "prod", "--command", "true", "--stop-after", "1"];
    env.run_cli(&run).await.code(4);
    env.run_cli(&["cluster", "set", "prod", "--conf-dir", conf]).await.code(0);
    kill_days_ago(&env, 2, 0).await;

    let reason = "has been down for 40 days";
    for words in [&["restart", "-c", "prod"][..], &run, &["continue", "last"]] {
        env.run_cli(words).await.code(3).assert_stderr(reason);
    }
    env.run_cli(&["doctor", "-c", "prod"]).await.assert_stdout(reason);
    assert!(!env.sim.is_live(2));
    env.shutdown().await;
}
