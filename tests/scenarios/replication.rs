//! `replication set`. The command's own tests have its plans, and the ledger has a kill.
use crate::test_env::TestEnv;
use quorate_sim::{
    CqlSpec, KeyspaceSpec,
    SimRelease::{self, V4_1_9, V5_0_4},
    SimSpec,
};

const SET: &str = "replication set --whole --factor";

/// Starts a cluster where `shop` has one replica, in `dc1`.
async fn cluster(version: SimRelease, centers: usize, nodes_each: usize) -> TestEnv {
    let shop = KeyspaceSpec::network_topology("shop", &[("dc1", 1)]);
    TestEnv::from_spec(SimSpec {
        cql: Some(CqlSpec::default()),
        keyspaces: [KeyspaceSpec::stock(), vec![shop]].concat(),
        ..TestEnv::small_spec(version, centers, nodes_each)
    })
    .await
}

#[track_caller]
fn assert_factors(env: &TestEnv, keyspace: &str, factors: &[(&str, usize)]) {
    let expected = KeyspaceSpec::network_topology(keyspace, factors).replication;
    assert_eq!(env.sim.replication(keyspace), expected);
}

#[tokio::test]
async fn raises_one_step_at_a_time_and_lowers() {
    let env = cluster(V5_0_4, 1, 3).await;
    env.expect_line(&format!("{SET} shop=3 --dry-run"), 0, "a node gains up to about").await;
    env.expect_line(&format!("{SET} shop=3"), 4, "reads at ONE and LOCAL_ONE can miss rows").await;
    assert_factors(&env, "shop", &[("dc1", 1)]);
    env.assert_each_ran("cleanup", 0);

    env.sim.hold("repair");
    let job = env.spawn_cli("continue last --yes-through repair");
    env.wait_until(|sim| sim.held_calls() > 0).await;
    assert_factors(&env, "shop", &[("dc1", 2)]);
    assert!(!env.sim.missing_rows().is_empty());
    env.assert_each_ran("cleanup", 1);
    env.sim.release_all();
    job.finish().await.code(0).assert_stdout("shop has dc1=3");
    assert_eq!(env.sim.missing_rows(), [""; 0]);

    env.sim.add_to_counter("shop", "orders", 1).unwrap();
    env.expect_line(&format!("{SET} shop=2 --yes-through repair"), 0, "shop has dc1=2").await;
    env.assert_each_ran("cleanup", 2);
    env.expect_line(&format!("{SET} shop=3"), 1, "shop.orders has counters").await;
    assert_factors(&env, "shop", &[("dc1", 2)]);
    env.shutdown_after_early_opening(&[0, 1, 2]).await;
}

/// Since 4.1, Cassandra refuses a `system_auth` that lacks a data center.
#[tokio::test]
async fn default_system_auth_reaches_every_data_center() {
    let env = cluster(V4_1_9, 2, 1).await;
    let line = format!("{SET} system_auth=1 --dc dc2 --yes-through repair");
    env.expect_line(&line, 0, "system_auth has dc1=1, dc2=1").await;
    assert_factors(&env, "system_auth", &[("dc1", 1), ("dc2", 1)]);
    assert_eq!(env.sim.unrepaired("system_auth"), []);
    env.shutdown_after_early_opening(&[0, 1]).await;
}
