//! The backup stores that released binaries wrote are listed, verified, restored and extended.
use super::{demo_spec, order_cells, samples::of_all_releases};
use crate::{
    cql_logins::write_private_file,
    test_env::{CliOutput, TestEnv},
};
use quorate_sim::SimRelease;
use serde_json::Value;
use std::{path::Path, process::Command};

const KEY: &str = "this-key-is-public-and-only-for-tests";

/// A copy of a sample store, and the cluster that it has a backup of.
struct SampleStore {
    env: TestEnv,
    /// The flags that open the store.
    flags: Vec<String>,
}

impl SampleStore {
    /// In `url`, `DIR` stands for the copy.
    async fn open(sample: &Path, url: &str) -> Self {
        let layout = TestEnv::small_spec(SimRelease::V5_0_4, 2, 1);
        let env = TestEnv::from_spec(demo_spec("depot", layout)).await;
        let copy = env.home.path().join("store");
        assert!(Command::new("cp").arg("-R").args([sample, &copy]).status().unwrap().success());
        let url = url.replace("DIR", &format!("file://{}", copy.display()));
        Self { env, flags: vec!["--store".into(), url] }
    }

    async fn run(&self, line: &str) -> CliOutput {
        let flags = self.flags.iter().map(String::as_str);
        let words = Vec::from_iter(line.split(' ').chain(flags));
        self.env.run_job(words[0], &words[1..]).await
    }

    /// Returns the entry of `backups list` for a tag, or null.
    async fn listed(&self, tag: &str) -> Value {
        let output = self.run("backups list --output json").await.code(0);
        let list: Value = serde_json::from_str(&output.out).unwrap();
        let mut backups = list["backups"].as_array().unwrap().iter();
        backups.find(|backup| backup["tag"] == tag).cloned().unwrap_or_default()
    }

    /// Fails unless the backup is complete and undamaged, and gives both nodes their rows back.
    async fn assert_restores(&self, tag: &str) {
        assert_eq!(self.listed(tag).await["state"], "complete");
        self.run(&format!("backups verify --tag {tag}")).await.code(0);
        let rows = order_cells(&self.env);
        assert!(rows.iter().all(|of_node| !of_node.is_empty()));
        self.env.delete_order_sstables();
        let restore = format!("restore --tag {tag} --table shop.orders --yes-through load");
        self.run(&restore).await.code(0);
        assert_eq!(order_cells(&self.env), rows);
    }

    /// Makes a newer backup, and purges all others that may be removed.
    async fn back_up_and_purge(&self) {
        self.run("backup --table shop.orders --enforced-job-id new").await.code(0);
        self.run("backups purge --keep-last 1").await.code(0);
        assert_eq!(self.listed("backup-new").await["state"], "complete");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn released_pin_outlasts_a_purge() {
    for sample in of_all_releases("stores/pinned") {
        let store = SampleStore::open(&sample, "DIR").await;
        store.back_up_and_purge().await;
        assert_eq!(store.listed("backup-pinned").await["pinned"], true);
        store.assert_restores("backup-pinned").await;
        store.run("backups unpin --tag backup-pinned").await.code(0);
        store.run("backups purge --keep-last 1").await.code(0);
        assert_eq!(store.listed("backup-pinned").await, Value::Null);
        store.env.shutdown_unharmed().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn released_encrypted_store_opens_with_its_key() {
    for sample in of_all_releases("stores/encrypted") {
        let mut store = SampleStore::open(&sample, "DIR").await;
        let key = write_private_file(&store.env.home, "key", KEY);
        store.flags.extend(["--encrypt-key-from".into(), format!("file:{key}")]);
        store.assert_restores("backup-encrypted").await;
        store.back_up_and_purge().await;
        assert_eq!(store.listed("backup-encrypted").await, Value::Null);
        store.env.shutdown_unharmed().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn released_data_center_stores_add_up() {
    for sample in of_all_releases("stores/data-centers") {
        let store = SampleStore::open(&sample, "dc1=DIR/eu,dc2=DIR/us").await;
        store.assert_restores("backup-data-centers").await;
        store.back_up_and_purge().await;
        assert_eq!(store.listed("backup-data-centers").await, Value::Null);
        store.env.shutdown_unharmed().await;
    }
}
