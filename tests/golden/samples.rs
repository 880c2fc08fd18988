//! Finds golden samples and compares JSON with them. Included by the tests of several crates.
#![allow(clippy::disallowed_methods, dead_code)]

use serde_json::Value;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the path of a file below `tests/golden`.
pub(crate) fn golden(path: &str) -> PathBuf {
    let folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    let mut candidates = folders.map(|folder| folder.join("tests/golden"));
    candidates.find(|golden| golden.is_dir()).expect("the repository has tests/golden").join(path)
}

/// Returns the sample with this name of every release that has one.
pub(crate) fn of_all_releases(name: &str) -> Vec<PathBuf> {
    let mut found: Vec<_> = entries(&golden("")).iter().map(|release| release.join(name)).collect();
    found.retain(|path| path.exists());
    assert!(!found.is_empty(), "no release in tests/golden has {name}");
    found
}

/// Returns the entries of a directory, sorted.
pub(crate) fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut all: Vec<_> = fs::read_dir(directory).unwrap().map(|it| it.unwrap().path()).collect();
    all.sort();
    all
}

/// Returns the journals of all releases.
pub(crate) fn journals() -> Vec<PathBuf> {
    of_all_releases("journals").iter().flat_map(|directory| entries(directory)).collect()
}

pub(crate) fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Parses one JSON value per line.
pub(crate) fn json_lines(text: &str) -> Vec<Value> {
    let parse = |line| serde_json::from_str(line).unwrap_or_else(|e| panic!("{e}: {line}"));
    text.lines().map(parse).collect()
}

/// Lists what `new` lacks of `old`, or holds with another value. Members that were added don't
/// count; of the members named in `prose`, only the type does.
pub(crate) fn differences(old: &Value, new: &Value, prose: &[&str]) -> Vec<String> {
    let below = |name: &str, old: &Value, new: Option<&Value>| match new {
        None => vec![format!("/{name} is gone")],
        Some(new) if prose.contains(&name) && old.is_string() && new.is_string() => Vec::new(),
        Some(new) => differences(old, new, prose).iter().map(|it| format!("/{name}{it}")).collect(),
    };
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            old.iter().flat_map(|(name, old)| below(name, old, new.get(name))).collect()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            let items = old.iter().enumerate();
            items.flat_map(|(index, old)| below(&index.to_string(), old, new.get(index))).collect()
        }
        _ if old == new => Vec::new(),
        _ => vec![format!(" was {old}, is {new}")],
    }
}
