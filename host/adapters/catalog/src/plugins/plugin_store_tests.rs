//! Tests of the plugin store, including modified files.
use crate::CatalogError;
use crate::plugins::{
    ComponentDigest, LockEntry, NewPlugin, PluginManifest, PluginName, PluginStore,
};
use quorate_ports::ComponentKind;
use serde_json::json;
use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt, path::Path, thread};
use tempfile::TempDir;

const COMMAND: ComponentKind = ComponentKind::Command;

fn name(name: &str) -> PluginName {
    PluginName::try_from(name.to_owned()).unwrap()
}

fn test_manifest(name: &str) -> PluginManifest {
    let manifest = json!({"name": name, "version": "1.2.0", "summary": "s", "impact": "none"});
    PluginManifest::from_json(COMMAND, &manifest).unwrap()
}

fn entry(bytes: &[u8]) -> LockEntry {
    LockEntry {
        scopes: Default::default(),
        kind: COMMAND,
        version: "1.2.0".parse().unwrap(),
        own_name: None,
        source: "/srv/x.wasm".into(),
        sha256: ComponentDigest::from_bytes(bytes),
        capabilities: BTreeSet::from(["shell".to_owned()]),
        explicit_grants: true,
        programs: BTreeSet::new(),
        variables: BTreeSet::new(),
        program_arguments: BTreeSet::new(),
        signer: None,
        by: "anna@bastion".into(),
        at: 1_000,
    }
}

fn add(store: &PluginStore, local_name: &str, bytes: &[u8]) -> Result<(), CatalogError> {
    let (name, manifest) = (name(local_name), test_manifest(local_name));
    let entry = entry(bytes);
    store.add(NewPlugin { name: &name, entry: &entry, manifest: &manifest, bytes, signature: None })
}

fn files(home: &Path) -> BTreeSet<String> {
    let files = fs::read_dir(home.join("plugins")).unwrap();
    files.map(|file| file.unwrap().file_name().to_string_lossy().into_owned()).collect()
}

#[test]
fn adds_replaces_and_removes_plugin() {
    let home = TempDir::new().unwrap();
    let store = PluginStore::new(home.path());
    assert!(store.list().unwrap().is_empty());
    assert!(store.find("clear", COMMAND).unwrap().is_none());
    assert!(store.remove("clear").unwrap_err().message.contains("clear is not installed"));

    add(&store, "clear", b"abc").unwrap();
    let found = store.find("clear", COMMAND).unwrap().unwrap();
    assert_eq!((found.bytes.as_slice(), &found.entry), (&b"abc"[..], &entry(b"abc")));
    assert!(store.find("clear", ComponentKind::Strategy).unwrap().is_none());
    let [listed] = &store.list().unwrap()[..] else { panic!("there is one") };
    assert_eq!((&*listed.name, &listed.manifest), ("clear", &Ok(test_manifest("clear"))));
    assert!(add(&store, "clear", b"abd").unwrap_err().message.contains("already installed"));

    let new = entry(b"abd");
    let (local_name, manifest) = (name("clear"), test_manifest("clear"));
    let bytes = b"abd";
    let new =
        NewPlugin { name: &local_name, entry: &new, manifest: &manifest, bytes, signature: None };
    // A grant was withdrawn after the new component was approved.
    let mut more = entry(b"abc");
    more.capabilities.insert("script".into());
    for old in [entry(b"x"), more] {
        assert!(store.replace(&old, new).unwrap_err().message.contains("changed or removed"));
    }
    // A temporary file that a crash left.
    fs::write(
        home.path().join(format!("plugins/{}.wasm.new", ComponentDigest::from_bytes(b"x"))),
        "h",
    )
    .unwrap();
    store.replace(&entry(b"abc"), new).unwrap();
    assert_eq!(store.find("clear", COMMAND).unwrap().unwrap().bytes, b"abd");
    let component = format!("{}.wasm", ComponentDigest::from_bytes(b"abd"));
    let all = ["lock".to_owned(), "manifests.json".to_owned(), component];
    assert_eq!(files(home.path()), BTreeSet::from(all));

    assert_eq!(store.remove("clear").unwrap().sha256, ComponentDigest::from_bytes(b"abd"));
    assert_eq!(files(home.path()).len(), 2);
    assert!(store.list().unwrap().is_empty());
}

#[test]
fn modified_or_missing_component_affects_only_its_plugin() {
    let home = TempDir::new().unwrap();
    let store = PluginStore::new(home.path());
    add(&store, "clear", b"abc").unwrap();
    add(&store, "other", b"xyz").unwrap();
    let path = home.path().join(format!("plugins/{}.wasm", ComponentDigest::from_bytes(b"abc")));
    fs::write(&path, "abd").unwrap();
    let error = store.find("clear", COMMAND).unwrap_err();
    assert!(error.message.contains("was changed after it was installed"), "{error}");
    assert_eq!(error.at, path.display().to_string());
    fs::remove_file(&path).unwrap();
    let error = store.find("clear", COMMAND).unwrap_err();
    assert!(error.message.contains("not on this machine"), "{error}");
    assert!(error.hints[0].contains("quorate plugin update clear"), "{error:?}");
    assert!(store.find("other", COMMAND).unwrap().is_some());

    // `plugins.lock` of another machine.
    let elsewhere = TempDir::new().unwrap();
    fs::copy(home.path().join("plugins.lock"), elsewhere.path().join("plugins.lock")).unwrap();
    let listed = PluginStore::new(elsewhere.path()).list().unwrap();
    assert_eq!(listed.len(), 2);
    assert!(listed.iter().all(|it| it.manifest.as_ref().unwrap_err().hints[0].contains("update")));
}

#[test]
fn listing_reads_no_component() {
    let home = TempDir::new().unwrap();
    let store = PluginStore::new(home.path());
    add(&store, "clear", b"abc").unwrap();
    let path = home.path().join(format!("plugins/{}.wasm", ComponentDigest::from_bytes(b"abc")));
    fs::remove_file(&path).unwrap();
    assert_eq!(store.list().unwrap()[0].manifest, Ok(test_manifest("clear")));
}

#[test]
fn concurrent_installs_lose_nothing() {
    let home = TempDir::new().unwrap();
    thread::scope(|scope| {
        for writer in 0..8 {
            let store = PluginStore::new(home.path());
            scope.spawn(move || {
                for n in 0..5 {
                    let local_name = format!("p{writer}-{n}");
                    add(&store, &local_name, local_name.as_bytes()).unwrap();
                    if n % 2 == 1 {
                        store.remove(&local_name).unwrap();
                    }
                    // A concurrent reader sees a consistent state.
                    assert!(store.list().unwrap().iter().all(|it| it.manifest.is_ok()));
                }
            });
        }
    });
    let store = PluginStore::new(home.path());
    let names: Vec<_> = store.list().unwrap().into_iter().map(|it| it.name).collect();
    assert_eq!(names.len(), 8 * 3);
    for name in names {
        assert_eq!(store.find(&name, COMMAND).unwrap().unwrap().bytes, name.as_bytes());
    }
}

#[test]
fn rejects_lock_file_writable_by_others() {
    let home = TempDir::new().unwrap();
    let store = PluginStore::new(home.path());
    add(&store, "clear", b"abc").unwrap();
    let path = home.path().join("plugins.lock");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o664)).unwrap();
    assert!(store.find("clear", COMMAND).unwrap_err().hints[0].contains("chmod go-w"));
}

#[test]
fn rejects_substituted_component() {
    let home = TempDir::new().unwrap();
    let store = PluginStore::new(home.path());
    add(&store, "clear", b"abc").unwrap();
    add(&store, "other", b"xyz").unwrap();
    let path =
        |bytes| home.path().join(format!("plugins/{}.wasm", ComponentDigest::from_bytes(bytes)));
    let (clear, other) = (path(b"abc"), path(b"xyz"));
    let mode = |path: &Path, mode| {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    };
    let refused = |name, what| {
        let error = store.find(name, COMMAND).unwrap_err();
        assert!(error.message.contains(what), "{error}");
    };
    mode(&clear, 0o666);
    refused("clear", "writable by other users");
    mode(&clear, 0o600);
    mode(&home.path().join("plugins"), 0o777);
    refused("clear", "writable by other users");
    mode(&home.path().join("plugins"), 0o700);
    assert!(store.find("clear", COMMAND).unwrap().is_some());

    // Swapped between two plugins.
    let elsewhere = home.path().join("elsewhere");
    fs::rename(&clear, &elsewhere).unwrap();
    fs::rename(&other, &clear).unwrap();
    fs::rename(&elsewhere, &other).unwrap();
    refused("clear", "was changed after it was installed");
    refused("other", "was changed after it was installed");

    // A link to the same bytes, and a pipe, which would block.
    fs::remove_file(&clear).unwrap();
    std::os::unix::fs::symlink(&other, &clear).unwrap();
    refused("clear", "regular file");
    fs::remove_file(&clear).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&clear).status().unwrap().success());
    refused("clear", "regular file");
}
