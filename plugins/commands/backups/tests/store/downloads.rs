//! Transfers of large objects, which downloads hash on their way to the disk.
use crate::site::{DATA, Site};
use quorate_backup_store::{DOWNLOAD_SCRIPT, StoreOptions};
use quorate_sdk::Failure;
use serde_json::json;

const LARGE: &str = "a large SSTable";

/// Makes a backup with one object that counts as large, and notes rclone's verbs from then on.
fn site_with_backup() -> Site {
    let site = Site::new();
    site.sh(&format!("cd d1/shop/carts-01; echo {LARGE} | tee nb-3-big-Data.db nb-4-big-Data.db"));
    site.backup("1", json!({})).unwrap();
    wrap(&site, "rclone", r#"echo "$3" >>"$HOME/verbs"; real "$@""#);
    site
}

/// Replaces a program by a line of shell, in which `real` is the program.
fn wrap(site: &Site, program: &str, line: &str) {
    let head = format!("#!/bin/sh\nreal() {{ PATH=${{PATH#*:}} {program} \"$@\"; }}");
    site.sh(&format!("cat >bin/{program} <<'END'\n{head}\n{line}\nEND\nchmod +x bin/{program}"));
}

fn run(site: &Site, line: &str) -> Result<String, Failure> {
    let (node, args) = site.node("job", "download", &json!({"bandwidth": "9M"}));
    let store = StoreOptions::require(&args).unwrap().open(&node, "test");
    let script = format!("{DOWNLOAD_SCRIPT}main() {{ open_store; {line}; }}\n");
    let call = store.step(&script, "main", &[]).env("TAG", "backup-1").env("PART", "token_-5");
    call.check()?.stdout.text()
}

/// Downloads the two large files after `setup`, checks them, and returns rclone's verbs.
fn download(site: &Site, setup: &str) -> Result<String, Failure> {
    site.sh(": >verbs; grep 'nb-[34]-' store/test/lists/*/backup-1.txt >list");
    run(site, &format!("lane_bytes=16 large_bytes=16; {setup}; download_files list \"$PWD/out\""))?;
    assert_eq!(site.sh("cat out/shop/*/*"), format!("{LARGE}\n{LARGE}"));
    assert_eq!(site.sh("stat -c %i out/shop/*/* | uniq | wc -l"), "2");
    Ok(site.sh("grep -v hashsum verbs | xargs"))
}

#[test]
#[ignore = "needs rclone"]
fn large_object_is_read_once_and_kept_for_a_retry() {
    let site = site_with_backup();
    let no_second_read = r#"hash_large_files() { [ ! -s "$2" ]; }"#;
    assert_eq!(download(&site, no_second_read).unwrap(), "cat");
    assert_eq!(download(&site, "echo A LARGE SSTABLE | tee out.objects/*").unwrap(), "copy copy");
    let killed = "truncate -s 7 out.objects/*; echo half >out.objects/a.partial";
    assert_eq!(download(&site, killed).unwrap(), "cat");
    assert_eq!(site.sh("ls out.objects | wc -l"), "1");
    // The store's copy is not read again, also on a node without openssl and perl.
    site.sh(&format!("echo A LARGE SSTABLE >{}", site.object(LARGE)));
    wrap(&site, "openssl", "exit 127");
    wrap(&site, "perl", "exit 126");
    assert_eq!(download(&site, ":").unwrap(), "copy");
    let message = download(&site, "rm out.objects/*").unwrap_err().message;
    assert!(message.contains("nb-3-big-Data.db is damaged in the store"), "{message}");
}

#[test]
#[ignore = "needs rclone"]
fn failed_or_short_transfer_is_not_verified() {
    let site = site_with_backup();
    for fault in [
        r#"tee() { cat; echo A LARGE SSTABLE >"$1"; false; }"#,
        r#"tee() { cat; echo a large >"$1"; }"#,
        r#"tee() { head -c 7 | command tee "$1"; }"#,
    ] {
        assert_eq!(download(&site, &format!("rm -rf out.objects; {fault}")).unwrap(), "cat copy");
    }
    // Neither a fault of the node nor an outage says anything about the backup.
    let message = download(&site, "sha256=false has_chosen_sha256=yes").unwrap_err().message;
    assert!(message.contains("cannot read a file"), "{message}");
    let message = download(&site, "sha256=true has_chosen_sha256=yes").unwrap_err().message;
    assert!(message.contains("cannot write the digests"), "{message}");
    wrap(&site, "rclone", "printf 'a large'; echo 'connection reset' >&2; exit 5");
    let message = download(&site, "rm out.objects/*").unwrap_err().message;
    assert!(message.contains("rclone copy failed: connection reset"), "{message}");
    assert_eq!(site.sh("find store -name '*damaged*'"), "");
}

#[test]
#[ignore = "needs rclone"]
fn lanes_share_the_bandwidth_by_their_bytes() {
    let sizes = "90000000000 6000000000 3000000000 5";
    let lanes = run(&Site::new(), &format!("printf '%s object\\n' {sizes} | plan_lanes"));
    assert_eq!(lanes.unwrap(), "1 6144.001K\n2 3072.001K\n");
}

#[test]
#[ignore = "needs rclone"]
fn large_upload_is_named_by_its_digest() {
    let site = Site::new();
    let file = "d2/shop/carts-01/nb-3-big-Data.db";
    for job in ["1", "2"] {
        site.sh(&format!("rm -f {file}; echo {job} >{file}; truncate -s 4M {file}"));
        site.backup(job, json!({})).unwrap();
        site.sh(&format!("cmp {file} {DATA}/$(sha256sum <{file} | cut -c -64).*"));
        wrap(&site, "openssl", "exit 127");
    }
}

#[test]
#[ignore = "needs rclone"]
fn lane_does_not_list_the_other_objects() {
    let site = site_with_backup();
    wrap(&site, "rclone", r#"real "$@" -vv --log-file "$HOME/log""#);
    download(&site, ":").unwrap();
    let log = site.read("log").unwrap();
    assert!(log.contains(r#""cat""#) && !log.contains("Excluded"), "{log}");
}

#[test]
#[ignore = "needs rclone"]
fn first_upload_lists_once_and_compares_checksums() {
    let site = Site::new();
    let note = r#"case $* in *--size-only*) echo "$*" >>"$HOME/upload" ;; esac; real "$@""#;
    wrap(&site, "rclone", note);
    site.backup("1", json!({})).unwrap();
    let words = site.read("upload").unwrap();
    assert!(words.contains("--no-traverse=false"), "{words}");
    assert!(!words.contains("--ignore-checksum"), "{words}");
}
