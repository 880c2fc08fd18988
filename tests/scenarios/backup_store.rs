//! `backup --store` and `backups`, with a real rclone and a directory as the store.
use crate::test_env::{CliOutput, TestEnv, files_containing};
use quorate_sim::SimRelease;
use serde_json::Value;
use std::fs;

pub async fn with_store() -> (TestEnv, String) {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let store = create_store(&env);
    (env, store)
}

/// Creates an empty store, and returns its URL.
pub fn create_store(env: &TestEnv) -> String {
    let store = env.home.path().join("store");
    fs::create_dir(&store).unwrap();
    format!("file://{}", store.display())
}

async fn backups(env: &TestEnv, store: &str, words: &[&str]) -> CliOutput {
    env.run_job("backups", &[words, &["--store", store]].concat()).await
}

/// Returns the state of each backup. Standard output must be nothing but the JSON.
async fn states(env: &TestEnv, store: &str) -> Vec<String> {
    let output = backups(env, store, &["list", "--output", "json"]).await.code(0);
    let listed: Value = serde_json::from_str(&output.out).unwrap();
    let state = |backup: &Value| backup["state"].as_str().unwrap().to_owned();
    listed["backups"].as_array().unwrap().iter().map(state).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn backup_is_complete_only_with_every_node() {
    // Each node is a data center with a store of its own.
    let env = TestEnv::from_spec(TestEnv::small_spec(SimRelease::V4_1_9, 2, 1)).await;
    let store = format!("dc1={0}/eu,dc2={0}/us", create_store(&env));
    for region in ["store/eu", "store/us"] {
        fs::create_dir(env.home.path().join(region)).unwrap();
    }
    let (outage, home) = (env.home.path().join("outage"), env.sim.home(1));
    let gate = format!(
        r#"case "$HOME $*" in '{} '*--size-only*) [ ! -f '{}' ] || exit 7 ;; esac
        PATH=${{PATH#*/bin:}} exec rclone "$@""#,
        home.display(),
        outage.display()
    );
    env.install_program("rclone", &gate);
    fs::write(&outage, "").unwrap();
    let job = env.run_job("backup", &["--store", &store, "--via", "nodetool"]).await;
    let job = job.code(1).assert_stdout("its snapshot is kept").job_id();
    env.run_job_on_seed("backup", &["--store", &store])
        .await
        .code(0)
        .assert_stdout("partial result: the backup covers only 1 of 2 nodes");
    assert_eq!(states(&env, &store).await, ["incomplete", "partial"]);
    let listed = backups(&env, &store, &["list"]).await.code(0).assert_stdout("m   1/2    -  ");
    listed.assert_stderr(&format!("`quorate continue {job} ")).assert_stderr("the missing nodes");
    backups(&env, &store, &["purge", "--keep-last", "1"]).await.code(0).assert_stdout("removed 0");
    env.install_program("date", r#"exec /bin/date -d '3 days ago' "$@""#);
    let skewed = backups(&env, &store, &["purge", "--keep-last", "1"]).await;
    skewed.code(3).assert_stderr("ahead of the nodes' clocks");
    for node in 0..2 {
        fs::remove_file(env.sim.home(node).with_file_name("bin").join("date")).unwrap();
    }

    fs::remove_file(outage).unwrap();
    let retry = env.run_cli(&["continue", &job, "--retry-failed"]).await;
    retry.code(0).assert_stdout("the backup is complete");
    assert_eq!(env.snapshot_counts(), [0; 2]);
    let tag = format!("backup-{job}");
    let verified = backups(&env, &store, &["verify", "--tag", &tag]).await.code(0);
    assert_eq!(verified.out.lines().filter(|line| line.contains(": ok: ")).count(), 2);
    assert!(!verified.err.contains("partial"), "{}", verified.err);
    verified.assert_stderr(&format!("found no damage in {tag} ("));

    let misspelled = backups(&env, &store, &["verify", "--tag", "nightly"]).await.code(1);
    misspelled.assert_stderr("the newest are backup-").assert_stderr("an argument is wrong");

    let row = &env.order_rows()[1][0];
    for object in files_containing(&env.home.path().join("store/us"), row) {
        fs::write(&object, fs::read(&object).unwrap().to_ascii_uppercase()).unwrap();
    }
    let verified = backups(&env, &store, &["verify", "--tag", &tag]).await;
    verified.code(1).assert_stdout("damaged: shop/orders-").assert_stdout("DAMAGED: backup-");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn retry_follows_a_corrected_saved_store() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    let (store, access) = (create_store(&env), env.access_flags());
    let wrong = "file:///dev/null/store";
    env.expect_cli(&format!("cluster add lab --seed-host @0 {access} --store {wrong}"), 0, "")
        .await;
    let typed = env.expect_cli(&format!("backup -c lab --store {wrong}"), 1, "").await.job_id();
    env.expect_cli("backup -c lab", 1, "").await;
    env.expect_cli(&format!("cluster set lab --store {store}"), 0, "").await;
    env.expect_cli(&format!("continue {typed} --retry-failed"), 1, "").await;
    env.expect_cli("continue last --retry-failed --stop-after 1", 4, "uses the cluster's new")
        .await;
    // The backup has begun in that store, and has to end there.
    env.expect_cli(&format!("cluster set lab --store {wrong}"), 0, "").await;
    env.expect_cli("continue last", 0, "the job keeps the store").await;
    assert_eq!(states(&env, &store).await, ["complete"]);

    // A saved key reaches the node, and nothing else.
    let key = "9f3c1b7e5a2d4068c7e1f09b3a5d2c84";
    crate::cql_logins::write_private_file(&env.home, "key", &format!("\u{feff}{key} \r\n"));
    let source = format!("--encrypt-key-from file:{}/key", env.home.path().display());
    env.expect_cli(&format!("cluster set lab --store {store} {source}"), 0, "").await;
    env.expect_cli("backup -c lab", 1, "backups that are not encrypted").await;
    env.expect_cli("backup -c lab --upload true", 2, "--without encrypt-key-from").await;
    assert_eq!(files_containing(env.home.path(), key).len(), 1);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn store_is_usable_with_one_or_all_nodes_dead() {
    let (env, store) = with_store().await;
    let job = env.run_job("backup", &["--store", &store]).await.code(0).job_id();
    let tag = format!("backup-{job}");
    backups(&env, &store, &["verify", "--tag", &tag, "--stop-after", "1"]).await.code(4);
    env.expect_cli("skip last @2", 0, "").await;
    let rest = env.run_cli(&["continue", "last"]).await.code(0);
    let text = rest.out + &rest.err;
    assert!(text.contains("covers 66 % of the backup") && !text.contains("no damage"), "{text}");

    env.kill_node(1).await;
    let verified = backups(&env, &store, &["verify", "--ignore-down-nodes"]).await.code(0);
    assert_eq!(verified.out.lines().filter(|line| line.contains(": ok: ")).count(), 3);
    let partial = env.run_job("backup", &["--store", &store, "--ignore-down-nodes"]).await;
    partial.code(0).assert_stdout("2 of 3 nodes");
    assert_eq!(states(&env, &store).await, ["complete", "partial"]);

    env.sim.kill(0);
    env.sim.kill(2);
    let (host, config) = (env.sim.nodes()[0].address.to_string(), env.sim.ssh_config());
    let list = async |cluster: &str| {
        let access = ["--on-host", &host, "-F", config.to_str().unwrap(), "--store", &store];
        env.run_cli(&[&["backups", "list", "--cluster-name", cluster], &access[..]].concat()).await
    };
    let cluster = fs::read_dir(env.home.path().join("store")).unwrap().next().unwrap().unwrap();
    let cluster = cluster.file_name().into_string().unwrap();
    list("other").await.code(0).assert_stdout(&format!("it has the directories {cluster}"));
    list(&cluster.replace(".20", " ")).await.code(0).assert_stdout(&format!("{tag}  complete"));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_flags_are_refused_before_any_job() {
    let (env, store) = with_store().await;
    for (words, message) in [
        (&["purge"][..], "purge needs --keep-last"),
        (&["purge", "--keep-last", "0"], "must be at least 1"),
        (&["lsit"], "unknown action"),
        (&["--tag", "t"], "for one --tag, use `show`"),
        (&["verify", "--dry-run"], "only for `backups purge`"),
    ] {
        backups(&env, &store, words).await.code(2).assert_stderr(message);
    }
    env.run_cli(&["backup", "list"]).await.code(2).assert_stderr("`quorate backups list`");
    env.run_cli(&["repair", "status"]).await.code(2).assert_stderr("`quorate repairs status`");
    let output = env.run_job("backup", &["--store", "s3://key:hunter2@bucket"]).await.code(2);
    assert!(!output.assert_stderr("takes no login").err.contains("hunter2"));
    for url in ["s3,secret_access_key=hunter2:bucket", "s3://key:hunter2"] {
        let line = format!("cluster add prod --seed-host @0 {} --store {url}", env.access_flags());
        let output = env.expect_cli(&line, 2, "").await;
        assert!(!output.assert_stderr("takes no login").err.contains("hunter2"));
    }
    assert_eq!(files_containing(env.home.path(), "hunter2").len(), 0);
    env.shutdown().await;
}
