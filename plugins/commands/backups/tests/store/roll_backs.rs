//! The parts of a roll-back that depend on the store.
use crate::{restores::site_with_backup, site::Site};
use quorate_sdk::{Node, NodeFacts, Outcome, RunContext, testing::facts};
use serde_json::json;

#[test]
#[ignore = "needs rclone"]
fn roll_back_refuses_lost_rows_and_another_replication() {
    let site = site_with_backup();
    site.sh(r#"echo 'echo "$1" >>sent' >cql; : >d1/shop/carts-01/schema.cql"#);
    let assert_refused = |accepts: bool, why: &str| {
        let given = json!({"tag": "backup-1", "roll-back": true, "table": ["shop"],
            "accept-incomplete": accepts, "accept-loss": ["shop"]});
        let message = site.restore(given).unwrap_err().message;
        assert!(message.contains(why), "{why}: {message}");
    };
    site.sh(&format!("rm {}", site.object("one")));
    assert_refused(false, "damaged SSTables in shop.carts");
    assert_refused(true, "has ranges without a whole copy");
    site.sh("sed -i 1d store/test/lists/*/backup-1.txt");
    assert_refused(true, "no other part is usable");
    site.sh(r#"cd store/test/backups/backup-1; sed -i '1s/"1"/"2"/' placement.txt
        sha256sum placement.txt >>SHA256SUMS"#);
    assert_refused(true, "does not have the replication");
    assert!(!site.sh("cat sent").contains("TRUNCATE"));
}

/// The backup has only the other node of the ring.
#[test]
#[ignore = "needs rclone"]
fn absent_node_loads_nothing_and_is_repaired() {
    let site = Site::new();
    site.sh("echo 'CREATE TABLE shop.carts (id int PRIMARY KEY);' >d1/shop/carts-01/schema.cql");
    let other = NodeFacts { key: "n2".into(), address: "192.0.2.2".into(), ..facts("UN") };
    site.sh(&format!("echo '{}' >topology", json!([facts("UN"), other])));
    site.sh(r"mv info own; printf 'ID : b\nToken : 3\n' >info");
    for stage in ["begin", "snapshot", "upload"] {
        let (usual, args) = site.node("0", stage, &json!({}));
        let targets = Some(vec![other.key.clone()]);
        let context = RunContext { target_count: 1, targets, ..usual.context().clone() };
        command_backup::run(&Node::new(&site.machine, other.clone(), context), &args).unwrap();
    }
    site.sh(r#"mv own info
        echo 'exit 0' | tee cql before-no-repair before-no-streams before-schema-agreed
        printf 'Keyspace: shop\n\t\tTable: carts\n' >stats
        printf '\t\t%s count: 0\n' 'Local write' 'Memtable cell' SSTable >>stats
        printf '#!/bin/sh\ncat "$HOME/stats"\n' >'bin/{quorate:nodetool}'; chmod +x bin/*"#);
    let run = |stage: &str, target_index, accepts: bool| {
        let given = json!({"tag": "backup-0", "roll-back": true, "table": ["shop"],
            "accept-incomplete": accepts});
        let (usual, args) = site.node("job", stage, &given);
        let context = RunContext { target_index, ..usual.context().clone() };
        command_restore::run(&Node::new(&site.machine, usual.facts().clone(), context), &args)
    };
    let refusal = run("check", 1, false).unwrap_err().message;
    assert!(refusal.contains("no finished part") && refusal.contains("--accept-incomplete"));
    for stage in ["check", "download"] {
        run(stage, 1, true).unwrap();
    }

    // Only the first node judges the loss. The keyspace has one replica.
    site.sh("rm topology");
    let refusal = run("tables", 0, true).unwrap_err().message;
    assert!(
        refusal.contains("192.0.2.1") && refusal.contains("Nothing was truncated"),
        "{refusal}"
    );

    for stage in ["tables", "snapshot"] {
        run(stage, 1, true).unwrap();
    }
    site.sh("rm d?/shop/*/nb-*; echo true >value-truncate");
    assert_eq!(run("load", 1, true), Ok(Outcome::done("tables loaded: 0")));
    assert_eq!(site.sh("cat d[12]/shop/*/snapshots/before-restore-job/*Data.db"), "one\ntwo");
    // The stage `repair` takes its tables from this value.
    assert_eq!(site.sh("test ! -e loaded; cat value-load"), r#"["shop.carts"]"#);
}

#[test]
#[ignore = "needs rclone"]
fn unfinished_restore_keeps_its_source_from_a_purge() {
    let (site, keep_one) = (site_with_backup(), json!({"keep-last": 1}));
    let work = "d1/.quorate-restore-other/backups";
    site.sh(&format!("mkdir -p {work}; cd {work}; echo shop/carts >tables; : >truncated"));
    let message = site.backup("2", keep_one.clone()).unwrap_err().message;
    assert!(message.contains("in the middle of the roll-back other"), "{message}");
    assert_eq!(site.complete_tags(), ["backup-1"]);

    // A merge, a streamed restore and a restore of the node leave these files.
    site.sh(&format!("rm {work}/truncated"));
    for (job, file) in [("3", "offered"), ("4", "streamed"), ("5", "cleared")] {
        site.sh(&format!(": >{work}/{file}"));
        let summary = site.backup(job, keep_one.clone()).unwrap();
        assert!(summary.starts_with("nothing is purged, because the restore other"), "{summary}");
        let message = site.backups("purge", keep_one.clone()).unwrap_err().message;
        assert!(message.starts_with("cannot purge now: the restore other"), "{message}");
        site.sh(&format!("rm {work}/{file} value-snapshot"));
    }
    assert_eq!(site.complete_tags().len(), 4);
    site.sh(&format!(r#": >{work}/offered; echo '"closed"' >job-other"#));
    site.backups("purge", keep_one.clone()).unwrap();
    assert_eq!(site.complete_tags(), ["backup-5"]);
    site.backup("6", keep_one).unwrap();
    assert_eq!(site.complete_tags(), ["backup-6"]);
}
