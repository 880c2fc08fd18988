//! `assassinate`.
use crate::kills::run_with_kills;
use crate::test_env::TestEnv;
use quorate_sim::{
    SimRelease::{V4_1_9, V5_0_4},
    SimSpec,
};
use std::time::Duration;

const ASSASSINATE: &str = "assassinate --node @3 --yes-through assassinate";

async fn cluster_with_spare() -> TestEnv {
    TestEnv::from_spec(SimSpec { spares: 1, ..TestEnv::installed_spec(V5_0_4) }).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaves_unknown_and_recent_endpoints_alone() {
    let env = cluster_with_spare().await;
    env.expect_line(ASSASSINATE, 0, "@3 is not in this node's gossip").await;
    env.sim.add_ghost(3, Duration::from_hours(71));
    env.expect_line(ASSASSINATE, 1, "assassinate is allowed from 20").await;
    assert_eq!(env.nodetool_counts("assassinate"), [0; 3]);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test]
async fn retries_from_other_nodes_despite_kills() {
    let env = cluster_with_spare().await;
    env.sim.add_ghost(3, Duration::from_hours(73));
    env.sim.survive_assassinations(3, 2);
    let flags = ["--node", &env.sim.address(3), "--yes-through", "assassinate"];
    run_with_kills(&env, "assassinate", &flags).await;
    let calls = env.nodetool_counts("assassinate");
    assert!(calls.iter().sum::<usize>() == 3 && !calls.contains(&3), "{calls:?}");
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_member_needs_consent_and_a_repair() {
    let env = TestEnv::one_rack(V4_1_9, 4).await;
    let consent = format!("--accept-data-loss {}", env.sim.host_id(3));
    let forced = format!("{ASSASSINATE} {consent}");
    env.expect_line(&forced, 3, "@3 is up").await;
    env.kill_node(3).await;
    env.expect_line(ASSASSINATE, 3, &format!("--confirm-host-id {}", env.sim.host_id(3))).await;
    env.sim.survive_assassinations(3, 1);
    env.expect_line(&forced, 0, "assassinated @3; now run `quorate repair --seed-host ").await;
    assert!(env.conf_text(3, "cassandra.yaml").contains("deleted_by_quorate_job"));
    assert_eq!(env.nodetool_counts("cleanup"), [1; 3]);
    assert!(!env.sim.missing_rows().is_empty());
    env.run_job("repair", &["--keyspace-name", "shop", "--whole"]).await.code(0);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test]
async fn member_is_assassinated_once_despite_kills() {
    let env = TestEnv::one_rack(V5_0_4, 4).await;
    env.kill_node(3).await;
    let id = env.sim.host_id(3);
    let flags = [&id, "--node", &id, "--yes-through", "assassinate"];
    run_with_kills(&env, "assassinate --accept-data-loss", &flags).await;
    assert_eq!(env.nodetool_counts("assassinate").iter().sum::<usize>(), 1);
    assert_eq!(env.sim.ring(), [0, 1, 2]);
    env.shutdown().await;
}
