//! Encrypted stores, and stores that a job may only read.
use crate::{released::GOLDEN, site::Site};
use quorate_backup_store::StoreOptions;
use quorate_node_data::answer;
use serde_json::{Value, json};

pub(crate) const KEY: &str = "this-key-is-public-and-only-for-tests";
const OTHER_KEY: &str = "another-key-that-is-only-for-the-tests";
const PREPARE: &str = "open_store; prepare_store";

fn with_key(key: Option<&str>) -> Value {
    key.map_or(json!({}), |key| json!({"encrypt-key-from": key}))
}

/// Runs shell code as a step. Returns its output, or the message of its failure.
fn step(site: &Site, key: Option<&str>, code: &str) -> Result<String, String> {
    let (node, args) = site.node("job", "list", &with_key(key));
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");
    answer(store.step("", "eval", &[code.into()])).map_err(|failure| failure.message)
}

fn assert_refused(site: &Site, key: Option<&str>, code: &str, why: &str) {
    let message = step(site, key, code).unwrap_err();
    assert!(message.contains(why), "{message}");
}

fn golden_site() -> Site {
    let site = Site::new();
    site.sh(&format!("cp -R '{GOLDEN}/93571e54/encrypted-store/.' store"));
    site
}

#[test]
#[ignore = "needs rclone"]
fn backup_shows_no_name_content_or_key() {
    let site = Site::new();
    site.sh(r#"printf '#!/bin/sh\necho "$*" >>"$HOME/argv"\nexec %s "$@"\n' \
        "$(command -v rclone)" >gate; cp gate bin/rclone; chmod +x bin/rclone"#);
    assert!(site.backup("1", with_key(Some(KEY))).unwrap().contains("is complete"));
    let plain = "'token_\\|backup-1\\|carts'";
    assert_eq!(site.sh(&format!("find store | grep {plain} || grep -rl {plain} store || :")), "");
    let leaks = r#"export RCLONE_VERBOSE=2 RCLONE_LOG_FILE=debug; open_store; env >environment
        grep -rlF -e "$store_key" -e "$obscured_key" . || :"#;
    assert_eq!(step(&site, Some(KEY), leaks).unwrap(), "");
}

#[test]
#[ignore = "needs rclone"]
fn keys_are_told_apart_even_without_the_marker() {
    let site = golden_site();
    for loss in [":", "truncate -s 100 store/test/index", "rm store/test/index"] {
        site.sh(loss);
        assert_refused(&site, Some(OTHER_KEY), PREPARE, "wrong key");
        for failure in [site.backup("1", json!({})), site.backups("list", json!({}))] {
            let failure = failure.unwrap_err();
            assert!(failure.message.contains("give their key"), "{loss}");
            assert_eq!(failure.details().remedy, Some(quorate_sdk::Remedy::CorrectArgument));
        }
    }
    step(&site, Some(KEY), PREPARE).unwrap();
    site.sh("grep ^key-check store/test/index; find store/test -type f -delete");
    step(&site, Some(OTHER_KEY), PREPARE).unwrap();
    site.sh("rm -r store/test; mkdir -p store/test/index");
    assert_refused(&site, Some(KEY), PREPARE, "not encrypted");
}

#[test]
#[ignore = "needs rclone"]
fn golden_marker_accepts_its_key() {
    let output = step(&golden_site(), Some(KEY), "open_store; check_key; echo $marker").unwrap();
    assert_eq!(output.split_whitespace().count(), 2);
}

#[test]
#[ignore = "needs rclone"]
fn undecryptable_file_is_the_only_damage() {
    let site = golden_site();
    // The four objects have 4 bytes each, and 48 more when they are encrypted.
    site.sh("set -- $(find store -type f -size 52c)
        printf XXXX | dd of=$1 bs=1 seek=48 conv=notrunc; truncate -s 40 $2; : >$3.partial");
    let failure = site.backups("verify", with_key(Some(KEY))).unwrap_err();
    assert!(failure.message.contains("bad files: 2"), "{failure}");
    assert!(site.read("report").unwrap().contains("DAMAGED: backup-golden"));

    // The damage mark has 16 bytes.
    site.sh("truncate -s 50 $(find store -type f -size 64c)");
    let index = "open_store; get_directory index copy; find copy -size 0; ls copy | wc -l";
    let expected = "copy/backup-golden.damaged.token_-5.json\n3\n";
    assert_eq!(step(&site, Some(KEY), index).unwrap(), expected);
}

#[test]
#[ignore = "needs rclone"]
fn undecryptable_list_stops_the_sweep_until_it_is_marked() {
    let site = golden_site();
    site.sh("truncate -s -9 $(find store -type f -size 517c)");
    let given = json!({"action": "purge", "keep-last": 1, "encrypt-key-from": KEY});
    let (node, args) = site.node("job", "sweep", &given);
    let failure = command_backups::run(&node, &args).unwrap_err();
    assert!(failure.message.contains("verify --quick --tag backup-golden"), "{failure}");
    step(&site, Some(KEY), "open_store; echo backup-golden | mark_names token_-5 {}").unwrap();
    command_backups::run(&node, &args).unwrap();
    assert_eq!(site.sh("find store -type f -size 52c"), "");
}

#[test]
#[ignore = "needs rclone"]
fn marker_gives_way_to_a_plain_backup() {
    let site = Site::new();
    // As in a bucket, the directory appears beside the file.
    let race = r#"ls() { command ls "$@"; echo index/; }"#;
    assert_refused(&site, Some(KEY), &format!("{race}; {PREPARE}"), "read them without");
    assert_eq!(site.sh("find store"), "store\nstore/test");
}

#[test]
#[ignore = "needs rclone"]
fn read_only_store_refuses_writes() {
    let site = Site::new();
    site.sh("mkdir -p store/test/index; echo old >store/test/index/a; echo a >a");
    let (node, args) = site.node("job", "list", &json!({}));
    let store = StoreOptions::require(&args).unwrap().open(&node, "test").read_only();
    let run = |code: &str| answer(store.step("", "eval", &[format!("open_store; {code}")]));
    for code in ["put_records a index", "delete_files index a", "remove_directory index"] {
        assert!(run(code).unwrap_err().message.contains("only reads the store"), "{code}");
    }
    assert_eq!(run("get_directory index \"$PWD/copy\"; cat copy/a").unwrap(), "old\n");
}
