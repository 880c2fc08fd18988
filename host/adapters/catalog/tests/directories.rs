//! Which files of the commands directories are commands, and which are refused.
#![allow(clippy::unwrap_used, missing_docs)]

use quorate_catalog::scripts::{Listed, Script, Scripts};
use quorate_script_header::script_of;
use std::{
    fs::{self, Permissions},
    os::unix::{fs::PermissionsExt, fs::symlink, net::UnixListener},
    path::{Path, PathBuf},
};
use tempfile::TempDir;

/// A directory that holds these files, each with a head that describes it.
struct Folder(TempDir);

impl Folder {
    fn with(names: &[&str]) -> Self {
        let folder = Self(TempDir::new().unwrap());
        names.iter().for_each(|name| folder.write(name, &format!("# C* description: {name}\n")));
        folder
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path().join(name);
        fs::write(&path, text).unwrap();
        // Whatever the umask is.
        fs::set_permissions(path, Permissions::from_mode(0o644)).unwrap();
    }
}

fn list<const N: usize>(folders: [&Path; N]) -> Listed {
    Scripts::of(folders.map(Path::to_owned)).list()
}

/// The names of the commands, each with why it can't be run.
fn told(folder: &Path) -> Vec<String> {
    let listed = list([folder]);
    assert_eq!(listed.unreadable, []);
    let told = |script: Script| match script.manifest {
        Ok(_) => script.name,
        Err(error) => error.to_string().replace(folder.to_str().unwrap(), "DIR"),
    };
    listed.scripts.into_iter().map(told).collect()
}

#[test]
fn files_are_commands_without_their_suffixes_and_leftovers_are_none() {
    let names = ["b.sh", "a", "c.tar.gz", "d~", "#e#", ".f", ".g.swp", "2-h_I.py"];
    let folder = Folder::with(&names);
    fs::create_dir(folder.path().join("lib")).unwrap();
    assert_eq!(told(folder.path()), ["2-h_I", "a", "b", "c"]);
    assert_eq!(told(&folder.path().join("none")), [""; 0]);
}

#[test]
fn one_that_cant_be_used_is_told_with_its_line_and_hides_no_other() {
    let folder = Folder::with(&["good"]);
    folder.write("bad.sh", "#!/bin/sh\n# C* strategi: all\n");
    folder.write("two words", "id\n");
    let told = told(folder.path());
    assert!(told[0].starts_with("DIR/bad.sh:2: there is no key `strategi`"), "{told:?}");
    assert_eq!(told[1], "good");
    assert!(told[2].starts_with("DIR/two words: `two words` can't be the name"), "{told:?}");
}

#[test]
fn two_files_with_one_name_are_refused_unless_they_are_copies() {
    let (one, other) = (Folder::with(&["a", "b"]), Folder::with(&["a", "b"]));
    other.write("b", "id\n");
    let listed = list([one.path(), other.path()]);
    assert!(listed.scripts[0].manifest.is_ok());
    let error = listed.scripts[1].manifest.as_ref().unwrap_err().to_string();
    for folder in [&one, &other] {
        assert!(error.contains(folder.path().join("b").to_str().unwrap()), "{error}");
    }
    other.write("a.sh", "id\n");
    assert!(told(other.path())[0].contains("a.sh has the same name"), "{:?}", told(other.path()));
    // One directory by two names.
    let link = one.path().join("link");
    symlink(other.path(), &link).unwrap();
    assert_eq!(list([other.path(), &link]), list([other.path()]));
}

#[test]
fn what_is_no_readable_file_is_refused_and_not_waited_for() {
    let folder = Folder::with(&[]);
    let _socket = UnixListener::bind(folder.path().join("socket")).unwrap();
    let fifo = std::process::Command::new("mkfifo").arg(folder.path().join("pipe")).status();
    assert!(fifo.unwrap().success());
    symlink("nowhere", folder.path().join("gone")).unwrap();
    symlink("circle", folder.path().join("circle")).unwrap();
    let told = told(folder.path());
    let wanted = [
        "DIR/circle: its links lead in a circle",
        "DIR/gone: DIR/nowhere can't be looked at: No such file",
        "DIR/pipe: it is no regular file",
        "DIR/socket: it is no regular file",
    ];
    assert_eq!(told.len(), wanted.len());
    for (told, wanted) in told.iter().zip(wanted) {
        assert!(told.starts_with(wanted), "{told}");
    }
}

#[test]
fn a_file_that_others_may_write_to_is_refused_with_what_helps() {
    let folder = Folder::with(&["a"]);
    let file = folder.path().join("a");
    for (mode, is_refused) in [(0o646, true), (0o664, true), (0o755, false), (0o600, false)] {
        fs::set_permissions(&file, Permissions::from_mode(mode)).unwrap();
        let told = told(folder.path());
        assert_eq!(told[0].ends_with("on your nodes: chmod go-w DIR/a"), is_refused, "{told:?}");
    }
}

#[test]
fn a_way_that_others_may_change_is_refused_at_each_step() {
    let top = Folder::with(&[]);
    let (open, commands) = (top.path().join("open"), top.path().join("open/commands"));
    fs::create_dir_all(&commands).unwrap();
    fs::write(commands.join("a"), "id\n").unwrap();
    fs::set_permissions(commands.join("a"), Permissions::from_mode(0o644)).unwrap();
    fs::set_permissions(&commands, Permissions::from_mode(0o755)).unwrap();
    let open_to = |mode| fs::set_permissions(&open, Permissions::from_mode(mode)).unwrap();
    // A link from a directory of one's own leads the same way.
    let own = Folder::with(&[]);
    symlink(top.path().join("open/../open"), own.path().join("way")).unwrap();
    symlink("way/commands/a", own.path().join("a")).unwrap();
    let cure = format!("chmod go-w {}", open.display());
    for (mode, is_refused) in [(0o777, true), (0o775, true), (0o1777, false), (0o755, false)] {
        open_to(mode);
        for folder in [&*commands, own.path()] {
            let told = told(folder);
            assert_eq!(told[0].ends_with(&cure), is_refused, "{mode:o} {told:?}");
            assert_eq!(told[0] == "a", !is_refused, "{mode:o} {told:?}");
        }
    }
}

#[test]
fn a_file_of_another_user_is_refused() {
    let folder = Folder::with(&["a"]);
    let file = folder.path().join("a");
    if std::os::unix::fs::chown(&file, Some(12_345), None).is_err() {
        // Only root gives files away.
        return;
    }
    let told = told(folder.path());
    assert!(told[0].contains("belongs to another user (uid 12345)"), "{told:?}");
}

#[test]
fn each_script_has_a_component_of_its_own() {
    let folder = Folder::with(&["a", "b"]);
    folder.write("c", "");
    let scripts = list([folder.path()]).scripts;
    let components: Vec<_> = scripts.iter().map(Script::component).collect();
    let [Ok(a), Ok(b), Err(c)] = &components[..] else { panic!("{:?}", scripts) };
    assert_ne!(a, b);
    assert_eq!(script_of(b), Some(("b", &b"# C* description: b\n"[..])));
    assert!(c.to_string().ends_with("/c: it is empty"), "{c}");
    // The file may be gone by then.
    let one = Script::read(&folder.path().join("a"));
    drop(folder);
    assert_eq!(one.component().as_ref(), Ok(a));
}

#[test]
fn the_directories_are_those_of_quorate_and_of_cstar() {
    let home = Folder::with(&[]);
    for commands in [".quorate/commands", ".cstar/commands"] {
        let commands = home.path().join(commands);
        fs::create_dir_all(&commands).unwrap();
        let name =
            commands.parent().unwrap().file_name().unwrap().to_string_lossy()[1..].to_owned();
        fs::write(commands.join(name), "id\n").unwrap();
    }
    let quorate: PathBuf = home.path().join(".quorate");
    let listed = Scripts::new(&quorate, Some(home.path())).list();
    let names: Vec<&str> = listed.scripts.iter().map(|script| &*script.name).collect();
    assert!(names.contains(&"cstar") && names.contains(&"quorate"), "{names:?}");
}
