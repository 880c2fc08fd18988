//! Corrupt SSTables on the node, and archived objects in the store.
use crate::site::Site;
use serde_json::json;

#[test]
#[ignore = "needs rclone"]
fn corrupt_sstable_is_in_no_complete_backup() {
    let site = Site::new();
    // Without a digest, the file gets into the store and the cache as with an older quorate.
    site.backup("1", json!({})).unwrap();
    assert_eq!(site.sh("cat store/test/backups/backup-1/nodes/*.tables"), "shop.carts 16");
    site.sh("printf 4162300063 | tee d1/shop/carts-01/nb-1-big-Digest.crc32 \
        >d2/shop/carts-01/nb-2-big-Digest.crc32");
    for job in ["2", "3"] {
        assert_eq!(site.backup(job, json!({})).unwrap_err().code, "corrupt");
    }
    let named = site.sh("cd store/test; test -f index/backup-3.finished.json
        cat backups/backup-3/nodes/*.corrupt");
    assert_eq!(named, "shop/carts-01/nb-2-big-Data.db");
    for tag in ["backup-1", "backup-3"] {
        site.backups("verify", json!({"tag": tag})).unwrap_err();
    }
    assert_eq!(site.complete_tags(), [""; 0]);
}

#[test]
#[ignore = "needs rclone"]
fn archived_object_is_not_reused() {
    let site = Site::new();
    site.sh("truncate -s 200K d1/shop/carts-01/nb-1-big-Data.db");
    site.backup("1", json!({})).unwrap();
    site.sh(r#"cat >bin/rclone <<'END'
#!/bin/sh
PATH=${PATH#*:}
read -r tier error <"$HOME/tier"
case $* in
*sptT*) rclone "$@" | sed "/^204800;/s/;[^;]*;[^;]*$/;2020-01-01 00:00:00;$tier/" ;;
*--head*) echo "$error" >&2 ;;
*) exec rclone "$@" ;;
esac
END
chmod +x bin/rclone"#);
    for (job, tier, copies) in [
        ("2", "INTELLIGENT_TIERING", "1"),
        ("3", "INTELLIGENT_TIERING InvalidObjectState", "2"),
        ("4", "GLACIER", "3"),
    ] {
        site.sh(&format!("echo {tier} >tier"));
        site.backup(job, json!({})).unwrap();
        assert_eq!(site.sh("find store -size 200k | wc -l"), copies, "{tier}");
    }
}
