//! Nodes that were down for a long time before a job.
use crate::stage::Stage;
use quorate_sim::{CqlSpec, SimSpec, Version};
use std::{
    fs::File,
    time::{Duration, SystemTime},
};

/// Three nodes, of which the last is dead.
async fn with_dead_node() -> (Stage, String) {
    let spec = SimSpec { cql: Some(CqlSpec::default()), ..Stage::installation(Version::V5_0_4) };
    let stage = Stage::with(spec).await;
    stage.kill(2).await;
    let address = stage.sim.nodes()[2].address.to_string();
    (stage, address)
}

/// Dates the dead node's commit log and log so many hours back.
fn died_hours_ago(stage: &Stage, hours: u64) {
    let disk = stage.sim.disk(2);
    let time = SystemTime::now() - Duration::from_secs(hours * 3600);
    for path in [disk.home().join("data/commitlog/CommitLog-7-1.log"), disk.log()] {
        File::create(path).unwrap().set_modified(time).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_dead_for_weeks_starts_only_with_the_flag() {
    let (stage, dead) = with_dead_node().await;
    died_hours_ago(&stage, 40 * 24);
    let reason = format!("{dead}: has been down for 40 days, longer than gc_grace_seconds");
    let start = ["--command", "service cassandra start"];
    for (command, flags) in [("restart", &[][..]), ("run", &start)] {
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
    let (stage, dead) = with_dead_node().await;
    died_hours_ago(&stage, 5);
    let said = stage.job("restart", &["--host", &dead, "--stop-after", "0"]).await.code(4);
    let job = said.says("has been down for 5 hours").says("needs a repair").job();
    died_hours_ago(&stage, 11 * 24);
    stage.call(&["continue", &job]).await.code(3).complains("has been down for 11 days");
    assert!(!stage.sim.is_live(2));
    stage.call(&["continue", &job, "--allow-long-down"]).await.code(0).says("1 node done");
    stage.end().await;
}
