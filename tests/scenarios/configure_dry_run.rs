//! `configure --dry-run`: the diff, and that nothing is changed.
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::{TestEnv, wait_for_exit};
use quorate_sim::{NodeDisk, SimRelease};
use std::fs;

fn conf_file_counts(env: &TestEnv) -> [usize; 3] {
    per_node(|node| fs::read_dir(env.sim.disk(node).conf()).unwrap().count())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dry_run_prints_equal_masked_diffs_and_changes_nothing() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let before = (env.yamls(), conf_file_counts(&env));
    let change = "--dry-run --set concurrent_writes=64 --unset client_encryption_options";
    let change = format!("{change} --jvm=-Xmx8G");
    let job = env.run_job("configure", &split_args(&change)).await.code(0).job_id();
    let diffs = per_node(|node| fs::read_to_string(env.output_path(&job, node, "out")).unwrap());
    for part in [
        "--- a/cassandra.yaml\n+++ b/cassandra.yaml\n@@ ",
        "\n-concurrent_writes: 32\n+concurrent_writes: 64\n",
        "\n-    keystore_password: ***\n",
        "\n+++ b/jvm-server.options\n@@ -3,1 +3,1 @@\n--Xmx4G\n+-Xmx8G\n",
    ] {
        assert!(diffs[0].contains(part), "{part} in {}", diffs[0]);
    }
    assert!(!diffs[0].contains(NodeDisk::KEYSTORE_PASSWORD));
    assert_eq!([&diffs[1], &diffs[2]], [&diffs[0]; 2]);

    let same = split_args("--dry-run --set concurrent_writes=32 --gate no-slowdown");
    let output = env.run_job_on_seed("configure", &same).await.code(0);
    let job = output.assert_stdout("such as no-slowdown do not run").job_id();
    assert_eq!(fs::read_to_string(env.output_path(&job, 0, "out")).unwrap(), "no change\n");
    let typo = split_args("--dry-run --set concurent_reads=64");
    env.run_job_on_seed("configure", &typo)
        .await
        .code(1)
        .assert_stdout("did you mean concurrent_reads?");

    assert_eq!((env.yamls(), conf_file_counts(&env)), before);
    assert_eq!((env.launch_counts(), env.nodetool_counts("drain")), ([0; 3], [0; 3]));
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dry_run_needs_no_cluster_lock() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    env.sim.hold("drain");
    let restart = env.spawn_on_seed("restart", &[]);
    env.wait_until(|sim| sim.held_calls() > 0).await;
    let change = split_args("--set concurrent_writes=64 --dry-run");
    env.run_job_on_seed("configure", &change[..2]).await.code(3);
    env.run_job_on_seed("configure", &change).await.code(0);
    env.sim.release_all();
    wait_for_exit(restart).await.code(0);
    env.shutdown_unharmed().await;
}
