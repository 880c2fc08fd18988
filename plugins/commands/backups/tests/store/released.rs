//! The golden sample of the store.
use crate::site::Site;
use serde_json::json;

#[test]
#[ignore = "needs rclone"]
fn golden_store_verifies_and_restores() {
    let (site, root) = (Site::new(), env!("CARGO_MANIFEST_DIR"));
    site.sh(&format!("cp -R '{root}/../../../tests/golden/unreleased/backup-store/.' store"));
    assert_eq!(site.complete_tags(), ["backup-golden"]);
    site.backups("verify", json!({})).unwrap();
    site.backups("show", json!({"schema": true})).unwrap();
    assert_eq!(site.restored_rows("backup-golden").unwrap(), "one\ntwo");
    assert!(site.backup("new", json!({})).unwrap().contains("of which 0 B were uploaded"));
}
