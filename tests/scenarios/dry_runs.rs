//! `--dry-run`: the checks find what would fail the job, and change nothing.
use crate::{
    backup_store::create_store,
    test_env::{TestEnv, send_signal, wait_for_exit, wait_for_file},
};
use quorate_sim::SimRelease::V4_1_9;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// Returns the paths of all files below a directory.
fn files_below(directory: &Path) -> BTreeSet<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { [path].into() }).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_names_lists_sizes_and_leaves_nothing() {
    let env = TestEnv::small(V4_1_9, 2).await;
    for (command, cause) in [
        ("repair", "keyspace shpo not found"),
        ("snapshot --tag t", "keyspace 'shpo'"),
        ("backup --upload true", "no keyspace 'shpo'"),
    ] {
        env.expect_line(&format!("{command} --table shpo --dry-run"), 2, "mean shop?").await;
        env.expect_line(&format!("{command} --keyspace-name shpo --dry-run"), 1, cause).await;
        env.expect_line(&format!("{command} --table shop --dry-run"), 0, ": shop ").await;
    }
    assert_eq!(env.snapshot_counts(), [0; 2]);
    env.run_cli(&["show", "last"]).await.code(3);
    let left = files_below(&env.sim.home(0).join(".quorate/actions"));
    assert!(!left.is_empty() && left.iter().all(|path| path.ends_with("over")), "{left:?}");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn works_beside_a_job_and_runs_nothing_undeclared() {
    let env = TestEnv::new(1, 3, 1).await;
    let [began, go, ran] = ["began", "go", "ran"].map(|name| env.home.path().join(name));
    let wait =
        format!("touch '{}'; until [ -e '{}' ]; do sleep 0.1; done", began.display(), go.display());
    let job = env.spawn_job("run", &["--command", &wait]);
    wait_for_file(&began).await;
    let beside = env.run_job("cleanup", &["--dry-run"]).await;
    fs::write(go, "").unwrap();
    beside.code(0).assert_stdout("the job cannot begin yet").assert_stdout("own checks");
    wait_for_exit(job).await.code(0);

    let words = ["--dry-run", "--impact", "none", "--", "touch", ran.to_str().unwrap()];
    env.run_job("run", &words).await.code(0).assert_stdout("the command's own steps");
    assert!(!ran.exists());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn warns_if_a_down_node_would_block_the_job() {
    let env = TestEnv::installed(V4_1_9).await;
    for command in ["restart", "flatten"] {
        env.run_job_on_seed(command, &["--dry-run"]).await.code(0).assert_stdout("can spare");
    }
    env.kill_node(2).await;
    for command in ["restart", "flatten"] {
        let output = env.run_job_on_seed(command, &["--dry-run"]).await.code(0);
        output.assert_stdout("the job would wait").assert_stdout("The checks gave ");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupt_ends_a_check_that_hangs() {
    let env = TestEnv::small(V4_1_9, 1).await;
    env.sim.hold("tablestats");
    let dry_run = env.spawn_job("flush", &["--dry-run"]);
    env.wait_until(|sim| sim.held_calls() > 0).await;
    send_signal(&dry_run, "INT");
    wait_for_exit(dry_run).await.code(1).assert_stdout("the checks were interrupted");
    let left = files_below(&env.sim.home(0).join(".quorate/actions"));
    assert!(left.iter().all(|path| path.ends_with("over")), "{left:?}");
    env.sim.release_all();
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checks_a_new_host_and_does_not_add_it() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    // After a join, the second one would be refused.
    for _ in 0..2 {
        env.expect_line("grow --new-host @3 --dry-run", 0, "@3: found no problem").await;
    }
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn previews_of_delete_and_upgrade_write_no_record() {
    let env = TestEnv::small(V4_1_9, 1).await;
    let script = env.home.path().join("install.sh");
    fs::write(&script, "#!/bin/sh\nexit 1\n").unwrap();
    let upgrade = format!("upgrade --to 4.1.10 --install-script {} --dry-run", script.display());
    env.expect_line(&upgrade, 0, "ready to upgrade").await;
    env.expect_line("delete --ignore-clients --dry-run", 0, "@0: found no problem").await;
    for record in [".quorate-upgrade", ".quorate-delete"] {
        assert!(!env.sim.home(0).join(record).exists(), "{record}");
    }
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn checks_the_store_and_never_writes_to_it() {
    let env = TestEnv::small(V4_1_9, 1).await;
    let (store, directory) = (create_store(&env), env.home.path().join("store"));
    env.expect_line(&format!("backup --store {store}-no --dry-run"), 1, "is it mounted?").await;
    env.expect_line(&format!("backup --store {store} --dry-run"), 0, "can be read")
        .await
        .assert_stdout("transfer upload: up to ");
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);

    let job = env.run_job("backup", &["--store", &store]).await.code(0).job_id();
    let files = files_below(&directory);
    let restore = format!("restore --store {store} --dry-run --tag backup-{job}");
    for (rest, code, text) in [
        ("x --table shop", 1, "the store has no backup"),
        (" --table shpo", 1, "does not contain shpo"),
        (" --table shop", 0, ": shop "),
        (" --table shop --stream", 0, ": shop "),
    ] {
        env.expect_line(&format!("{restore}{rest}"), code, text).await;
    }
    let list = files.iter().find(|path| path.ends_with(format!("backup-{job}.txt"))).unwrap();
    fs::write(list, "damage").unwrap();
    env.expect_line(&format!("{restore} --table shop"), 1, "is missing or damaged").await;
    assert_eq!(files_below(&directory), files);
    env.shutdown_unharmed().await;
}
