//! The refusals of a roll-back that depend on the store.
use crate::restores::site_with_backup;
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
