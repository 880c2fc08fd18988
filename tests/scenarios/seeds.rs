//! `seeds`.
use crate::kills::run_with_kills;
use crate::procedure_helpers::per_node;
use crate::test_env::TestEnv;
use quorate_sim::SimRelease::{V3_11_17, V4_1_9, V5_0_4};
use std::fs;

/// k8ssandra issue 445: a change of the seeds caused a rolling restart.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seed_change_restarts_no_node() {
    let env = TestEnv::installed(V4_1_9).await;
    env.write_seeds("@0:7000");
    let old = env.yamls();
    let change = "seeds: @0:7000 -> @0:7000,@1:7000,@2:7000";
    env.expect_line("seeds --dry-run", 0, change).await;
    assert_eq!(env.yamls(), old);
    let job = env.expect_line("seeds", 0, change).await.job_id();
    let backup = format!("{}.quorate-{job}-seeds-1", env.sim.disk(0).yaml().display());
    assert_eq!(fs::read_to_string(backup).unwrap(), old[0]);
    assert_eq!(per_node(|node| env.sim.seeds(node).len()), [3; 3]);
    assert_eq!(env.launch_counts(), [0; 3]);
    env.shutdown_unharmed().await;
}

/// cass-operator issues 911 and 402: the choice of seeds never settled, or left no live seed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn choice_settles_and_keeps_a_live_seed() {
    let env = TestEnv::one_rack(V3_11_17, 3).await;
    env.write_seeds("@2");
    env.kill_node(2).await;
    env.expect_line("seeds --seed @2", 3, "--seed @2 is DN, but a seed must be UN").await;
    env.expect_line("seeds", 0, "Cassandra 3.11.17 cannot reload seeds").await;
    env.expect_line("seeds", 0, "seeds: @2,@0 (unchanged)").await;
    assert_eq!(env.nodetool_counts("reloadseeds"), [0; 3]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_provider_on_one_node_changes_nothing() {
    let env = TestEnv::installed(V5_0_4).await;
    let mut old = env.yamls();
    old[1] = old[1].replace("SimpleSeedProvider", "K8SeedProvider");
    fs::write(env.sim.disk(1).yaml(), &old[1]).unwrap();
    env.expect_line("seeds", 1, "can only edit the list of SimpleSeedProvider").await;
    env.run_job_on_seed("seeds", &[]).await.code(3).assert_stderr("needs all nodes");
    assert_eq!(env.yamls(), old);
    env.shutdown_unharmed().await;
}

#[tokio::test]
async fn survives_kills_and_keeps_host_names() {
    let env = TestEnv::installed(V5_0_4).await;
    env.install_program("getent", &env.with_addresses("echo @1 STREAM db1"));
    env.write_seeds("db1");
    run_with_kills(&env, "seeds", &[]).await;
    assert_eq!(env.written_seeds(2), env.with_addresses("db1,@0,@2"));
    assert_eq!(env.nodetool_counts("reloadseeds"), [1; 3]);
    env.shutdown_unharmed().await;
}
