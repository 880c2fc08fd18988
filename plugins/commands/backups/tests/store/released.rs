//! The golden sample of the store.
use crate::site::Site;
use serde_json::{Value, json};
use std::{env, path::Path};

pub(crate) const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/golden");

/// Returns a site with the store of 1d9d2f63, and with its purge as the script `released`.
pub(crate) fn released_site() -> Site {
    let site = Site::new();
    site.sh(&format!(
        r#"cp -R '{GOLDEN}/1d9d2f63/backup-store/.' store
        set -- plugins/lib/node-data/src/prelude.sh plugins/lib/backup-store/src/store.sh \
            plugins/commands/backups/src/purge.sh
        tar -xf '{GOLDEN}/1d9d2f63/plugin-source.tar.xz' "$@"
        echo '"$@"' | cat "$@" - >released"#
    ));
    site
}

/// Returns a line of shell that removes a backup as `purge --tag` of 1d9d2f63 does.
pub(crate) fn released_purge(tag: &str) -> String {
    format!(
        "export STORE=$PWD/store CLUSTER=test BACKEND= MAY_BE_EMPTY=yes
        (echo {tag} | sh released remove_backups && sh released sweep 0 1)"
    )
}

/// Returns the JSON of an action, which prints it with `cat`.
pub(crate) fn printed(site: &Site, action: &str) -> Value {
    site.sh(
        r#"echo '[ $# = 0 ] && exec tee "$HOME/printed"; PATH=${PATH#*:} exec cat "$@"' >bin/cat
        chmod +x bin/cat"#,
    );
    site.backups(action, json!({"json": true})).unwrap();
    serde_json::from_str(&site.sh("rm bin/cat; cat printed")).unwrap()
}

#[test]
#[ignore = "needs rclone"]
fn golden_store_verifies_and_restores() {
    if env::var_os("UPDATE_EXPECTED").is_some() {
        let site = Site::new();
        site.backup("golden", json!({})).unwrap();
        let sample = format!("{GOLDEN}/unreleased/backup-store");
        site.sh(&format!("rm -rf '{sample}'; cp -R store '{sample}'"));
    }
    ["1d9d2f63", "93571e54"].into_iter().for_each(check_sample);
    if Path::new(GOLDEN).join("unreleased/backup-store").exists() {
        check_sample("unreleased");
    }
}

fn check_sample(release: &str) {
    let site = Site::new();
    site.sh(&format!("cp -R '{GOLDEN}/{release}/backup-store/.' store"));
    let listed = printed(&site, "list");
    let keys = ["tag", "state", "label", "ring_name"];
    let words = keys.map(|key| listed["backups"][0][key].as_str().unwrap());
    assert_eq!(words, ["backup-golden", "complete", "backup", "this"]);
    site.backups("verify", json!({})).unwrap();
    assert_eq!(printed(&site, "show")["table_bytes"], json!({"shop.carts": 16}));
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    assert!(site.backup("new", json!({})).unwrap().contains("of which 0 B were uploaded"));
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-new"]);
}

#[test]
#[ignore = "needs rclone"]
fn golden_store_marks_are_read() {
    let marked = |kind: &str| {
        let site = Site::new();
        site.sh(&format!("cp -R '{GOLDEN}/1d9d2f63/backup-store/.' store"));
        site.sh(&format!("cp -R '{GOLDEN}/93571e54/backup-marks/{kind}/.' store/test"));
        site
    };
    // Only the notice tells the next backup to upload the bad object again.
    let bad_file = marked("bad-file");
    bad_file.sh(&format!("echo twp >{}", bad_file.object("two")));
    bad_file.backup("1", json!({})).unwrap();
    for site in [bad_file, marked("bad-record")] {
        let is_complete = || site.complete_tags().contains(&"backup-golden".into());
        assert!(!is_complete());
        site.backups("verify", json!({"tag": "backup-golden"})).unwrap();
        assert!(is_complete());
    }

    let site = marked("purging");
    site.backup("1", json!({})).unwrap();
    site.sh(": >approvals");
    let refusal = site.backups("purge", json!({"tag": "backup-1"})).unwrap_err();
    assert!(refusal.message.contains("another job purges"), "{refusal}");
}
