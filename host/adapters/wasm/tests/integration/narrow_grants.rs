//! The guest `widens` oversteps each list of its manifest, and the rules for secrets.
use crate::support::{FakeCalls, engine, hostile, input, load, lock, run};
use quorate_contract::Permission;
use quorate_wasm::{GuestLimits, Permissions};
use serde_json::json;
use std::sync::atomic::Ordering;

/// Asserts the code of each call, and that only allowed calls leave the sandbox. Returns those.
async fn assert_codes(granted: &[Permission], cases: &[(&str, &str)]) -> Vec<String> {
    let (engine, permissions) = (engine(GuestLimits::default()), Permissions::with_grants(granted));
    let command = {
        let _lock = lock("widens");
        engine.load_with_permissions("widens", hostile("widens"), permissions).await.unwrap()
    };
    let mut passed = Vec::new();
    for (code, call) in cases {
        let calls = FakeCalls::new();
        run(&command, input("UN", json!({ "call": [call] })), &calls).await;
        let lines = calls.lines().join("\n");
        assert!(lines.contains(&format!("result: {code}")), "{call}: {lines}");
        assert!(!lines.contains("hunter2"), "{lines}");
        assert_eq!(calls.calls().len(), usize::from(*code == "ok"), "{call}: {lines}");
        passed.extend(calls.calls());
    }
    passed
}

/// Returns the calls as they leave the sandbox during a replay.
async fn replayed_calls(calls: &[&str]) -> Vec<String> {
    let (command, replay) =
        (load(&engine(GuestLimits::default()), "widens").await, FakeCalls::new());
    replay.is_replay.store(true, Ordering::SeqCst);
    run(&command, input("UN", json!({ "call": calls })), &replay).await;
    replay.calls()
}

#[tokio::test]
async fn only_listed_nodetool_commands_run() {
    let cases = [
        ("ok", "nodetool|status|-r|shop"),
        ("denied", "nodetool|drain"),
        ("denied", "nodetool|flush|status"),
        ("denied", "nodetool|statusbinary"),
        ("denied", "nodetool|Status"),
        ("denied", "nodetool|status drain"),
        ("invalid", "nodetool|-u|status|drain"),
        ("invalid", "nodetool|--|drain"),
        ("invalid", "nodetool||drain"),
    ];
    assert_codes(&[], &cases).await;
}

#[tokio::test]
async fn only_listed_tables_are_read() {
    let cases = [
        ("ok", "query|SELECT * FROM System_Views.clients"),
        ("ok", r#"query|SELECT * FROM "shop" . notes"#),
        ("ok", "query|DESCRIBE TABLE shop.items"),
        ("denied", "query|SELECT * FROM shop.items2"),
        ("denied", "query|SELECT * FROM system_views2.clients"),
        ("denied", r#"query|SELECT * FROM shop."Items""#),
        ("denied", "query|SELECT * /* FROM shop.items */ FROM shop.users"),
        ("denied", "query|SELECT * FROM system_views"),
        ("denied", "query|DESCRIBE KEYSPACE shop"),
        ("denied", "query|DESCRIBE SCHEMA"),
        ("denied", "query|LIST ROLES"),
        ("invalid", "query|TRUNCATE shop.items"),
    ];
    assert_codes(&[], &cases).await;
}

#[tokio::test]
async fn only_listed_beans_are_read() {
    let cases = [
        ("ok", "names|*:*"),
        ("ok", "beans|d:name=ReadLatency,scope=t,type=Table"),
        ("denied", "beans|d:type=Table,name=Read|d:type=Table,name=Write"),
        ("denied", r#"beans|d:name=Read,scope="t,type=Table""#),
        ("denied", "beans|java.lang:type=Memory"),
        ("denied", "names|java.lang:*"),
        ("invalid", "beans|d:type=Table,name=Read,type=Other"),
        ("invalid", "beans|d:type=Table,name=Read*"),
    ];
    let passed = assert_codes(&[], &cases).await;
    assert!(passed[0].contains(r#"within: Some(["d:type=Table,name=Read*,*"])"#), "{passed:?}");
    assert_eq!(replayed_calls(&[cases[0].1, cases[1].1]).await, passed);
}

#[tokio::test]
async fn only_listed_operations_are_invoked() {
    let cases = [("ok", "bulk-load|/k/t"), ("denied", "terminate"), ("invalid", "bulk-load|k/t")];
    assert_codes(&[Permission::NodetoolFiles], &cases).await;
    assert_codes(&[], &[("denied", cases[0].1)]).await;
}

#[tokio::test]
async fn operation_is_no_action_and_is_denied_in_a_dry_run() {
    let engine = engine(GuestLimits { actions: 2, ..GuestLimits::default() });
    let command = {
        let _lock = lock("widens");
        engine
            .load_with_permissions("widens", hostile("widens"), Permissions::Bundled)
            .await
            .unwrap()
    };
    for (stage, expected) in [("load", 5), ("preview", 0)] {
        let (operations, calls) = (["terminate"; 5], FakeCalls::new());
        let mut input = input("UN", json!({ "call": operations }));
        input.context.stage = stage.into();
        run(&command, input, &calls).await;
        assert_eq!(calls.calls().len(), expected, "{stage}");
    }
}

#[tokio::test]
async fn unavailable_read_is_no_action() {
    let engine = engine(GuestLimits { actions: 2, ..GuestLimits::default() });
    let command = load(&engine, "widens").await;
    for (name, expected) in [("Read", 2), ("ReadUnavailable", 5)] {
        let (reads, calls) = (vec![format!("beans|d:type=Table,name={name}"); 5], FakeCalls::new());
        run(&command, input("UN", json!({ "call": reads })), &calls).await;
        assert_eq!(calls.calls().len(), expected, "{name}");
    }
}

#[tokio::test]
async fn only_writable_tables_change() {
    let batch =
        |rest| format!("execute|BEGIN BATCH DELETE FROM shop.notes WHERE a = 1{rest} APPLY BATCH");
    let cases = [
        ("ok", "execute|TRUNCATE shop.notes"),
        ("ok", &batch(";")),
        ("denied", &batch("; INSERT INTO shop.items (a) VALUES (1)")),
        ("denied", &batch("UPDATE shop.items SET b = 1 WHERE a = 1")),
        ("denied", "execute|DROP TABLE shop.items"),
        ("denied", "execute|DROP KEYSPACE shop"),
        ("denied", "execute|GRANT ALL ON shop.notes TO eve"),
        ("denied", "execute|ALTER ROLE eve WITH PASSWORD = {quorate:secret:key}"),
    ];
    assert_codes(&[], &cases).await;
}

#[tokio::test]
async fn only_listed_directories_are_read() {
    let cases = [
        ("ok", "read|/nowhere/ro/a"),
        ("ok", "peer-read|/nowhere/rw/a/b"),
        ("denied", "stat|/nowhere"),
        ("denied", "read|/nowhere/root"),
        ("denied", "read|/nowhere/ro/../a"),
        ("denied", "peer-read|/nowhere/a"),
        ("denied", "peer-read|/nowhere/rw/a/../../b"),
        ("denied", "copy|/nowhere/a|/nowhere/rw/a"),
    ];
    let passed = assert_codes(&[], &cases).await;
    assert!(passed.iter().all(|call| call.contains(r#"writable: {"/nowhere/rw"}"#)), "{passed:?}");

    // A replay without the node's limits would diverge.
    assert_eq!(replayed_calls(&[cases[0].1, cases[1].1]).await, passed);
}

#[tokio::test]
async fn only_writable_directories_change() {
    let cases = [
        ("ok", "write|/nowhere/rw/a|/nowhere/rw/b"),
        ("ok", "copy|/nowhere/ro/a|/nowhere/rw/a"),
        ("denied", "write|/nowhere/ro/a|/nowhere/rw/b"),
        ("denied", "write|/nowhere/rw/a|/nowhere/ro/b"),
        ("denied", "copy|/nowhere/rw/a|/nowhere/ro/a"),
        ("denied", "put|/nowhere/rw/../ro/a"),
        ("denied", "remove|/nowhere/ro/a"),
    ];
    assert_codes(&[], &cases).await;
}

#[tokio::test]
async fn writable_directories_allow_no_setuid_or_setgid_bit() {
    let cases = [
        ("ok", "chmod|/nowhere/rw/a|0755"),
        ("ok", "chmod|/nowhere/rw/a|1777"),
        ("denied", "chmod|/nowhere/rw/a|4755"),
        ("denied", "chmod|/nowhere/rw/a|2755"),
        ("denied", "chmod|/nowhere/rw/a|6777"),
    ];
    assert_codes(&[], &cases).await;
}

/// The rule is the same for a bundled command, which has no other limits.
#[tokio::test]
async fn own_dry_run_denies_each_known_change() {
    let engine = engine(GuestLimits::default());
    let command = {
        let _lock = lock("widens");
        engine.load_with_permissions("widens", hostile("widens"), Permissions::Bundled).await
    };
    let command = command.unwrap();
    let changes = [
        "nodetool|disablebinary",
        "nodetool|drain",
        "reboot",
        "terminate",
        "execute|TRUNCATE shop.notes",
        "write|/nowhere/a|/nowhere/b",
        "put|/nowhere/a",
        "copy|/nowhere/a|/nowhere/b",
        "remove|/nowhere/a",
    ];
    let harmless = [
        "nodetool|status",
        "query|SELECT * FROM shop.notes",
        "read|/nowhere/a",
        "try-write|/nowhere/a",
        // `backups purge --dry-run` removes the file in which a script has left its answer.
        "script",
        "remove|/nowhere/a",
    ];
    for (call, value, is_replay, passed) in [
        (&changes[..], "yes", false, 0),
        (&changes[..], "no", false, changes.len()),
        (&changes[..], "yes", true, changes.len()),
        (&harmless[..], "yes", false, harmless.len()),
    ] {
        let calls = FakeCalls::new();
        calls.is_replay.store(is_replay, Ordering::SeqCst);
        run(&command, input("UN", json!({"call": call, "dry-run": value})), &calls).await;
        assert_eq!(calls.calls().len(), passed, "{:?}", calls.lines());
    }
}

#[tokio::test]
async fn secret_needs_its_grant_and_a_listed_variable() {
    let (variable, stdin) = ("env|KEY|{quorate:secret:key}", "stdin|{quorate:secret:key}");
    assert_codes(&[], &[("denied", variable), ("denied", stdin), ("denied", "echo")]).await;
    let cases = [
        ("ok", variable),
        ("ok", stdin),
        ("denied", "env|BASH_ENV|{quorate:secret:key}"),
        ("denied", "env|LANG|{quorate:secret:key}"),
        ("invalid", "env|KEY|hunter2"),
        ("invalid", "stdin|{quorate:default-password}"),
        ("invalid", "nodetool-env|{quorate:secret:key}"),
        ("invalid", "peer-env|{quorate:secret:key}"),
    ];
    let passed = assert_codes(&[Permission::RemoteSecrets], &cases).await;
    assert!(passed.iter().all(|call| call.contains("{quorate:secret:key}")), "{passed:?}");
}
