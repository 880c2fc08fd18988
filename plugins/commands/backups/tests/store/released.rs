//! The golden sample of the store.
use crate::site::Site;
use serde_json::json;
use std::env;

const SAMPLE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/golden/1d9d2f63/backup-store");

#[test]
#[ignore = "needs rclone"]
fn golden_store_verifies_and_restores() {
    if env::var_os("UPDATE_EXPECTED").is_some() {
        let site = Site::new();
        site.backup("golden", json!({})).unwrap();
        site.sh(&format!("rm -rf '{SAMPLE}'; cp -R store '{SAMPLE}'"));
    }
    let site = Site::new();
    site.sh(&format!("cp -R '{SAMPLE}/.' store"));
    assert_eq!(site.complete_tags(), ["backup-golden"]);
    site.backups("verify", json!({})).unwrap();
    site.backups("show", json!({})).unwrap();
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    assert!(site.backup("new", json!({})).unwrap().contains("of which 0 B were uploaded"));
}
