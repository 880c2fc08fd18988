//! The `undo` note, and the job that its arguments start.
use crate::{OLD, YAML, assert_contains, file, machine, machine::MockNode, plan, settled};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Runs `check` as the job `a`, and returns its note.
fn planned_note(node: &MockNode, change: &Value) -> Value {
    node.state().job = Some("a");
    let summary = node.run("check", change);
    assert!(summary.starts_with("done") && !summary.contains("hunter2"), "{summary}");
    let note = json!(node.state().notes[0]);
    assert_eq!(note["planned"], true);
    note
}

/// Makes the change and undoes it, which must bring back every line. Returns the undo's arguments.
fn round_trip(node: &MockNode, change: &Value) -> Value {
    let lines = || {
        let set = |text: &str| BTreeSet::from_iter(text.lines().map(String::from));
        BTreeMap::from_iter(settled(node).into_iter().map(|(path, text)| (path, set(&text))))
    };
    node.state().start();
    let (before, undo) = (lines(), planned_note(node, change)["arguments"].take());
    assert_contains(&node.run("roll", change), "done: configured");
    node.state().job = Some("b");
    assert_contains(&node.run("roll", &undo), "done: configured");
    assert_eq!(lines(), before);
    assert_contains(&node.run("check", &undo), "skipped");
    assert!(node.state().notes.is_empty());
    undo
}

#[test]
fn undo_brings_back_values_options_and_files() {
    let copies = ["jvm-server.options.quorate-a", "jvm17-server.options.quorate-a"];
    for (change, undo) in [
        (
            json!({"set": ["concurrent_reads=64", "concurrent_writes=8"]}),
            json!({"set": ["concurrent_reads=32"], "unset": ["concurrent_writes"]}),
        ),
        (json!({"unset": ["concurrent_reads"]}), json!({"set": ["concurrent_reads=32"]})),
        (
            json!({"set": ["read_request_timeout=9s"]}),
            json!({"set": ["read_request_timeout_in_ms=5000"]}),
        ),
        (
            json!({"set": ["client_encryption_options.enabled=true"]}),
            json!({"unset": ["client_encryption_options.enabled"]}),
        ),
        (json!({"jvm": ["-Da=1"], "unset": ["-ea"]}), json!({"jvm": ["-ea"], "unset": ["-Da=1"]})),
        // Only one of the two files had this option.
        (json!({"jvm": ["-Xmx8G"]}), json!({"restore-file": copies})),
        (json!({"file": file("keys", "store")}), json!({"remove-file": ["store"]})),
        (json!({"remove-file": ["jvm17-server.options"]}), json!({"restore-file": [copies[1]]})),
    ] {
        assert_eq!(round_trip(&machine(), &change), undo);
    }
}

#[test]
fn undo_of_a_new_child_keeps_a_later_sibling() {
    let (node, change) = (machine(), json!({"set": ["client_encryption_options.enabled=true"]}));
    let undo = planned_note(&node, &change)["arguments"].take();
    let later = json!({"set": ["client_encryption_options.optional=true"]});
    for (job, arguments) in [("a", change), ("b", later), ("c", undo)] {
        node.state().job = Some(job);
        assert_contains(&node.run("roll", &arguments), "done: configured");
    }
    let text = &settled(&node)[YAML];
    assert!(text.contains("optional: true") && !text.contains(" enabled: true"), "{text}");
}

#[test]
fn old_secrets_stay_on_the_node() {
    let audit = format!("{OLD}audit_logging_options:\n  archive_command: send hunter2\n");
    let ldap = format!("{OLD}authenticator:\n  parameters:\n    bind: hunter2\n");
    let tls = format!("{OLD}client_encryption_options:\n  api_key: hunter2\n");
    for (path, text, change) in [
        (YAML, &*audit, json!({"set": ["audit_logging_options.archive_command=none"]})),
        (YAML, &*ldap, json!({"unset": ["authenticator"]})),
        ("/c/jvm-server.options", "-Dlicence=hunter2\n", json!({"jvm": ["-Dlicence=none"]})),
        ("/c/jvm-server.options", "-DlicenseKey=hunter2\n", json!({"jvm": ["-DlicenseKey=none"]})),
        (YAML, &*tls, json!({"unset": ["client_encryption_options"]})),
        (YAML, &*tls, json!({"set": ["client_encryption_options.api_key=none"]})),
        (
            "/c/jvm-server.options",
            "-ea\n-Da.password=hunter2\n",
            json!({"unset": ["-Da.password"]}),
        ),
    ] {
        let node = machine();
        node.state().set(path, text);
        let copy = format!("{}.quorate-a", &path["/c/".len()..]);
        assert_eq!(round_trip(&node, &change), json!({"restore-file": [copy]}));
    }
}

#[test]
fn copy_of_a_later_attempt_is_found() {
    let node = machine();
    node.state().set("/c/store", "old keys");
    node.state().retries = 2;
    let undo = round_trip(&node, &json!({"file": file("keys", "store")}));
    assert_eq!(undo, json!({"restore-file": ["store.quorate-a"]}));
}

#[test]
fn jmx_undoes_only_a_value_that_the_file_had() {
    let (node, change) = (machine(), json!({"set": ["concurrent_compactors=4"], "apply": "jmx"}));
    let uses_jmx = || planned_note(&node, &change)["keep"].to_string().contains("apply");
    assert!(!uses_jmx());
    node.state().set(YAML, "concurrent_compactors: 2\n");
    assert!(uses_jmx());
}

#[test]
fn irreversible_change_has_only_a_reason() {
    let note = planned_note(&machine(), &json!({"set": ["commitlog_directory=/new"]}));
    assert_eq!(note["arguments"], json!({}));
    assert_eq!(note["text"], "changing commitlog_directory is irreversible");
}

#[test]
fn missing_copy_and_essential_file_are_refused() {
    let check = |change| machine().run("check", &change);
    assert_contains(&check(json!({"restore-file": ["x.quorate-a"]})), "there is no /c/x.quorate-a");
    assert_contains(&check(json!({"remove-file": [YAML]})), "Cassandra needs this file");
    let failure = plan(json!({"restore-file": ["x"]})).unwrap_err();
    assert_contains(&failure.message, "takes FILE.quorate-JOB");
}

#[test]
fn unknown_key_comes_back() {
    let node = machine();
    node.state().set(YAML, &format!("{OLD}patched_in: 1\n"));
    let undo = round_trip(&node, &json!({"unset": ["patched_in"]}));
    assert_eq!(undo, json!({"restore-file": ["cassandra.yaml.quorate-a"]}));
}

#[test]
fn target_of_a_link_is_not_removed() {
    let node = machine();
    node.state().set("/c/store", "keys");
    let target = node.state().files["/c/store"].clone();
    node.state().files.insert("/c/link".into(), target);
    assert_contains(&node.run("roll", &json!({"remove-file": ["link"]})), "is a symbolic link");
    assert!(node.state().text("/c/store").is_some());
}
