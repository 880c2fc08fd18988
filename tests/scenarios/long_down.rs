//! Nodes that were down for a long time before a job.
use crate::stage::Stage;
use quorate_sim::{CqlSpec, SimSpec, Version};
use std::{
    fs::File,
    time::{Duration, SystemTime},
};

async fn installed() -> Stage {
    let spec = SimSpec { cql: Some(CqlSpec::default()), ..Stage::installation(Version::V5_0_4) };
    Stage::with(spec).await
}

/// Kills a node, and dates its commit log and its log so many days back.
async fn kill_days_ago(stage: &Stage, node: usize, days: u64) {
    stage.kill(node).await;
    let disk = stage.sim.disk(node);
    let time = SystemTime::now() - Duration::from_secs(days * 86_400);
    for path in [disk.home().join("data/commitlog/CommitLog-7-1.log"), disk.log()] {
        File::create(path).unwrap().set_modified(time).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_dead_for_weeks_starts_only_with_the_flag() {
    let stage = installed().await;
    let dead = stage.sim.nodes()[2].address.to_string();
    kill_days_ago(&stage, 2, 40).await;
    let reason = format!("{dead}: has been down for 40 days, longer than gc_grace_seconds");
    let start = ["--command", "service cassandra start"];
    let lowered = ["--impact", "load"];
    for (command, flags) in [("restart", &[][..]), ("restart", &lowered), ("run", &start)] {
        let said = stage.job(command, flags).await.code(3).complains(&reason);
        said.complains("(10 days, shop.items)").complains("--allow-long-down");
    }
    assert!(!stage.sim.is_live(2));
    let said = stage.job("restart", &["--host", &dead, "--allow-long-down"]).await;
    said.code(0).says("deleted rows may come back").says("1 node done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_refuses_node_that_became_too_old() {
    let stage = installed().await;
    let job = stage.job("restart", &["--stop-after", "1"]).await.code(4).job();
    let is_waiting =
        |node: &usize| !stage.sim.nodetool_arguments(*node).concat().contains(&"drain".to_owned());
    let node = (0..3).find(is_waiting).unwrap();
    kill_days_ago(&stage, node, 11).await;
    stage.call(&["continue", &job]).await.code(3).complains("has been down for 11 days");
    assert!(!stage.sim.is_live(node));
    stage.call(&["continue", &job, "--allow-long-down"]).await.code(0).says("3 nodes done");
    stage.end().await;
}
