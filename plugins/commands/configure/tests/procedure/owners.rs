//! Owners of sent files, and `node.sh` on real files.
use crate::{assert_contains, file, machine};
use serde_json::json;
use std::{fs, os::unix::fs::MetadataExt, process::Command};

#[test]
fn new_file_is_readable_by_cassandra() {
    for (rest, path, owner) in [
        ("store:600", "/c/store", "7:8"),
        ("/c/store:640", "/c/store", "0:8"),
        ("store:644", "/c/store", "0:0"),
        ("/o/a:b:0640:5:6", "/o/a:b", "5:6"),
        ("/etc/cron.d/job:600", "/etc/cron.d/job", "0:0"),
    ] {
        let (node, args) = (machine(), json!({"file": file("keys", rest)}));
        assert_contains(&node.run("check", &args), "done");
        assert_eq!(node.state().warnings.len(), usize::from(path.contains("cron")), "{rest}");
        assert_contains(&node.run("roll", &args), "done");
        assert_eq!(node.state().owner(path), owner, "{rest}");
    }
}

#[test]
fn retry_sets_the_owner_of_a_created_file() {
    let node = machine();
    node.state().set("/c/store.quorate-was-absent", "");
    node.state().set("/c/store", "keys");
    assert_contains(&node.run("roll", &json!({"file": file("keys", "store:600")})), "done");
    assert_eq!(node.state().owner("/c/store"), "7:8");
}

#[test]
fn roll_back_restores_the_owner() {
    let (node, args) = (machine(), json!({"file": file("bad", "store:644:5:6")}));
    node.state().set("/c/store", "keys");
    assert_contains(&node.run("check", &args), "owner 0:0 -> 5:6");
    assert_contains(&node.run("roll", &args), "rolled back, healthy");
    assert_eq!(node.state().owner("/c/store"), "0:0");
}

fn sh(words: &[&str]) -> Result<String, String> {
    let script = include_str!("../../src/node.sh");
    let end = Command::new("sh").args(["-c", script, "sh"]).args(words).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap().trim().to_owned();
    if end.status.success() { Ok(text(end.stdout)) } else { Err(text(end.stderr)) }
}

#[test]
fn script_lists_only_files_of_a_java() {
    let dir = tempfile::Builder::new().prefix("a *").tempdir().unwrap();
    let list = || sh(&["list", dir.path().to_str().unwrap()]).unwrap();
    assert_eq!(list(), "files");
    for name in ["jvm-server", "jvm21-server", "jvm8-server", "jvm8-clients", "jvm8 old-server"] {
        fs::write(dir.path().join(format!("{name}.options")), "").unwrap();
    }
    assert_eq!(list(), "files jvm21-server.options jvm8-server.options");
}

#[test]
fn script_resolves_and_sets_owners() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    let owner = || fs::metadata(path).map(|it| format!("{}:{}", it.uid(), it.gid())).unwrap();
    assert_contains(&sh(&["owner", path, "no-such-user", ""]).unwrap_err(), "no user no-such-user");
    assert_contains(
        &sh(&["owner", path, "root", "no-such-group"]).unwrap_err(),
        "no group no-such-group",
    );
    if !owner().starts_with("0:") {
        return assert_contains(&sh(&["owner", path, "root", ""]).unwrap_err(), "--sudo");
    }
    sh(&["chown", path, "1:2"]).unwrap();
    assert_eq!(sh(&["account", "/absent", path]).unwrap(), "1:2");
    assert_eq!(sh(&["owner", path, "root", ""]).unwrap(), "1:2 0:0");
    assert_eq!(sh(&["owner", path, "", "root"]).unwrap(), "1:2 1:0");
    sh(&["chown-like", path, "/"]).unwrap();
    assert_eq!(owner(), "0:0");
}
