//! The scripts that come with quorate, but for those of `snapshots.rs`.
use crate::{
    scripts::{printed, write},
    stage::{Stage, holding},
};
use quorate_sim::{SimSpec, Version};
use std::{fs, path::PathBuf};

const ORDERS: [&str; 4] = ["--keyspace-name", "shop", "--table", "orders"];

/// Fails unless each node got this command exactly once, and with these words at its end.
#[track_caller]
fn each_ran(stage: &Stage, line: &str) {
    for node in 0..3 {
        let calls = stage.sim.calls_of(node, line.split(' ').next().unwrap());
        assert!(calls.len() == 1 && calls[0].join(" ").ends_with(line), "{calls:?}");
    }
}

/// The flags for a nodetool that answers actions by these arms of a `case`. quorate's own looks get
/// the true answers, so that the script alone can refuse.
fn nodetool_with(stage: &Stage, arms: &str) -> [&'static str; 2] {
    let text = format!("case ${{QUORATE_ACTION:+$1}} in {arms} ;; *) exec nodetool \"$@\" ;; esac");
    stage.program("odd-nodetool", &text);
    ["--nodetool", "odd-nodetool"]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_and_flush_reach_every_node() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let status = stage.job("status", &[]).await.code(0).says("all 3 nodes done");
    assert_eq!(printed(&stage, &status, 2).matches("\nUN ").count(), 3);
    stage.job("flush", &ORDERS[2..]).await.code(1).says("--table needs --keyspace-name");
    stage.job("flush", &ORDERS).await.code(0);
    each_ran(&stage, "flush -- shop orders");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cleanup_is_guarded_and_needs_a_ring_at_rest() {
    let stage = Stage::installed(Version::V3_11_17).await;
    for unguarded in [["--strategy", "all"], ["--impact", "none"]] {
        stage.job("cleanup", &unguarded).await.code(2).complains("--force");
    }
    for state in ["UJ", "UL", "UM", "DN"] {
        let arms = format!("status) nodetool status; echo '{state}  192.0.2.9  1 GiB'");
        let refused = stage.job("cleanup", &nodetool_with(&stage, &arms)).await.code(1);
        refused.says(&format!("192.0.2.9 is {state}"));
    }
    stage.job("cleanup", &["--jobs", "1"]).await.code(0).says("all 3 nodes done");
    each_ran(&stage, "cleanup -j 1");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cleanup_that_was_given_up_fails_once_cassandra_has_stopped_working() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let arms = "cleanup) touch busy; echo Aborted cleaning up ;;
        compactionstats) if [ -e busy ]; then
            rm busy; echo 8f1b3c40-1111-11ee-8c90-0242ac120002 Cleanup shop orders
        fi";
    let failed = stage.job("cleanup", &nodetool_with(&stage, arms)).await.code(1).says("Aborted");
    let node = (0..3).find(|node| stage.output(&failed.job(), *node, "out").exists()).unwrap();
    assert!(printed(&stage, &failed, node).starts_with("waiting for what Cassandra"));
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgradesstables_needs_one_release() {
    let stage = Stage::installed(Version::V4_1_9).await;
    let arms = "gossipinfo) nodetool gossipinfo | sed '1,/RELEASE_VERSION/s/:4.1.9$/:4.0.17/'";
    stage.job("upgradesstables", &nodetool_with(&stage, arms)).await.code(1).says("4.0.17 4.1.9");
    stage.job("upgradesstables", &[]).await.code(0);
    each_ran(&stage, "upgradesstables -j 2");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_needs_room_for_the_table() {
    let stage = Stage::installed(Version::V5_0_4).await;
    stage.program("df", "echo Filesystem; echo /dev/a 9216 8192 1024 89% /");
    for node in 0..3 {
        let large = stage.sim.disk(node).sstables("shop", "customers")[0].with_file_name("large");
        fs::write(large, vec![0; 3 << 20]).unwrap();
    }
    stage.job("compact", &ORDERS[..2]).await.code(1).says("shop.customers may need 3 MiB");
    stage.job("compact", &[&ORDERS[..], &["--split-output", "yes"]].concat()).await.code(0);
    each_ran(&stage, "compact -s -- shop orders");
    stage.end().await;
}

/// The yaml names the data directory three times, and df has two names for its disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_resolves_directories_and_devices() {
    let stage = Stage::installed(Version::V5_0_4).await;
    let disk = stage.sim.disk(0);
    let large = disk.sstables("shop", "orders")[0].with_file_name("large");
    fs::write(&large, vec![0; 3 << 20]).unwrap();
    let data = large.ancestors().nth(3).unwrap();
    let (link, second) = (data.with_file_name("link"), data.with_file_name("second"));
    std::os::unix::fs::symlink(data, &link).unwrap();
    fs::create_dir_all(second.join("shop/orders-1")).unwrap();
    let [data, link, other] = [data, &link, &second].map(|path| path.display().to_string());
    let list = format!("data_file_directories: [{data}/, {link},\n{other}/../link, {other}]\n");
    fs::write(disk.yaml(), fs::read_to_string(disk.yaml()).unwrap() + &list).unwrap();
    let df = r#"case $2 in *second*) name=b ;; *) name=a ;; esac
        echo Filesystem; echo /dev/disk-$name 9216 4096 5120 45% /"#;
    stage.program("df", df);
    stage.job_on_seed("compact", &ORDERS).await.code(0);
    fs::write(second.join("shop/orders-1/large"), vec![0; 3 << 20]).unwrap();
    stage.job_on_seed("compact", &ORDERS).await.code(1).says("shop.orders may need 6 MiB");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_compaction_logs_in_to_jmx_and_reads_the_options_back() {
    const PASSWORD: &str = "Tq7mZ4vXr2";
    let jmx_login = Some(("ops".into(), PASSWORD.into()));
    let stage = Stage::with(SimSpec { jmx_login, ..Stage::installation(Version::V4_1_9) }).await;
    let file = stage.home.path().join("jmx.password");
    write(&file, PASSWORD, 0o600);
    let jmxterm = format!(
        r#"read -r open; [ "$open" = "open 127.0.0.1:7199 -u ops -p {PASSWORD}" ] || exit 1
        [ -e options ] || echo '{{"class":"a.Tiered"}}' >options
        read -r line
        case $line in get*) cat options ;; set*Leveled*) echo "${{line##* }}" >options ;; esac"#
    );
    stage.program("java", &jmxterm);
    let login = ["--jmx-username", "ops", "--jmx-password-file", file.to_str().unwrap()];
    let words = |json: &'static str| {
        let own = ["--jmxterm-jar-location", "/dev/null", "--compaction-parameters-json", json];
        [ORDERS, login, own].concat()
    };
    let ignored = stage.job("change-compaction", &words(r#"{"class": "Other"}"#)).await;
    ignored.code(1).says("didn't take the new options");
    let done = stage.job("change-compaction", &words(r#"{"class": "Leveled"}"#)).await.code(0);
    let statement = r#"ALTER TABLE "shop"."orders" WITH compaction = {'class':'Leveled'};"#;
    assert_eq!(printed(&stage, &done, 0).lines().last(), Some(statement));
    each_ran(&stage, "compact -- shop orders");
    assert!(!stage.sim.nodetool_arguments(0).concat().concat().contains(PASSWORD));
    assert_eq!(holding(&stage.home.path().join(".quorate"), PASSWORD), Vec::<PathBuf>::new());
    stage.end_without(&[PASSWORD]).await;
}
