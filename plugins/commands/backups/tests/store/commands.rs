//! `backup --store` and `backups`, one after the other.
use crate::site::{DATA, Site};
use quorate_sdk::{Node, RunContext};
use serde_json::json;

#[test]
#[ignore = "needs rclone"]
fn file_is_uploaded_once_and_only_by_content() {
    let site = Site::new();
    site.sh("head -c 5000000 /dev/urandom >d2/shop/carts-01/nb-2-big-Index.db");
    assert!(site.backup("1", json!({})).unwrap().ends_with("; the backup is complete"));
    assert!(site.backup("2", json!({})).unwrap().contains("of which 0 B were uploaded"));
    // After a TRUNCATE and a restart, Cassandra uses the same name again.
    site.sh("cd d1/shop/carts-01; mv nb-1-big-Data.db old; echo new >nb-1-big-Data.db
        touch -r old nb-1-big-Data.db; rm old");
    assert!(site.backup("3", json!({})).unwrap().contains("of which 4 B were uploaded"));
    site.sh("rm -r .quorate-backups");
    assert!(site.backup("4", json!({})).unwrap().contains("of which 0 B were uploaded"));
    assert!(site.backup("5", json!({"full": true})).unwrap().contains("which 4.7 MiB were"));
    assert_eq!(site.restored_rows("backup-2").unwrap(), "one\ntwo");
    assert_eq!(site.restored_rows("backup-4").unwrap(), "new\ntwo");
    assert_eq!(site.sh("ls -A d1; ls d1/*/*/snapshots"), "shop");
}

#[test]
#[ignore = "needs rclone"]
fn damage_is_found_and_not_inherited() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    site.backups("verify", json!({})).unwrap();
    site.sh(&format!("echo onf >{}", site.object("one")));
    site.backups("verify", json!({"quick": true})).unwrap();
    assert!(site.backups("verify", json!({})).unwrap_err().message.contains("bad files: 1"));
    let failure = site.restored_rows("backup-1").unwrap_err();
    assert!(failure.message.contains("damaged SSTables in shop.carts"), "{failure}");
    site.sh(&format!("rm {}", site.object("two")));
    let failure = site.backups("verify", json!({"quick": true})).unwrap_err();
    assert!(failure.message.contains("bad files: 1"), "{failure}");
    assert!(failure.message.contains("marked as damaged: backup-"), "{failure}");
    assert_eq!(site.complete_tags(), [""; 0]);
    assert!(site.backup("2", json!({})).unwrap().contains("of which 8 B were uploaded"));
    site.backups("verify", json!({})).unwrap();
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    assert_eq!(
        site.sh(&format!(
            "cat {DATA}/* | sort; find store -type f | grep 'retired/\\|backup-1' || :"
        )),
        "idx\none\ntoc\ntwo"
    );
}

#[test]
#[ignore = "needs rclone"]
fn damaged_record_fails_verification() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    for path in [
        "lists/*/*.txt",
        "lists/*/*.json",
        "backups/*/ring.json",
        "backups/*/nodes.json",
        "backups/*/placement.txt",
    ] {
        site.sh(&format!("cd store/test; cp {path} ../sound; echo >>$(ls {path})"));
        let failure = site.backups("verify", json!({"quick": true})).unwrap_err();
        assert!(failure.message.contains("bad files") || failure.message.contains("is damaged"));
        site.sh(&format!("cd store/test; mv ../sound {path}"));
    }
    assert_eq!(site.complete_tags(), [""; 0]);
    site.backups("verify", json!({})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-1"]);
}

#[test]
#[ignore = "needs rclone"]
fn restore_checks_the_manifest_unless_its_digest_is_lost() {
    let restore_after = |path: &str| {
        let site = crate::released::released_site();
        site.sh(&format!("echo >>$(ls store/test/{path})"));
        site.restored_rows("backup-golden")
    };
    let failure = restore_after("lists/*/*.json").unwrap_err();
    assert!(failure.message.contains("missing or damaged"), "{failure}");
    assert_eq!(restore_after("backups/*/nodes.json").unwrap(), "one\ntwo");
}

#[test]
#[ignore = "needs rclone"]
fn purge_without_an_index_deletes_nothing() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    let before = site.sh("mv store/test/index index; find store | sort");
    let keep = json!({"action": "purge", "keep-last": 1});
    for stage in ["expire", "sweep"] {
        let (node, args) = site.node("job", stage, &keep);
        command_backups::run(&node, &args).unwrap_err();
    }
    assert_eq!(site.sh("find store | sort"), before);
    site.sh("mv index store/test/index");
    site.backups("purge", json!({"tag": "backup-1", "dry-run": true})).unwrap();
    assert_eq!(site.complete_tags(), ["backup-1"]);
    site.backups("purge", json!({"tag": "backup-1"})).unwrap();
    assert_eq!(site.sh("find store -type f"), "");
}

#[test]
#[ignore = "needs rclone"]
fn missing_directory_is_not_created() {
    let site = Site::new();
    let store = json!({"store": format!("file://{}/unmounted", site.machine.root)});
    assert!(site.backup("1", store).unwrap_err().message.ends_with("is it mounted?"));
    assert_eq!(site.sh("test ! -e unmounted; cat calls"), "");
}

#[test]
#[ignore = "needs rclone"]
fn scheme_uses_the_remote_of_its_name() {
    let site = Site::new();
    site.sh(r#"mkdir -p .config/rclone store/bucket
        printf '[gs]\ntype = alias\nremote = %s/store\n' "$PWD" >.config/rclone/rclone.conf"#);
    site.backup("1", json!({"store": "gs://bucket/my prefix"})).unwrap();
    assert_eq!(site.sh("ls 'store/bucket/my prefix/test/index' | wc -l"), "2");
}

#[test]
#[ignore = "needs rclone"]
fn long_index_is_read_whole() {
    let site = Site::new();
    site.backup("0", json!({})).unwrap();
    site.sh(r#"cd store/test/index; for n in $(seq 150); do for kind in started finished; do
        sed "s/backup-0/backup-$n/" backup-0.$kind.json >backup-$n.$kind.json; done; done"#);
    assert_eq!(site.complete_tags().len(), 151);
    assert_eq!(site.sh("find . -maxdepth 1 -name 'tmp.*'"), "");
}

/// On such a store, rclone takes files of equal size for equal.
#[test]
#[ignore = "needs rclone"]
fn retry_replaces_its_list_in_a_store_without_checksums() {
    let site = Site::new();
    site.sh(r#"mkdir -p .config/rclone
        printf '[safe]\ntype = crypt\nremote = %s/store\npassword = %s\n' \
            "$PWD" "$(rclone obscure word)" >.config/rclone/rclone.conf
        printf '#!/bin/sh\ncase "$*" in *--size-only*) exit 7 ;; esac\nexec %s "$@"\n' \
            "$(command -v rclone)" >gate; cp gate bin/rclone; chmod +x bin/rclone"#);
    let given = json!({"store": "safe:backups"});
    site.backup("1", given.clone()).unwrap_err();
    site.sh("rm bin/rclone");
    let (node, args) = site.node("1", "upload", &given);
    command_backup::run(&node, &args).unwrap();
    site.backups("verify", given).unwrap();
}

/// rclone reports such a directory as one that does not exist.
#[test]
#[ignore = "needs rclone"]
fn unreadable_directory_stops_a_purge() {
    let site = Site::new();
    site.backup("1", json!({})).unwrap();
    let before = site.sh("find store | sort");
    for path in ["store/test/index", "store/test/lists/token_-5"] {
        site.sh(&format!("mv {path} sound; ln -s $PWD/{path} {path}"));
        let (node, args) = site.node("job", "sweep", &json!({"action": "purge", "tag": "other"}));
        command_backups::run(&node, &args).unwrap_err();
        assert_eq!(site.sh(&format!("rm {path}; mv sound {path}; find store | sort")), before);
    }
}

#[test]
#[ignore = "needs rclone"]
fn two_files_of_one_name_are_refused() {
    let site = Site::new();
    site.sh("echo other >d2/shop/carts-01/nb-1-big-Data.db");
    assert!(site.backup("1", json!({})).unwrap_err().message.contains("nb-1-big-Data.db twice"));
}

#[test]
#[ignore = "needs rclone"]
fn node_fails_if_it_does_not_see_the_backup() {
    let site = Site::new();
    let run = |stage| {
        let (node, args) = site.node("1", stage, &json!({}));
        command_backup::run(&node, &args)
    };
    assert!(run("snapshot").unwrap_err().message.contains("all nodes need the same store"));
    run("begin").and_then(|_| run("snapshot")).unwrap();
    site.backups("purge", json!({"tag": "backup-1"})).unwrap();
    assert!(run("upload").unwrap_err().message.contains("does not see the backup"));
}

#[test]
#[ignore = "needs rclone"]
fn job_that_has_waited_checks_the_ring() {
    let site = Site::new();
    let begin = |rows: &str| {
        site.sh(&format!(
            r"printf '#!/bin/sh\nprintf {rows:?}' >'bin/{{quorate:nodetool}}'; chmod +x bin/*"
        ));
        let (node, args) = site.node("1", "begin", &json!({}));
        let context = RunContext { created_ms: 1, ..node.context().clone() };
        command_backup::run(&Node::new(&site.machine, node.facts().clone(), context), &args)
    };
    assert!(begin("UN  a\nDN  b\n").unwrap_err().message.starts_with("the ring has 2 nodes"));
    begin("UN  a\nUJ  b\n").unwrap();
}

#[test]
#[ignore = "needs rclone"]
fn error_of_rclone_has_its_cause_and_no_query() {
    let site = Site::new();
    let log = r#"2026/12/30 22:44:01 ERROR : Attempt 3/3 failed
2026/12/30 22:44:01 NOTICE: Failed to copy: Put "https://blob.example/typo?sv=1&sig=hunter2"
--------
RESPONSE 404: 404 The specified container does not exist.
--------
<Error>
  <Code>ContainerNotFound</Code>
</Error>
--------"#;
    site.sh(&format!("echo '{log}' >log; echo 'cat log >&2; exit 1' >bin/rclone; chmod +x bin/*"));
    let message = site.backup("1", json!({})).unwrap_err().message;
    let cause = "rclone copy failed: Failed to copy: Put \"https://blob.example/typo\"; \
                 RESPONSE 404: 404 The specified container does not exist.";
    assert!(message.ends_with(cause), "{message}");
}

#[test]
#[ignore = "needs rclone"]
fn well_known_error_of_a_bucket_names_its_cure() {
    let site = Site::new();
    site.sh("echo 'cat log >&2; exit 1' >bin/rclone; chmod +x bin/*");
    let kms = "server_side_encryption = aws:kms, and sse_kms_key_id to its key, in the remote in \
               each node's rclone.conf";
    for (error, cure) in [
        (r#"corrupted on transfer: md5 hash differ "76" vs "57""#, kms),
        (r#"corrupted on transfer: md5 hashes differ src(s) "76" vs dst(d) "57""#, kms),
        ("AccessDenied: not authorized to perform: kms:GenerateDataKey", "the bucket's key"),
        ("The object was stored using a form of Server Side Encryption.", "sse_customer_key"),
        ("api error AuthorizationHeaderMalformed", "set the bucket's region"),
        ("api error RequestTimeTooSkewed", "correct this node's clock"),
        ("x509: certificate signed by unknown authority", "add the CA"),
        ("NoCredentialProviders: no valid providers in chain", "give the machine a role"),
        ("api error InvalidAccessKeyId", "renew the keys"),
        ("api error AccessDenied", "env_auth = true"),
    ] {
        let request = "x".repeat(400);
        site.sh(&format!("echo '2026/12/30 22:44:01 Failed to copy: {request}: {error}' >log"));
        let message = site.backup("1", json!({"store": "remote:b"})).unwrap_err().message;
        assert!(message.contains(cure), "{message}");
    }
}
