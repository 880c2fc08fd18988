//! `delete`, on three nodes in one rack.
use crate::procedure_helpers::per_node;
use crate::provider_helpers::TestProvider;
use crate::test_env::{TestEnv, files_containing};
use quorate_sim::{
    NodetoolFault, SimEvent,
    SimRelease::{self, V3_11_17, V4_1_9, V5_0_4},
    SimSpec,
};
use std::process::Command;

const DELETE: &str = "delete --confirm prod";

async fn cluster(version: SimRelease) -> TestEnv {
    TestEnv::from_spec(SimSpec {
        cluster_name: "prod".into(),
        ..TestEnv::one_rack_spec(version, 3)
    })
    .await
}

/// Returns for each node whether any file of its installation has the first of its rows.
fn has_data(env: &TestEnv, rows: &[Vec<String>]) -> [bool; 3] {
    per_node(|node| !files_containing(env.sim.disk(node).home(), &rows[node][0]).is_empty())
}

/// Runs the shell line of the manual that moves the data back, and removes the start block.
fn undo(env: &TestEnv, node: usize, job: &str) {
    let page = include_str!("../../docs/how-to/delete.md");
    let line = page.lines().find(|line| line.contains("for renamed in")).unwrap();
    let (disk, mut shell) = (env.sim.disk(node), Command::new("sh"));
    shell.args(["-ec", &format!("{line}\nsed -i /^deleted_by_quorate_job/d \"$0\"")]);
    shell.arg(disk.yaml()).env("JOB", job).current_dir(disk.home().join("data"));
    assert!(shell.status().unwrap().success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn purges_only_without_clients_and_with_consent() {
    let env = cluster(V5_0_4).await;
    let rows = env.order_rows();
    env.sim.set_clients(1, 2);
    let failed = env.expect_line(&format!("{DELETE} --purge"), 1, "clients are connected: ").await;
    assert_eq!(per_node(|node| env.sim.serves_clients(node)), [true; 3]);

    // Node 2 has passed the stage `check` already.
    env.sim.set_clients(1, 0);
    env.sim.set_clients(2, 1);
    env.expect_cli("continue last --retry-failed", 1, "stop this node yourself").await;
    assert_eq!((env.sim.serves_clients(2), &env.order_rows()), (true, &rows));

    env.sim.kill(2);
    env.retry_failed(&failed).await.code(4).assert_stdout("the data is now in");
    assert_eq!(per_node(|it| env.sim.is_live(it) || env.sim.is_service_enabled(it)), [false; 3]);
    assert_eq!(has_data(&env, &rows), [true; 3]);
    let purged = env.expect_cli("continue last --yes-through purge", 0, "purged the data").await;
    assert!(!purged.out.contains("except"));
    assert_eq!(has_data(&env, &rows), [false; 3]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn deleted_node_starts_only_after_undo() {
    let env = cluster(V4_1_9).await;
    let provider = TestProvider::owning_members(&env).await;
    let state = || (env.order_rows(), env.yamls(), per_node(|node| env.sim.host_id(node)));
    let before = state();
    env.sim.set_clients(0, 1);
    let line = format!("{DELETE} --ignore-clients --delete-machines {}", provider.flags());
    let job = env.expect_line(&line, 4, "--yes-through delete-machines").await.job_id();
    env.sim.start_node(0);
    env.wait_until(|sim| sim.history().iter().any(|it| it.2 == SimEvent::StartFailed)).await;
    for node in 0..3 {
        undo(&env, node, &job);
        env.sim.start_node(node);
        env.wait_until(|sim| sim.serves_clients(node)).await;
    }
    assert_eq!(state(), before);
    env.expect_cli("continue last --yes-through delete-machines", 1, "has data again").await;
    assert_eq!(provider.nodes(), [0, 1, 2]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_cannot_list_clients_is_refused() {
    let env = cluster(V4_1_9).await;
    let (command, stderr) = ("clientstats".into(), "error: denied".into());
    env.sim.break_nodetool(1, Some(NodetoolFault::Refuses { command, code: 2, stderr })).unwrap();
    env.expect_line(DELETE, 1, "nodetool clientstats failed: error: denied").await;
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cassandra_3_finds_clients_by_their_sockets() {
    let env = TestEnv::from_spec(SimSpec {
        cluster_name: "prod".into(),
        ..TestEnv::one_rack_spec(V3_11_17, 1)
    })
    .await;
    env.sim.set_clients(0, 1);
    env.expect_line(DELETE, 1, "clients are connected: ").await;
    env.sim.set_clients(0, 0);
    env.expect_cli("continue last --retry-failed", 0, "the data is now in").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn stopped_node_is_purged_and_unreachable_one_skipped() {
    let env = cluster(V5_0_4).await;
    let rows = env.order_rows();
    env.kill_node(1).await;
    env.kill_node(2).await;
    env.sim.power_off(2).await;
    let line = format!("{DELETE} --purge --yes-through purge");
    env.expect_line(&line, 1, "the node is down and unreachable").await;
    env.expect_cli("skip last @2", 0, "takes effect").await;
    env.expect_cli("continue last", 1, "purged the data").await;
    assert_eq!(has_data(&env, &rows), [false, false, true]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn deletes_the_machine_of_an_unreachable_node() {
    let env = cluster(V5_0_4).await;
    let provider = TestProvider::owning_members(&env).await;
    env.kill_node(2).await;
    env.sim.power_off(2).await;
    provider.fail_next("delete", 1);
    let line =
        format!("{DELETE} --delete-machines --yes-through delete-machines {}", provider.flags());
    env.expect_line(&line, 1, "some of their machines may still exist").await;
    env.expect_cli("continue last --retry-failed", 0, "deleted the machine").await;
    assert_eq!(provider.nodes(), [0; 0]);
    env.shutdown().await;
}
