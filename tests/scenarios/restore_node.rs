//! `restore-node` beside clients that count, and after a change of `gc_grace_seconds`.
use crate::backup_store::create_store;
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::{TestEnv, files_containing, wait_for_exit};
use quorate_sim::{CqlSpec, NodetoolFault, SimRelease, SimSpec};
use std::time::Duration;

/// Backs up a counter of 30. Returns the cluster and the flags that restore node 1.
async fn backed_up() -> (TestEnv, String) {
    let spec = TestEnv::installed_spec(SimRelease::V5_0_4);
    let env = TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), ..spec }).await;
    assert_eq!(env.sim.add_to_counter("shop", "orders", 10).unwrap(), 30);
    let store = create_store(&env);
    let job = env.run_job("backup", &["--store", &store]).await.code(0).job_id();
    let source = format!("--store {store} --tag backup-{job} --host {}", env.sim.address(1));
    (env, format!("{source} --allow-long-down --max-wait 0s --yes-through install"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn old_data_never_overwrites_new_data() {
    let (env, flags) = backed_up().await;
    let count = |amount| env.sim.add_to_counter("shop", "orders", amount).unwrap();
    let env_file = || env.conf_text(1, "cassandra-env.sh");
    let (mut total, original) = (30 + count(1000), env_file());
    let row = env.order_rows()[1][0].clone();
    env.kill_node(1).await;

    env.sim.hold("repair");
    let child = env.spawn_job("restore-node", &split_args(&flags));
    env.wait_until(|sim| sim.held_calls() > 0).await;
    total += count(1);
    assert_eq!(env.sim.counter(0, "shop", "orders"), total, "on a healthy replica");
    let before_repair = env.sim.counter(1, "shop", "orders");
    let fault =
        NodetoolFault::Refuses { command: "repair".into(), code: 2, stderr: "error".into() };
    env.sim.break_nodetool(1, Some(fault)).unwrap();
    env.sim.release_all();
    let job = wait_for_exit(child).await.code(1).job_id();
    let served_unrepaired = env.sim.serves_clients(1);
    total += count(1);

    env.sim.break_nodetool(1, None).unwrap();
    env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    assert_eq!(count(1), 3, "all nodes lead writes again");
    assert_eq!(per_node(|node| env.sim.counter(node, "shop", "orders")), [total + 3; 3]);
    assert_eq!(before_repair, 30, "its peers must treat it as down");
    assert!(!served_unrepaired);
    assert_eq!(env_file(), original);
    assert_refused_past_gc_grace_or_unrepaired(&env, &flags).await;

    for object in files_containing(&env.home.path().join("store"), &row) {
        std::fs::remove_file(object).unwrap();
    }
    let flags = format!("{flags} --allow-old-backup");
    let damaged = env.run_job("restore-node", &split_args(&flags)).await.code(1);
    let job = damaged.assert_stdout("damaged SSTables in shop.orders").job_id();
    env.run_cli(&["set", &job, "accept-incomplete=true"]).await.code(0);
    let retry = env.run_cli(&["continue", &job, "--retry-failed"]).await;
    retry.code(0).assert_stdout("the backup was incomplete");
    assert!(env.sim.serves_clients(1));
    env.shutdown().await;
}

async fn assert_refused_past_gc_grace_or_unrepaired(env: &TestEnv, flags: &str) {
    let create = "CREATE TABLE shop.queue (id int PRIMARY KEY) WITH gc_grace_seconds = 1";
    env.inspect("cql", &[create]).await.code(0);
    env.kill_node(1).await;
    // The backup must be older than that, in whole seconds.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let unrepaired = format!("{flags} --allow-old-backup --no-repair");
    for (flags, why) in
        [(flags.to_owned(), "(1 in shop.queue)"), (unrepaired, "shop.orders has counters")]
    {
        let refused = env.run_job("restore-node", &split_args(&flags)).await;
        assert!(!env.sim.is_live(1), "the node runs with the old data:\n{}", refused.out);
        refused.code(1).assert_stdout(why);
    }
}

/// The backup has no trace of the counter table, and the nodes have no CQL.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn old_data_never_needs_cql_to_find_counters() {
    let env = TestEnv::installed(SimRelease::V5_0_4).await;
    let store = format!("--store {}", create_store(&env));
    let job = env.run_job("backup", &split_args(&store)).await.code(0).job_id();
    let restore = format!(
        "restore-node {store} --tag backup-{job} --host @1 --allow-long-down --allow-old-backup \
         --yes-through install"
    );
    env.kill_node(1).await;
    env.expect_line(&format!("{restore} --no-repair"), 0, "not repaired").await;
    assert!(env.sim.serves_clients(1));

    env.kill_node(1).await;
    env.kill_node(2).await;
    env.expect_line(&restore, 0, "started from the backup").await;
    assert!(env.sim.serves_clients(1));

    env.sim.add_to_counter("shop", "orders", 1).unwrap();
    env.kill_node(1).await;
    env.expect_line(&format!("{restore} --no-repair"), 0, "because shop has counters").await;
    assert!(!env.sim.serves_clients(1));
    env.shutdown().await;
}
