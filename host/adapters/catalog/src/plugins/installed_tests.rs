//! What is kept, and what becomes of it when somebody changes it.
use crate::plugins::{Described, Digest, Entry, Installed, Name, New, PluginError};
use quorate_ports::ComponentKind;
use serde_json::json;
use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt, path::Path, thread};
use tempfile::TempDir;

const COMMAND: ComponentKind = ComponentKind::Command;

fn name(name: &str) -> Name {
    Name::try_from(name.to_owned()).unwrap()
}

fn described(name: &str) -> Described {
    let manifest = json!({"name": name, "version": "1.2.0", "summary": "s", "impact": "none"});
    Described::read(COMMAND, &manifest).unwrap()
}

fn entry(bytes: &[u8]) -> Entry {
    Entry {
        kind: COMMAND,
        version: "1.2.0".parse().unwrap(),
        own_name: None,
        source: "/srv/x.wasm".into(),
        sha256: Digest::of(bytes),
        capabilities: BTreeSet::from(["shell".to_owned()]),
        programs: BTreeSet::new(),
        variables: BTreeSet::new(),
        program_arguments: BTreeSet::new(),
        signer: None,
        by: "anna@bastion".into(),
        at: 1_000,
    }
}

fn add(installed: &Installed, called: &str, bytes: &[u8]) -> Result<(), PluginError> {
    let (name, described) = (name(called), described(called));
    let entry = entry(bytes);
    installed.add(New { name: &name, entry: &entry, described: &described, bytes, signature: None })
}

fn files(home: &Path) -> BTreeSet<String> {
    let files = fs::read_dir(home.join("plugins")).unwrap();
    files.map(|file| file.unwrap().file_name().to_string_lossy().into_owned()).collect()
}

#[test]
fn a_component_is_there_until_it_is_removed() {
    let home = TempDir::new().unwrap();
    let installed = Installed::new(home.path());
    assert!(installed.list().unwrap().is_empty());
    assert!(installed.find("clear", COMMAND).unwrap().is_none());
    assert!(installed.remove("clear").unwrap_err().what.contains("no plugin clear"));

    add(&installed, "clear", b"abc").unwrap();
    let found = installed.find("clear", COMMAND).unwrap().unwrap();
    assert_eq!((found.bytes.as_slice(), &found.entry), (&b"abc"[..], &entry(b"abc")));
    assert!(installed.find("clear", ComponentKind::Strategy).unwrap().is_none());
    let [listed] = &installed.list().unwrap()[..] else { panic!("there is one") };
    assert_eq!((&*listed.name, &listed.described), ("clear", &Ok(described("clear"))));
    assert!(add(&installed, "clear", b"abd").unwrap_err().what.contains("installed already"));

    let new = entry(b"abd");
    let (called, described) = (name("clear"), described("clear"));
    let bytes = b"abd";
    let new = New { name: &called, entry: &new, described: &described, bytes, signature: None };
    // Somebody took back what it was granted, after the new one was looked at.
    let mut more = entry(b"abc");
    more.capabilities.insert("script".into());
    for old in [entry(b"x"), more] {
        assert!(installed.replace(&old, new).unwrap_err().what.contains("meanwhile"));
    }
    // What a crash left of one that was being written.
    fs::write(home.path().join(format!("plugins/{}.wasm.new", Digest::of(b"x"))), "h").unwrap();
    installed.replace(&entry(b"abc"), new).unwrap();
    assert_eq!(installed.find("clear", COMMAND).unwrap().unwrap().bytes, b"abd");
    let component = format!("{}.wasm", Digest::of(b"abd"));
    let all = ["lock".to_owned(), "manifests.json".to_owned(), component];
    assert_eq!(files(home.path()), BTreeSet::from(all));

    assert_eq!(installed.remove("clear").unwrap().sha256, Digest::of(b"abd"));
    assert_eq!(files(home.path()).len(), 2);
    assert!(installed.list().unwrap().is_empty());
}

#[test]
fn a_component_that_was_changed_or_is_gone_is_refused_and_in_nobody_elses_way() {
    let home = TempDir::new().unwrap();
    let installed = Installed::new(home.path());
    add(&installed, "clear", b"abc").unwrap();
    add(&installed, "other", b"xyz").unwrap();
    let path = home.path().join(format!("plugins/{}.wasm", Digest::of(b"abc")));
    fs::write(&path, "abd").unwrap();
    let error = installed.find("clear", COMMAND).unwrap_err();
    assert!(error.what.contains("was changed after it was installed"), "{error}");
    assert_eq!(error.at, path.display().to_string());
    fs::remove_file(&path).unwrap();
    let error = installed.find("clear", COMMAND).unwrap_err();
    assert!(error.what.contains("isn't on this machine"), "{error}");
    assert!(error.hints[0].contains("quorate plugin update clear"), "{error:?}");
    assert!(installed.find("other", COMMAND).unwrap().is_some());

    // `plugins.lock` of another machine.
    let elsewhere = TempDir::new().unwrap();
    fs::copy(home.path().join("plugins.lock"), elsewhere.path().join("plugins.lock")).unwrap();
    let listed = Installed::new(elsewhere.path()).list().unwrap();
    assert_eq!(listed.len(), 2);
    assert!(listed.iter().all(|it| it.described.as_ref().unwrap_err().hints[0].contains("update")));
}

#[test]
fn a_list_of_many_reads_no_component() {
    let home = TempDir::new().unwrap();
    let installed = Installed::new(home.path());
    add(&installed, "clear", b"abc").unwrap();
    let path = home.path().join(format!("plugins/{}.wasm", Digest::of(b"abc")));
    fs::remove_file(&path).unwrap();
    assert_eq!(installed.list().unwrap()[0].described, Ok(described("clear")));
}

#[test]
fn of_those_who_install_at_once_nobody_loses_anything() {
    let home = TempDir::new().unwrap();
    thread::scope(|scope| {
        for writer in 0..8 {
            let installed = Installed::new(home.path());
            scope.spawn(move || {
                for n in 0..5 {
                    let called = format!("p{writer}-{n}");
                    add(&installed, &called, called.as_bytes()).unwrap();
                    if n % 2 == 1 {
                        installed.remove(&called).unwrap();
                    }
                    // Whoever reads meanwhile sees something whole.
                    assert!(installed.list().unwrap().iter().all(|it| it.described.is_ok()));
                }
            });
        }
    });
    let installed = Installed::new(home.path());
    let names: Vec<_> = installed.list().unwrap().into_iter().map(|it| it.name).collect();
    assert_eq!(names.len(), 8 * 3);
    for name in names {
        assert_eq!(installed.find(&name, COMMAND).unwrap().unwrap().bytes, name.as_bytes());
    }
}

#[test]
fn a_lock_file_that_others_may_write_is_refused() {
    let home = TempDir::new().unwrap();
    let installed = Installed::new(home.path());
    add(&installed, "clear", b"abc").unwrap();
    let path = home.path().join("plugins.lock");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o664)).unwrap();
    assert!(installed.find("clear", COMMAND).unwrap_err().hints[0].contains("chmod go-w"));
}

#[test]
fn what_was_put_in_the_place_of_a_component_is_refused() {
    let home = TempDir::new().unwrap();
    let installed = Installed::new(home.path());
    add(&installed, "clear", b"abc").unwrap();
    add(&installed, "other", b"xyz").unwrap();
    let path = |bytes| home.path().join(format!("plugins/{}.wasm", Digest::of(bytes)));
    let (clear, other) = (path(b"abc"), path(b"xyz"));
    let mode = |path: &Path, mode| {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    };
    let refused = |name, what| {
        let error = installed.find(name, COMMAND).unwrap_err();
        assert!(error.what.contains(what), "{error}");
    };
    mode(&clear, 0o666);
    refused("clear", "others may write to");
    mode(&clear, 0o600);
    mode(&home.path().join("plugins"), 0o777);
    refused("clear", "others may write to");
    mode(&home.path().join("plugins"), 0o700);
    assert!(installed.find("clear", COMMAND).unwrap().is_some());

    // Swapped between two plugins.
    let elsewhere = home.path().join("elsewhere");
    fs::rename(&clear, &elsewhere).unwrap();
    fs::rename(&other, &clear).unwrap();
    fs::rename(&elsewhere, &other).unwrap();
    refused("clear", "was changed after it was installed");
    refused("other", "was changed after it was installed");

    // A link to the very bytes, and a pipe, which would be waited for.
    fs::remove_file(&clear).unwrap();
    std::os::unix::fs::symlink(&other, &clear).unwrap();
    refused("clear", "regular file");
    fs::remove_file(&clear).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&clear).status().unwrap().success());
    refused("clear", "regular file");
}
