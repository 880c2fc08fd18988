//! Command lines of released versions end with the same exit code, and print the same JSON keys.
use super::{
    SampleEnv, extract,
    samples::{entries, golden, json_lines, of_all_releases, text},
};
use crate::component_source::compile;
use serde_json::Value;
use std::{collections::BTreeSet, fs, path::Path};

/// Returns the path and type of every member that has a value.
///
/// Null and a missing member mean the same. A list of texts or numbers may be empty.
pub(super) fn shape(value: &Value) -> BTreeSet<String> {
    let below = |name: &str, value: &Value| -> Vec<String> {
        shape(value).iter().map(|rest| format!("{name}{rest}")).collect()
    };
    match value {
        Value::Null => BTreeSet::new(),
        Value::Bool(_) => [": boolean".into()].into(),
        Value::Number(_) => [": number".into()].into(),
        Value::String(_) => [": string".into()].into(),
        Value::Array(items) => {
            let nested = items.iter().filter(|item| item.is_object() || item.is_array());
            nested.flat_map(|item| below("[]", item)).chain([": list".into()]).collect()
        }
        Value::Object(members) => {
            members.iter().flat_map(|(name, value)| below(&format!(".{name}"), value)).collect()
        }
    }
}

/// Fails unless `new` has every member of `old`, with the same type.
pub(super) fn assert_keeps_members(old: &Value, new: &Value, what: &str) {
    let (before, now) = (shape(old), shape(new));
    let gone: Vec<_> = before.difference(&now).collect();
    assert!(gone.is_empty(), "{what}: {gone:?} are gone from {new}");
}

/// Returns the `restart` that a release's calls install, since today's may need other grants. For a
/// release without a kept component, builds the source of 1d9d2f63.
async fn released_restart(calls: &Path) -> Vec<u8> {
    let kept = calls.with_file_name("components.tar.xz");
    if kept.exists() {
        let directory = tempfile::tempdir().unwrap();
        extract(&kept, directory.path());
        let [restart] = &entries(directory.path())[..] else { panic!("expected one component") };
        return fs::read(restart).unwrap();
    }
    // A fixed path gives the same component each time, which the cache then knows.
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("released-restart");
    extract(&golden("1d9d2f63/plugin-source.tar.xz"), &directory);
    let file = directory.join("restart.wasm");
    let source = directory.join("plugins/commands/restart/src/lib.rs");
    compile(source.to_str().unwrap(), "cdylib", None, &file).await;
    fs::read(file).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_calls_keep_exit_codes_and_json_keys() {
    for calls in of_all_releases("calls.jsonl") {
        let recorded = SampleEnv::with_database(&calls.with_file_name("state.sql")).await;
        let env = &recorded.0;
        let old_lock = text(&calls.with_file_name("plugins.lock"));
        let lock = env.home.path().join(".quorate/plugins.lock");
        fs::write(&lock, &old_lock).unwrap();
        fs::write(env.home.path().join("restart.wasm"), released_restart(&calls).await).unwrap();

        for call in json_lines(&recorded.relocate(&text(&calls))) {
            let line = call["args"].as_str().unwrap();
            let output = env.run_cli(&line.split(' ').collect::<Vec<_>>()).await;
            // The repairs in a sample become overdue ten days after its release.
            let is_overdue =
                line.starts_with("repairs status") && output.out.contains("\"overdue\"");
            let expected = if is_overdue { &Value::from(1) } else { &call["exit"] };
            assert_eq!(*expected, output.code, "{line}\n{}\n{}", output.out, output.err);
            if let Some(old) = call.get("output") {
                // One object, or a job's events, of which the sample has the last.
                let whole = serde_json::from_str(&output.out);
                let new = whole.unwrap_or_else(|_| json_lines(&output.out).pop().unwrap());
                assert_keeps_members(old, &new, line);
                if line.starts_with("plugin info") {
                    for key in ["own_name", "capabilities", "programs"] {
                        assert_eq!(new[key], old[key], "{key} in {line}");
                    }
                }
            }
        }

        // One of the calls installs a plugin, which writes the whole file again.
        let new_lock = text(&lock);
        assert_ne!(new_lock, old_lock);
        for old in old_lock.split("\n[").skip(1) {
            let name = old.lines().next().unwrap();
            let new = new_lock.split("\n[").find(|entry| entry.starts_with(name)).unwrap();
            let lost: Vec<_> = old.lines().filter(|it| new.lines().all(|new| new != *it)).collect();
            assert_eq!(lost, [""; 0], "{name} in\n{new_lock}");
        }
        recorded.0.shutdown().await;
    }
}
