//! Tests of updating the SDK of projects on disk.
use crate::{
    LANGUAGES, SDK_LOCK, SDK_VERSION, SdkError, SdkUpdate, UpdateOptions, UpdateReport,
    embedded::sdk_files,
    project_files,
    project_io::STAGING_PREFIX,
    sdk_lock::{self, SdkLock},
};
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::{PermissionsExt, symlink},
    path::PathBuf,
};
use tempfile::TempDir;

const FORCE: UpdateOptions = UpdateOptions { force: true, downgrade: false };
const CHANGED: &str = "quorate/sent.py";
const ADDED: &str = "quorate/files.py";
const OBSOLETE: &str = "quorate/gone.py";
const UNCHANGED: &str = "wit/deps/quorate-plugin/log.wit";

struct Project(TempDir);

impl Project {
    fn new(language: &str) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        for file in project_files(language, "command", "hello") {
            project.write(&file.path, file.bytes);
        }
        project
    }

    /// Creates a Python project with another version of the SDK.
    fn with_version(version: &str) -> Self {
        let project = Self::new("python");
        let mut files = sdk_files("python");
        files.retain(|(path, _)| ![CHANGED, ADDED].contains(&path.as_str()));
        files.extend([CHANGED, OBSOLETE].map(|path| (path.to_owned(), b"old\n".to_vec())));
        files.iter().for_each(|(path, bytes)| project.write(path, bytes));
        fs::remove_file(project.path(ADDED)).unwrap();
        let current = format!("version {SDK_VERSION}");
        project.write(
            SDK_LOCK,
            sdk_lock::render(&files).replace(&current, &format!("version {version}")),
        );
        project
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, bytes: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), bytes).unwrap();
    }

    fn files(&self) -> BTreeMap<String, String> {
        let (mut files, mut pending) = (BTreeMap::new(), vec![self.0.path().to_owned()]);
        while let Some(path) = pending.pop() {
            if path.is_dir() {
                pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            } else {
                let name = path.strip_prefix(self.0.path()).unwrap().display().to_string();
                files.insert(name, fs::read_to_string(path).unwrap());
            }
        }
        files
    }

    fn compare(&self) -> SdkUpdate {
        SdkUpdate::for_project(self.0.path()).unwrap().unwrap()
    }

    fn update(&self) -> UpdateReport {
        self.compare().apply(UpdateOptions::default()).unwrap()
    }
}

#[test]
fn new_projects_are_up_to_date() {
    for language in LANGUAGES {
        let project = Project::new(language);
        assert_eq!(project.compare().installed(), Some(&SDK_VERSION));
        assert!(!project.compare().is_outdated(), "{language}");
        assert_eq!(project.update(), UpdateReport::default(), "{language}");
    }
}

#[test]
fn update_replaces_only_sdk_files() {
    let (project, expected) = (Project::with_version("0.1.9"), Project::new("python"));
    for path in ["plugin.py", "build.sh", "wit/world.wit", "quorate/mine.py", "wit/deps/a/b.wit"] {
        project.write(path, "mine");
        expected.write(path, "mine");
    }
    assert!(project.compare().is_outdated());
    assert_eq!(project.update().changed, [ADDED, CHANGED, OBSOLETE, SDK_LOCK]);
    assert_eq!(project.files(), expected.files());
}

#[test]
fn update_replaces_a_released_build_script() {
    let released = r#"#!/bin/sh
# Makes the component plugin.wasm. Needs Rust 1.95 or newer and its target wasm32-wasip2
# (`rustup target add wasm32-wasip2`).
set -eu
cd "$(dirname "$0")"
command -v cargo >/dev/null || { echo "Rust is not installed: see https://rustup.rs" >&2; exit 1; }
cargo build --release --target wasm32-wasip2
cp "${CARGO_TARGET_DIR:-target}/wasm32-wasip2/release/plugin.wasm" plugin.wasm
"#;
    let project = Project::new("rust");
    let (expected, script) = (project.files(), project.path("build.sh"));
    project.write("build.sh", released);
    fs::set_permissions(&script, fs::Permissions::from_mode(0o750)).unwrap();
    assert_eq!(project.update().changed, ["build.sh"]);
    assert_eq!(project.files(), expected);
    assert_eq!(script.metadata().unwrap().permissions().mode() & 0o777, 0o750);
}

#[test]
fn conflicting_edits_stop_update_before_any_change() {
    for path in [CHANGED, ADDED, OBSOLETE] {
        let project = Project::with_version("0.1.9");
        project.write(path, "mine");
        let before = project.files();
        let error = project.compare().apply(UpdateOptions::default()).unwrap_err();
        assert!(matches!(&error, SdkError::LocalEdits(paths) if paths == &[path]), "{error:?}");
        assert_eq!(project.files(), before);
    }
}

#[test]
fn force_backs_up_edits_without_replacing_backups() {
    let project = Project::with_version("0.1.9");
    for (edit, backup) in [("first", "quorate/sent.py.orig"), ("second", "quorate/sent.py.orig.2")]
    {
        project.write(CHANGED, edit);
        assert_eq!(project.compare().apply(FORCE).unwrap().backups, [backup]);
        assert_eq!(project.files()[backup], edit);
        assert_eq!(project.files()[CHANGED], Project::new("python").files()[CHANGED]);
    }
}

#[test]
fn edit_of_unchanged_file_is_kept() {
    let project = Project::with_version("0.1.9");
    project.write(UNCHANGED, "mine");
    assert_eq!(project.update().kept, [UNCHANGED]);
    assert_eq!(project.files()[UNCHANGED], "mine");
    assert!(!project.compare().is_outdated());
    assert_eq!(project.compare().edited_files(), [UNCHANGED]);
}

#[test]
fn newer_sdk_is_replaced_only_on_request() {
    let project = Project::with_version("10.0.0");
    let before = project.files();
    assert!(!project.compare().is_outdated());
    assert!(matches!(project.compare().apply(FORCE), Err(SdkError::Newer(_))));
    assert_eq!(project.files(), before);
    project.compare().apply(UpdateOptions { force: false, downgrade: true }).unwrap();
    assert_eq!(project.files(), Project::new("python").files());
}

/// Recreates the state after each step of an update, with its staging directory left behind.
#[test]
fn interrupted_update_is_completed() {
    let expected = Project::new("python").files();
    let steps = [ADDED, CHANGED, OBSOLETE, SDK_LOCK];
    for done in 0..=steps.len() {
        let project = Project::with_version("0.1.9");
        project.write(&format!("quorate/{STAGING_PREFIX}abc/0"), "half a fi");
        for path in &steps[..done] {
            match expected.get(*path) {
                Some(text) => project.write(path, text),
                None => fs::remove_file(project.path(path)).unwrap(),
            }
        }
        assert_eq!(project.compare().is_outdated(), done < steps.len(), "after {done} steps");
        project.update();
        assert_eq!(project.files(), expected, "after {done} steps");
    }
}

#[test]
fn crlf_line_ends_are_not_edits() {
    let project = Project::with_version("0.1.9");
    for (path, text) in project.files() {
        project.write(&path, text.replace('\n', "\r\n"));
    }
    assert_eq!(project.update().changed, [ADDED, CHANGED, OBSOLETE, SDK_LOCK]);
    assert!(!project.compare().is_outdated());
}

/// The contract never changes, so the embedded files are also those of the unversioned SDKs.
#[test]
fn unversioned_digests_match_contract_files() {
    for language in LANGUAGES {
        let (lock, files) = (SdkLock::unversioned(language), sdk_files(language));
        let (path, bytes) = files.iter().find(|(path, _)| path.ends_with("/log.wit")).unwrap();
        assert!(lock.is_original(path, bytes) && !lock.is_original(path, b"mine"), "{language}");
        assert!(lock.digests.keys().any(|path| !path.ends_with(".wit")), "{language}");
    }
}

#[test]
fn project_without_lock_gets_one() {
    let project = Project::new("javascript");
    let expected = project.files();
    for path in [SDK_LOCK, "quorate/version.js"] {
        fs::remove_file(project.path(path)).unwrap();
    }
    assert_eq!(project.compare().installed(), None);
    project.update();
    assert_eq!(project.files(), expected);
}

#[test]
fn go_imports_follow_module_name() {
    let project = Project::new("go");
    for module in ["example.org/ops/hello", "hello"] {
        project.write("go.mod", format!("module {module}\n"));
        assert!(project.compare().is_outdated());
        assert!(project.update().kept.is_empty());
        let files = project.files();
        assert!(
            files["quorate/quoratetest/scripted.go"].contains(&format!("\"{module}/quorate\""))
        );
        let mut sdk = files.iter().filter(|(path, _)| path.starts_with("quorate/"));
        assert!(sdk.all(|(_, text)| !text.contains("\"component/")));
    }
}

#[test]
fn links_are_not_followed() {
    for path in ["quorate", CHANGED, "wit/deps"] {
        let project = Project::with_version("0.1.9");
        fs::rename(project.path(path), project.path("shared")).unwrap();
        symlink(project.path("shared"), project.path(path)).unwrap();
        let error = SdkUpdate::for_project(project.0.path()).unwrap_err();
        assert!(
            matches!(&error, SdkError::Symlink(link) if *link == project.path(path)),
            "{error}"
        );
    }
}

#[test]
fn invalid_lock_is_rejected_with_line() {
    let digest = sdk_lock::digest(b"");
    for (text, line) in [
        (String::new(), 1),
        ("# comment\nversion two\n".to_owned(), 2),
        ("version 0.1.9\n<<<<<<< HEAD\n".to_owned(), 2),
        (format!("version 0.1.9\n{digest}  plugin.py\n"), 2),
        (format!("version 0.1.9\n\n{digest}  quorate/../plugin.py\n"), 3),
    ] {
        let project = Project::new("python");
        project.write(SDK_LOCK, &text);
        let error = SdkUpdate::for_project(project.0.path()).unwrap_err().to_string();
        assert!(error.contains(&format!("SDK.lock, line {line}: expected")), "{text}: {error}");
    }
}
