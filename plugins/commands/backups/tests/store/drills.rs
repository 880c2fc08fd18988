//! `backups drill`, with a script in place of Java. `tests/cassandra` runs the real one.
use crate::{released::printed, site::Site};
use quorate_sdk::testing::BEGIN_OF_2026;
use serde_json::json;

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
    site.sh("mkdir d1/.quorate-drill; echo old >d1/.quorate-drill/killed");
    assert!(drill().unwrap().contains("in backup-1"));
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
#[ignore = "needs rclone"]
fn purge_keeps_earlier_backups_until_a_later_one_passes() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.sh(r#"cd store/test/index; for job in 2 3 4; do for kind in started finished; do
        sed "s/backup-1/backup-$job/; s/600001,/60000$job,/" backup-1.$kind.json \
            >backup-$job.$kind.json; done; done"#);
    site.sh(&format!("printf {} >damaged-in-drill", BEGIN_OF_2026 + 2));
    let purge = || site.backups("purge", json!({"keep-last": 1, "dry-run": true})).unwrap();
    assert_eq!(purge(), "would remove 1 of 4 backups");
    let listed = printed(&site, "list");
    assert_eq!(
        [1, 2].map(|at: usize| listed["backups"][at]["failed_drill"].as_bool()),
        [Some(true), Some(false)]
    );
    let (node, args) = site.node("9", "latest", &json!({"action": "show", "tag": "latest"}));
    let latest = || format!("{:?}", command_backups::run(&node, &args).unwrap());
    assert!(latest().contains("damage in backup-2, which backup-4 may share"));
    for (passed, count) in [("backup-1", 1), ("backup-2", 3), ("backup-4", 3)] {
        site.sh(&format!("printf {passed} >passed-in-drill"));
        assert_eq!(purge(), format!("would remove {count} of 4 backups"), "{passed}");
    }
    assert!(!latest().contains("damage"));
}
