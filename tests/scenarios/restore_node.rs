//! `restore-node` beside clients that count, and after a change of `gc_grace_seconds`.
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::{TestEnv, wait_for_exit};
use quorate_sim::{CqlSpec, NodetoolFault, SimRelease, SimSpec};
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn old_data_never_overwrites_new_data() {
    let spec = TestEnv::installed_spec(SimRelease::V5_0_4);
    let env = TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), ..spec }).await;
    let count = |amount| env.sim.add_to_counter("shop", "orders", amount).unwrap();
    let env_file = || fs::read_to_string(env.sim.disk(1).conf().join("cassandra-env.sh")).unwrap();
    let (mut total, original) = (count(10), env_file());
    let store = env.home.path().join("store");
    fs::create_dir(&store).unwrap();
    let store = format!("file://{}", store.display());
    let job = env.run_job("backup", &["--store", &store]).await.code(0).job_id();
    total += count(1000);
    let create = "CREATE TABLE shop.queue (id int PRIMARY KEY) WITH gc_grace_seconds = 1";
    env.inspect("cql", &[create]).await.code(0);
    env.kill_node(1).await;

    let host = env.sim.nodes()[1].address;
    let flags = format!("--store {store} --tag backup-{job} --host {host} --allow-long-down");
    let forced = format!("{flags} --allow-old-backup --yes-through install");
    for (flags, why) in [
        (format!("{forced} --no-repair"), "shop.orders has counters"),
        (flags, "(1 in shop.queue)"),
    ] {
        env.run_job("restore-node", &split_args(&flags)).await.code(1).assert_stdout(why);
    }

    env.sim.hold("repair");
    let child = env.spawn_job("restore-node", &split_args(&forced));
    env.wait_until(|sim| sim.held_calls() > 0).await;
    total += count(1);
    assert_eq!(env.sim.counter(1, "shop", "orders"), 30, "its peers must treat it as down");
    let fault =
        NodetoolFault::Refuses { command: "repair".into(), code: 2, stderr: "error".into() };
    env.sim.break_nodetool(1, Some(fault)).unwrap();
    env.sim.release_all();
    let job = wait_for_exit(child).await.code(1).job_id();
    assert!(!env.sim.serves_clients(1));
    total += count(1);

    env.sim.break_nodetool(1, None).unwrap();
    env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    assert_eq!(count(1), 3, "all nodes lead writes again");
    assert_eq!(per_node(|node| env.sim.counter(node, "shop", "orders")), [total + 3; 3]);
    assert_eq!(env_file(), original);
    env.shutdown().await;
}
