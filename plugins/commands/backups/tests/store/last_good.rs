//! The last good backup of a ring survives damage, other rings and purges.
use crate::{released::GOLDEN, site::Site};
use quorate_sdk::{BackupChange, BackupReport, ListedState, testing::BEGIN_OF_2026};
use serde_json::json;
use std::collections::BTreeSet;

/// Returns the numbers of the jobs whose backups were reported with this change.
pub(crate) fn reported(site: &Site, change: BackupChange) -> BTreeSet<u64> {
    let backups = |line: &str| match serde_json::from_str(line).unwrap() {
        BackupReport::Changed { backups, to, .. } if to == change => backups,
        _ => Vec::new(),
    };
    let reports = site.read("reports").unwrap_or_default();
    reports.lines().flat_map(backups).map(|created_ms| created_ms - BEGIN_OF_2026).collect()
}

/// Runs a purge without its sweep.
fn expire(site: &Site, mut given: serde_json::Value) -> Result<(), String> {
    given["action"] = json!("purge");
    let (node, args) = site.node("job", "expire", &given);
    command_backups::run(&node, &args).map(drop).map_err(|failure| failure.message)
}

#[test]
#[ignore = "needs rclone"]
fn damage_marks_every_backup_with_the_file() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.sh("echo three >d1/shop/carts-01/nb-3-big-Data.db");
    site.backup("2", json!({})).unwrap();
    site.backup("3", json!({})).unwrap();
    let object = site.object("three");
    site.sh(&format!("echo thref >{object}"));
    site.backups("verify", json!({})).unwrap_err();
    assert_eq!(site.complete_tags(), ["backup-1"]);
    assert_eq!(reported(&site, BackupChange::Damaged), [2, 3].into());

    // The released version has marked only the backup that it verified.
    site.sh("cd store/test/index; rm backup-2.damaged.*; echo {} >$(ls backup-3.damaged.*)");
    expire(&site, json!({"keep-last": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-1"]);

    site.sh(&format!("rm -r {object} reports store/test/retired store/test/index/*.damaged.*"));
    site.restored_rows("backup-2").unwrap_err();
    assert_eq!(site.complete_tags(), ["backup-1"]);
    assert_eq!(reported(&site, BackupChange::Damaged), [2, 3].into());

    // The node still has the file, so the next backup mends the earlier ones.
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    site.backup("4", json!({})).unwrap();
    site.backups("verify", json!({"tag": "backup-2"})).unwrap();
    assert_eq!(reported(&site, BackupChange::Intact), [2].into());

    site.sh("echo >>store/test/backups/backup-4/nodes.json");
    site.backups("verify", json!({"quick": true})).unwrap_err();
    assert_eq!(site.complete_tags(), ["backup-1", "backup-2"]);
}

#[test]
#[ignore = "needs rclone"]
fn host_learns_of_the_list_and_of_full_verifications() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.backups("verify", json!({"quick": true})).unwrap();
    assert!(reported(&site, BackupChange::Verified).is_empty());
    site.backups("verify", json!({})).unwrap();
    assert_eq!(reported(&site, BackupChange::Verified), [1].into());

    site.backups("pin", json!({"tag": "backup-1"})).unwrap();
    site.sh("rm reports");
    let (node, args) = site.node("job", "preview", &json!({"action": "list"}));
    command_backups::run(&node, &args).unwrap();
    let report: BackupReport = serde_json::from_str(&site.read("reports").unwrap()).unwrap();
    let BackupReport::Listed { backups } = report else { panic!("{report:?}") };
    let facts = backups.iter().map(|it| (&*it.tag, it.created_ms, it.state, it.pinned));
    let expected = ("backup-1", BEGIN_OF_2026 + 1, ListedState::Complete, true);
    assert_eq!(Vec::from_iter(facts), [expected]);
    assert!(backups[0].bytes > Some(0) && !backups[0].other_ring);
}

#[test]
#[ignore = "needs rclone"]
fn purge_keeps_the_backups_of_another_ring() {
    let site = Site::new();
    site.sh(&format!("cp -R '{GOLDEN}/1d9d2f63/backup-store/.' store; printf copy >ring"));
    site.backup("of-copy", json!({})).unwrap();
    expire(&site, json!({"keep-last": 1})).unwrap();
    let by_tag = expire(&site, json!({"tag": "backup-golden"}));
    assert_eq!(site.complete_tags(), ["backup-golden", "backup-of-copy"], "{by_tag:?}");
    assert!(by_tag.unwrap_err().contains("--all-rings"));

    site.sh("rm ring");
    assert!(site.backups("show", json!({})).unwrap().ends_with("backup-golden"));
    site.backup("of-original", json!({})).unwrap();
    expire(&site, json!({"keep-last": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-of-copy", "backup-of-original"]);
    expire(&site, json!({"keep-last": 1, "all-rings": true})).unwrap();
    assert_eq!(site.complete_tags().len(), 2);
    expire(&site, json!({"tag": "backup-of-copy", "all-rings": true, "allow-last": true})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-of-original"]);
    assert!(site.sh("tail -n 1 reports").contains(r#""host-id":"copy""#));
}

#[test]
#[ignore = "needs rclone"]
fn server_keeps_the_last_backup_also_beside_another_purge() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.backup("2", json!({})).unwrap();
    site.sh(": >approvals; echo {} >store/test/index/backup-2.purging.7.json");
    let refusal = expire(&site, json!({"tag": "backup-1"})).unwrap_err();
    assert!(refusal.contains("no complete backup would be left"), "{refusal}");
    expire(&site, json!({"tag": "backup-2"})).unwrap();
    let refusal = expire(&site, json!({"tag": "backup-1"})).unwrap_err();
    assert!(refusal.contains("is the last complete backup"), "{refusal}");
    assert_eq!(reported(&site, BackupChange::Removed), [2].into());
    expire(&site, json!({"tag": "backup-1", "allow-last": true})).unwrap();
    assert_eq!(site.sh("ls store/test/index"), "");
}

#[test]
#[ignore = "needs rclone"]
fn purge_clears_only_snapshots_of_removed_backups() {
    let site = Site::new();
    for (job, stage) in
        ["1", "2", "3"].into_iter().flat_map(|job| [(job, "begin"), (job, "snapshot")])
    {
        let (node, args) = site.node(job, stage, &json!({}));
        command_backup::run(&node, &args).unwrap();
    }
    // The node was down during this purge.
    expire(&site, json!({"tag": "backup-1"})).unwrap();
    site.backups("purge", json!({"tag": "backup-2"})).unwrap();
    assert_eq!(
        site.sh("find d1 d2/ -name '*backup-?' -printf '%f\\n' | LC_ALL=C sort -u"),
        ".quorate-backup-3\nbackup-3"
    );
}
