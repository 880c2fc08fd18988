//! `backups drill`, with a script in place of Java. `tests/cassandra` runs the real one.
use crate::{released::printed, site::Site};
use quorate_sdk::testing::BEGIN_OF_2026;
use serde_json::{Value, json};
use std::fs;

/// Notes the files that Cassandra would see, and ends with the code in the file `status`.
const SPARE_HOST: &str = r#"
    mkdir 1 lib; echo init >1/cmdline; echo 0 >status
    touch lib/apache-cassandra-5.0.4.jar lib/jamm-1.jar
    printf '%s\n' '#!/bin/sh' 'case "$*" in *-javaagent*) ;; *) exit 0 ;; esac' \
        "cp sstables $PWD/seen; exit \$(cat $PWD/status)" >bin/java
    echo echo 2: eth0 inet 192.0.2.9/24 >bin/ip; chmod +x bin/java bin/ip"#;
const ALL_FILES: &str = "find store d1 d2/ -type f -exec cksum {} + | sort";

#[test]
#[ignore = "needs rclone"]
fn drill_leaves_nothing_and_reports_only_damage() {
    let site = Site::new();
    site.sh("mkdir -p d1/system/peers-01; echo peer >d1/system/peers-01/nb-1-big-Data.db");
    site.backup("1", json!({})).unwrap();
    site.sh(SPARE_HOST);
    let drill = || site.backups("drill", json!({"on-host": "192.0.2.9"}));
    let before = site.sh(ALL_FILES);
    site.sh("rm lib/jamm-1.jar");
    assert!(drill().unwrap_err().message.contains("has no jamm"));
    assert!(!site.read("reports").unwrap().contains(r#""event":"drill""#));

    site.sh("touch lib/jamm-1.jar");
    site.sh("mkdir d1/.quorate-drill; echo old >d1/.quorate-drill/killed");
    assert!(drill().unwrap().contains("in backup-1"));
    assert!(site.read("reports").unwrap().contains(&format!(r#""backup":{}"#, BEGIN_OF_2026 + 1)));
    let seen = site.read("seen").unwrap();
    assert!(seen.lines().count() == 3 && !seen.contains("peers"), "{seen}");
    assert_eq!(site.sh(ALL_FILES), before);

    site.sh("echo 66 >status");
    assert_eq!(drill().unwrap_err().code, "exit");
    assert!(!site.read("reports").unwrap().contains("damaged"));

    site.sh(&format!("echo 0 >status; echo bad >{}", site.object("one")));
    let before = site.sh(ALL_FILES);
    assert_eq!(drill().unwrap_err().code, "damaged");
    assert!(site.read("reports").unwrap().contains(r#""to":"damaged""#));
    assert_eq!(site.sh(ALL_FILES), before);
}

#[test]
#[ignore = "needs rclone"]
fn drill_refuses_a_host_that_is_not_spare() {
    let site = Site::new();
    site.sh(SPARE_HOST);
    site.sh("echo echo 3: eth1 inet 192.0.2.1/24 >>bin/ip");
    let failure = site.backups("drill", json!({"on-host": "192.0.2.9"})).unwrap_err();
    assert!(failure.message.starts_with("this host is the node 192.0.2.1"), "{failure}");

    site.sh(r#"package=org.apache.cassandra.service
        printf '%s\0' java -cp "$PWD" $package.CassandraDaemon >1/cmdline"#);
    let failure = site.backups("drill", json!({"on-host": "192.0.2.9"})).unwrap_err();
    assert!(failure.message.starts_with("Cassandra runs on this host"), "{failure}");
}

#[test]
fn only_a_plain_account_is_told_to_use_sudo() {
    let calls = r#"id() { echo "$ID"; }; fail() { echo "$1"; exit; }; fail_access write"#;
    let script = [include_str!("../../src/drill.sh"), calls].concat();
    for (id, advice) in [("0", "check its permissions"), ("1000", "use --sudo")] {
        let mut shell = std::process::Command::new("sh");
        shell.arg("-c").arg(&script).env("ID", id).env_remove("SUDO_USER");
        let text = String::from_utf8(shell.output().unwrap().stdout).unwrap();
        assert!(text.contains(advice), "{text}");
    }
}

/// Returns a site whose index has `backup-1` to `backup-4`.
fn site_with_four_backups() -> Site {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.sh(r#"cd store/test/index; for job in 2 3 4; do for kind in started finished; do
        sed "s/backup-1/backup-$job/; s/600001,/60000$job,/" backup-1.$kind.json \
            >backup-$job.$kind.json; done; done"#);
    site
}

fn pass(at: u64, backup: u64, node: u8) -> Value {
    json!({"at": at, "tag": format!("backup-{backup}"), "node": format!("192.0.2.{node}")})
}

fn failure(backup: u64, node: u8) -> Value {
    let mut drill = pass(10, backup, node);
    drill["damaged"] = json!([BEGIN_OF_2026 + backup]);
    drill
}

fn set_history(site: &Site, drills: &[Value]) {
    fs::write(format!("{}/drills", site.machine.root), json!(drills).to_string()).unwrap();
}

fn dry_purge(site: &Site) -> String {
    site.backups("purge", json!({"keep-last": 1, "dry-run": true})).unwrap()
}

#[test]
#[ignore = "needs rclone"]
fn purge_keeps_earlier_backups_until_the_same_node_passes() {
    let site = site_with_four_backups();
    // Only the node 1 is still in the ring.
    for (node, passed, count) in [
        (1, pass(9, 4, 1), 1),
        (1, pass(11, 1, 1), 1),
        (1, pass(11, 4, 2), 1),
        (1, pass(11, 2, 1), 3),
        (1, pass(11, 4, 1), 3),
        (7, pass(11, 2, 1), 1),
        (7, pass(11, 4, 1), 3),
    ] {
        set_history(&site, &[failure(2, node), passed.clone()]);
        assert_eq!(dry_purge(&site), format!("would remove {count} of 4 backups"), "{passed}");
    }
    let purged = site.backups("purge", json!({"keep-last": 3, "dry-run": true}));
    assert_eq!(purged.unwrap(), "would remove 0 of 4 backups");
    assert_eq!(site.sh("find store -name '*.drill.*'"), "");
}

#[test]
#[ignore = "needs rclone"]
fn store_carries_a_finding_to_other_homes() {
    let site = site_with_four_backups();
    set_history(&site, &[failure(4, 1)]);
    site.backups("verify", json!({"tag": "backup-1", "quick": true})).unwrap();
    set_history(&site, &[]);
    assert_eq!(dry_purge(&site), "would remove 0 of 4 backups");
    let listed = printed(&site, "list");
    let state = |at: usize| ["state", "failed_drill"].map(|key| &listed["backups"][at][key]);
    assert_eq!(json!([state(2), state(3)]), json!([["complete", false], ["damaged", true]]));
    let (node, args) = site.node("9", "latest", &json!({"action": "show", "tag": "latest"}));
    let latest = || format!("{:?}", command_backups::run(&node, &args).unwrap());
    assert!(latest().contains("the part of 192.0.2.1 in backup-4, which backup-3 may share"));

    set_history(&site, &[pass(11, 4, 1)]);
    site.backup("5", json!({})).unwrap();
    set_history(&site, &[]);
    assert!(!latest().contains("damage"));
    let (node, args) = site.node("9", "expire", &json!({"action": "purge", "keep-last": 1}));
    command_backups::run(&node, &args).unwrap();
    assert_eq!(site.sh("find store/test/index -name 'backup-4*'"), "");
}
