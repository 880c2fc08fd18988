//! Pins, beside the purge of this version and of the released one.
use crate::{
    released::{released_purge, released_site as site},
    site::Site,
};
use serde_json::{Value, json};

fn golden() -> Value {
    json!({"tag": "backup-golden"})
}

/// Runs a line of shell once, before the first call of rclone that matches the pattern.
fn before_rclone(site: &Site, pattern: &str, line: &str) {
    site.sh(&format!(
        r#"printf '%s\n' '#!/bin/sh' 'PATH=${{PATH#*:}}' \
            'case $* in {pattern}) if mkdir fired; then {line}; fi >/dev/null; esac' \
            'exec rclone "$@"' >bin/rclone; chmod +x bin/rclone"#
    ));
}

#[test]
#[ignore = "needs rclone"]
fn pinned_backup_outlives_the_released_purge() {
    let site = site();
    assert_eq!(site.backups("pin", golden()).unwrap(), "pinned backup-golden");
    site.sh("cd store/test/lists/*; truncate -s 9 *@*.txt backup-golden.json");
    site.sh("truncate -s 9 store/test/backups/*@*/ring.json");
    site.backups("verify", json!({"tag": "backup-golden", "quick": true})).unwrap();
    site.sh("cd store/test/lists/*; cmp *.txt && cmp *.json && cmp ../../backups/*/ring.json");
    site.sh("cd store/test; truncate -s 9 backups/*golden/nodes.json lists/*/*golden.txt");
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    site.sh("truncate -s 9 store/test/lists/*/*@*.json");
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    site.sh("cd store/test/lists/*; cp backup-golden.json *@*.json");
    site.sh("cd store/test/lists/*; cp *@*.txt backup-golden.txt; echo x >>backup-golden.json");
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    site.sh(&released_purge("backup-golden"));
    assert_eq!(site.sh("find store -name 'backup-golden.*'"), "");
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    let removal = json!({"tag": "backup-golden", "allow-last": true});
    assert!(site.backups("purge", removal.clone()).unwrap_err().message.contains("is pinned"));

    site.sh(&format!("echo onf >{}", site.object("one")));
    site.backups("verify", golden()).unwrap_err();
    site.sh(&released_purge("backup-golden"));
    assert_eq!(site.complete_tags(), [""; 0]);

    site.backups("unpin", golden()).unwrap();
    assert_eq!(site.backups("show", json!({})).unwrap(), "showed backup-golden");
    site.backups("purge", removal).unwrap();
    assert_eq!(site.sh("find store -type f"), "");
}

#[test]
#[ignore = "needs rclone"]
fn pin_fails_if_a_purge_overtakes_it() {
    let site = site();
    before_rclone(&site, "*copy*/lists/token_-5", &released_purge("backup-golden"));
    let failure = site.backups("pin", golden()).unwrap_err();
    assert!(failure.message.starts_with("a purge has removed"), "{failure}");
    assert_eq!(site.sh("ls store/test/index"), "");
    assert!(site.sh("cat reports").contains(r#""to":"removed""#));
}

#[test]
#[ignore = "needs rclone"]
fn pin_that_overtakes_a_damage_mark_gets_it() {
    let site = site();
    site.sh("rm store/test/lists/*/*.json");
    before_rclone(&site, "*copy*/test/index", ": >store/test/index/backup-golden@1.started.json");
    site.backups("verify", golden()).unwrap_err();
    assert!(site.read("store/test/index/backup-golden@1.damaged.token_-5.json").is_some());
}

#[test]
#[ignore = "needs rclone"]
fn purge_spares_a_pin_that_overtakes_it() {
    let site = site();
    site.backups("pin", golden()).unwrap();
    site.sh("mkdir late; mv store/test/index/*@* late");
    before_rclone(&site, "*delete*/index", "mv late/* store/test/index");
    let purged = site.backups("purge", json!({"tag": "backup-golden", "allow-last": true}));
    assert_eq!(purged.unwrap(), "deleted 0 files, 0 B");
    assert_eq!((site.complete_tags().len(), site.read("reports")), (1, None));
}
