//! The golden sample of the store.
use crate::site::Site;
use serde_json::json;
use std::env;

pub(crate) const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/golden");

#[test]
#[ignore = "needs rclone"]
fn golden_store_verifies_and_restores() {
    if env::var_os("UPDATE_EXPECTED").is_some() {
        let site = Site::new();
        site.backup("golden", json!({})).unwrap();
        let sample = format!("{GOLDEN}/unreleased/backup-store");
        site.sh(&format!("rm -rf '{sample}'; cp -R store '{sample}'"));
    }
    ["1d9d2f63", "unreleased"].into_iter().for_each(check_sample);
}

fn check_sample(release: &str) {
    let site = Site::new();
    site.sh(&format!("cp -R '{GOLDEN}/{release}/backup-store/.' store"));
    assert_eq!(site.complete_tags(), ["backup-golden"]);
    site.backups("verify", json!({})).unwrap();
    site.backups("show", json!({})).unwrap();
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    assert!(site.backup("new", json!({})).unwrap().contains("of which 0 B were uploaded"));
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-new"]);
}
