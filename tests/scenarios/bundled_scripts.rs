//! The scripts that come with quorate, but for those of `snapshots.rs`.
use crate::{
    scripts::{node_stdout, write},
    test_env::{TestEnv, files_containing},
};
use quorate_sim::{SimRelease, SimSpec};
use std::{fs, path::PathBuf};

const ORDERS: [&str; 4] = ["--keyspace-name", "shop", "--table", "orders"];

/// Fails unless each of these nodes got this command exactly once, with these words at its end.
#[track_caller]
fn assert_ran_once(env: &TestEnv, nodes: &[usize], line: &str) {
    for &node in nodes {
        let calls = env.sim.calls_of(node, line.split(' ').next().unwrap());
        assert!(calls.len() == 1 && calls[0].join(" ").ends_with(line), "{calls:?}");
    }
}

/// Returns the flags for a nodetool that answers actions with these arms of a `case`. quorate's own
/// queries get the true answers, so that only the script can refuse.
fn nodetool_with(env: &TestEnv, arms: &str) -> [&'static str; 2] {
    let text = format!("case ${{QUORATE_ACTION:+$1}} in {arms} ;; *) exec nodetool \"$@\" ;; esac");
    env.install_program("odd-nodetool", &text);
    ["--nodetool", "odd-nodetool"]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn status_and_flush_reach_every_node() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let status = env.run_job("status", &[]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(node_stdout(&env, &status, 2).matches("\nUN ").count(), 3);
    let typo = env.run_job_on_seed("flush", &["--table", "shop", "--table", "system_aut"]).await;
    typo.code(2).assert_stderr("did you mean system_auth?");
    env.run_job("flush", &ORDERS).await.code(0);
    assert_ran_once(&env, &[0, 1, 2], "flush -- shop orders");
    env.run_job_on_seed("flush", &["--table", "system_auth", "--table", "shop"]).await.code(0);
    let calls = env.sim.calls_of(0, "flush");
    assert_eq!(calls[1..], [["flush", "--", "shop"], ["flush", "--", "system_auth"]]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cleanup_is_guarded_and_needs_a_ring_at_rest() {
    let env = TestEnv::installed(SimRelease::V3_11_17).await;
    for unguarded in [["--strategy", "all"], ["--impact", "none"]] {
        env.run_job("cleanup", &unguarded).await.code(2).assert_stderr("--force");
    }
    for state in ["UJ", "UL", "UM", "DN"] {
        let arms = format!("status) nodetool status; echo '{state}  192.0.2.9  1 GiB'");
        let refused = env.run_job_on_seed("cleanup", &nodetool_with(&env, &arms)).await.code(1);
        refused.assert_stdout(&format!("192.0.2.9 is {state}"));
    }
    env.run_job("cleanup", &["--jobs", "1"]).await.code(0).assert_stdout("all 3 nodes done");
    assert_ran_once(&env, &[0, 1, 2], "cleanup -j 1");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn aborted_cleanup_fails_after_cassandra_stops_working() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let arms = "cleanup) touch busy; echo Aborted cleaning up ;;
        compactionstats) echo pending tasks: 0; if [ -e busy ]; then
            rm busy; echo 8f1b3c40-1111-11ee-8c90-0242ac120002 Cleanup shop orders
        fi";
    let failed =
        env.run_job("cleanup", &nodetool_with(&env, arms)).await.code(1).assert_stdout("Aborted");
    let node =
        (0..3).find(|node| env.output_path(&failed.job_id(), *node, "out").exists()).unwrap();
    assert!(node_stdout(&env, &failed, node).starts_with("waiting for these Cassandra tasks"));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_output_is_no_idle_or_empty_node() {
    let env = TestEnv::small(SimRelease::V4_1_9, 1).await;
    let mute = nodetool_with(&env, "compactionstats | tablestats) echo hi");
    let why = "unexpected output of nodetool: hi";
    env.run_job("cleanup", &mute).await.code(1).assert_stdout(why);
    let dry_run = env.run_job("flush", &[&mute[..], &["--dry-run"]].concat()).await;
    dry_run.code(1).assert_stdout(why);
    assert!(env.sim.calls_of(0, "cleanup").is_empty());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgradesstables_needs_one_release() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let arms = "gossipinfo) nodetool gossipinfo | sed '1,/RELEASE_VERSION/s/:4.1.9$/:4.0.17/'";
    env.run_job_on_seed("upgradesstables", &nodetool_with(&env, arms))
        .await
        .code(1)
        .assert_stdout("4.0.17 4.1.9");
    env.run_job_on_seed("upgradesstables", &[]).await.code(0);
    assert_ran_once(&env, &[0], "upgradesstables -j 2");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_needs_room_for_the_table() {
    let env = TestEnv::small(SimRelease::V5_0_4, 1).await;
    env.install_program("df", "echo Filesystem; echo /dev/a 9216 8192 1024 89% /");
    let large = env.sim.disk(0).sstables("shop", "customers")[0].with_file_name("large");
    fs::write(large, vec![0; 3 << 20]).unwrap();
    env.run_job_on_seed("compact", &ORDERS[..2])
        .await
        .code(1)
        .assert_stdout("shop.customers may need 3 MiB");
    env.run_job_on_seed("compact", &[&ORDERS[..], &["--split-output", "yes"]].concat())
        .await
        .code(0);
    assert_ran_once(&env, &[0], "compact -s -- shop orders");
    env.shutdown().await;
}

/// The default directory exists too, so a guess would measure the wrong one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_refuses_an_unreadable_data_setting() {
    let env = TestEnv::small(SimRelease::V5_0_4, 1).await;
    let yaml = env.sim.disk(0).yaml();
    for text in ["  data_file_directories: [/d]\n", "{\"a\": 1, \"data_file_directories\": [/d]}\n"]
    {
        fs::write(&yaml, text).unwrap();
        let refused = env.run_job_on_seed("compact", &ORDERS).await.code(1);
        refused.assert_stdout("cannot read data_file_directories");
    }
    assert!(env.sim.calls_of(0, "compact").is_empty());
    fs::write(&yaml, "# data_file_directories:\n  #data_file_directories: [/d]\n").unwrap();
    env.run_job_on_seed("compact", &ORDERS).await.code(0);
    env.shutdown().await;
}

/// The yaml names the data directory three times, and df has two names for its disk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compact_resolves_directories_and_devices() {
    let env = TestEnv::small(SimRelease::V5_0_4, 1).await;
    let disk = env.sim.disk(0);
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
    env.install_program("df", df);
    env.run_job_on_seed("compact", &ORDERS).await.code(0);
    fs::write(second.join("shop/orders-1/large"), vec![0; 3 << 20]).unwrap();
    env.run_job_on_seed("compact", &ORDERS)
        .await
        .code(1)
        .assert_stdout("shop.orders may need 6 MiB");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_compaction_uses_jmx_login_and_verifies() {
    const PASSWORD: &str = "Tq7mZ4vXr2";
    let jmx_login = Some(("ops".into(), PASSWORD.into()));
    let env =
        TestEnv::from_spec(SimSpec { jmx_login, ..TestEnv::installed_spec(SimRelease::V4_1_9) })
            .await;
    let file = env.home.path().join("jmx.password");
    write(&file, PASSWORD, 0o600);
    let jmxterm = format!(
        r#"read -r open; [ "$open" = "open 127.0.0.1:7199 -u ops -p {PASSWORD}" ] || exit 1
        [ -e options ] || echo '{{"class":"a.Tiered"}}' >options
        read -r line
        case $line in get*) cat options ;; set*Leveled*) echo "${{line##* }}" >options ;; esac"#
    );
    let login = ["--jmx-username", "ops", "--jmx-password-file", file.to_str().unwrap()];
    let words = |json: &'static str| {
        let own = ["--jmxterm-jar-location", "/dev/null", "--compaction-parameters-json", json];
        [&ORDERS[..], &login, &own, &["--jmx", "off"]].concat()
    };
    // A dry run does not start the jar.
    env.install_program("java", "exit 1");
    let dry = [words(r#"{"class": "Leveled"}"#), vec!["--dry-run"]].concat();
    env.run_job_on_seed("change-compaction", &dry).await.code(0).assert_stdout(": shop ");
    env.install_program("java", &jmxterm);
    let ignored = env.run_job_on_seed("change-compaction", &words(r#"{"class": "Other"}"#)).await;
    ignored.code(1).assert_stdout("did not accept the new options");
    let done =
        env.run_job_on_seed("change-compaction", &words(r#"{"class": "Leveled"}"#)).await.code(0);
    assert!(node_stdout(&env, &done, 0).contains(r#"shop.orders now: {"class":"Leveled"}"#));
    done.assert_stdout("WITH compaction = {'class': 'Leveled'}");
    assert_ran_once(&env, &[0], "compact -- shop orders");
    assert!(!env.sim.nodetool_arguments(0).concat().concat().contains(PASSWORD));
    assert_eq!(
        files_containing(&env.home.path().join(".quorate"), PASSWORD),
        Vec::<PathBuf>::new()
    );
    env.shutdown_without_secrets(&[PASSWORD]).await;
}
