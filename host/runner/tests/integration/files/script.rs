//! Tests `files.sh` by itself: what it preserves, what it refuses, and what it leaves when it is
//! killed.
use super::{node::script_command, sha256};
use std::{
    fs::{self, Permissions},
    os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink},
    path::PathBuf,
};

const SCRIPT: &str = include_str!("../../../src/host_calls/files.sh");
const ODD: &str = "-a 'b' $(c) *\\é";

/// A directory `conf` with a file that holds `old`, and a link to that file.
struct ConfDir(tempfile::TempDir);

impl ConfDir {
    fn new() -> Self {
        let conf = Self(tempfile::tempdir().unwrap());
        fs::create_dir(conf.path("")).unwrap();
        fs::write(conf.path(ODD), "old").unwrap();
        fs::set_permissions(conf.path(ODD), Permissions::from_mode(0o640)).unwrap();
        if conf.ownership_and_mode(ODD).0 == 0 {
            chown(conf.path(ODD), Some(12), Some(34)).unwrap();
        }
        symlink(ODD, conf.path("link")).unwrap();
        conf
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("conf").join(name)
    }

    fn text(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path(name)).ok()
    }

    fn ownership_and_mode(&self, name: &str) -> (u32, u32, u32) {
        let file = fs::metadata(self.path(name)).unwrap();
        (file.uid(), file.gid(), file.mode() & 0o7777)
    }

    fn entries(&self) -> usize {
        fs::read_dir(self.path("")).unwrap().count()
    }

    fn call(&self, verb: &str, name: &str, option: &str) -> Option<i32> {
        let mut script = script_command(self.0.path(), SCRIPT.as_bytes(), b"");
        script.arg(verb).arg(self.path(name)).arg(option).output().unwrap().status.code()
    }

    /// Has `new` replace `old`, with a backup. `before` runs in the script's shell.
    fn write(&self, before: &str, input: &str, more: &[&str]) -> Option<i32> {
        let mut script =
            script_command(self.0.path(), [before, SCRIPT].concat().as_bytes(), input.as_bytes());
        script.arg("write").arg(self.path("link")).arg("size=3").args(more);
        script
            .arg(format!("sha256={}", sha256(b"new")))
            .arg(format!("replaces={}", sha256(b"old")));
        script.arg(format!("backup={}", self.path("backup").display()));
        script.output().unwrap().status.code()
    }
}

/// Kills the script before the program of this number.
fn kill_prelude(at: usize) -> String {
    let mut text = format!(
        "echo 0 >\"$0.n\"\ntick() {{ read -r n <\"$0.n\"; echo $((n + 1)) >\"$0.n\"; \
         [ $n != {at} ] || {{ kill -9 $$; exit 1; }}; }}\n"
    );
    for program in "mkdir dd chown cp chmod mv rmdir sync stat sha256sum".split(' ') {
        text += &format!("{program}() {{ tick; command {program} \"$@\"; }}\n");
    }
    text
}

#[test]
fn killed_write_is_atomic_and_resumable() {
    for at in 0.. {
        let conf = ConfDir::new();
        let rights = conf.ownership_and_mode(ODD);
        let end = conf.write(&kill_prelude(at), "new", &[]);
        match (conf.text(ODD).as_deref(), conf.text("backup").as_deref()) {
            (Some("old"), None) | (Some("old" | "new"), Some("old")) => {}
            left => panic!("killed at {at}: {left:?}"),
        }
        assert_eq!(conf.ownership_and_mode(ODD), rights);
        let work = ".quorate-job,n1";
        assert!(!conf.path(work).exists() || conf.ownership_and_mode(work).2 == 0o700);
        assert_eq!(conf.write("", "new", &[]), Some(0));
        assert_eq!([ODD, "backup"].map(|name| conf.text(name).unwrap()), ["new", "old"]);
        assert_eq!([conf.ownership_and_mode(ODD), conf.ownership_and_mode("backup")], [rights; 2]);
        assert!(conf.path("link").is_symlink());
        assert_eq!(conf.entries(), 3, "killed at {at}");
        if end.is_some() {
            assert!(end == Some(0) && at > 15, "{end:?} at {at}");
            break;
        }
    }
}

#[test]
fn dry_run_and_refused_writes_change_nothing() {
    let conf = ConfDir::new();
    assert_eq!((conf.write("", "", &["dry-run"]), conf.entries()), (Some(0), 2));
    assert_eq!((conf.write("", "ne", &[]), conf.entries()), (Some(1), 3));
    fs::write(conf.path("backup"), "older").unwrap();
    assert_eq!(conf.write("", "new", &[]), Some(1));
    assert_eq!([ODD, "backup"].map(|name| conf.text(name).unwrap()), ["old", "older"]);
}

#[test]
fn concurrent_change_is_neither_replaced_nor_removed() {
    let conf = ConfDir::new();
    let chef = "chmod() { printf chef >\"$given\"; command chmod \"$@\"; }\n";
    assert_eq!(conf.write(chef, "new", &[]), Some(5));
    assert_eq!(conf.call("remove", ODD, &format!("replaces={}", sha256(b"old"))), Some(5));
    assert_eq!(conf.text(ODD).unwrap(), "chef");
    for _ in 0..2 {
        assert_eq!(conf.call("remove", ODD, &format!("replaces={}", sha256(b"chef"))), Some(0));
        assert_eq!(conf.text(ODD), None);
    }
}

#[test]
fn copy_matches_source_and_read_reports_failures() {
    let conf = ConfDir::new();
    let source = format!("source={}", conf.path("link").display());
    assert_eq!(conf.call("copy", "copy", &source), Some(0));
    assert_eq!(
        (conf.text("copy"), conf.ownership_and_mode("copy")),
        (conf.text(ODD), conf.ownership_and_mode(ODD))
    );
    assert_eq!(conf.call("copy", "no/copy", &source), Some(1));
    assert_eq!(conf.call("read", "no/file", "most=3"), Some(3));
    assert_eq!(conf.call("read", ODD, "most=2"), Some(4));
    assert_eq!(conf.call("read", ODD, "most=3"), Some(0));
}

#[test]
fn root_refuses_link_target_with_trailing_newline() {
    let conf = ConfDir::new();
    fs::rename(conf.path("link"), conf.path("between\n")).unwrap();
    symlink("between\n", conf.path("link")).unwrap();
    // Every link seems to be root's own, so that the name alone refuses it.
    let as_root =
        "id() { echo 0; }\nstat() { [ \"$2\" = %u ] && echo 0 || command stat \"$@\"; }\n";
    assert_eq!(conf.write(as_root, "new", &[]), Some(1));
    assert_eq!(conf.text(ODD).unwrap(), "old");
}

#[test]
fn root_follows_foreign_link_only_to_its_owners_file() {
    let conf = ConfDir::new();
    let made_by = |account: u32| {
        format!(
            "id() {{ echo 0; }}\n\
             stat() {{ [ \"$2\" = %u ] && echo {account} || command stat \"$@\"; }}\n"
        )
    };
    let owner = conf.ownership_and_mode(ODD).0;
    assert_eq!(conf.write(&made_by(owner + 1), "new", &[]), Some(1));
    assert_eq!(conf.text(ODD).unwrap(), "old");
    assert_eq!(conf.write(&made_by(owner), "new", &[]), Some(0));
}

#[test]
fn links_do_not_lead_out_of_listed_directories() {
    let conf = ConfDir::new();
    for directory in ["ro", "rw", "rw2"] {
        fs::create_dir(conf.path(directory)).unwrap();
        fs::write(conf.path(directory).join("file"), "old").unwrap();
    }
    for (link, target) in [
        ("listed", "ro"),
        ("rw/out", "../rw2"),
        ("rw/ro", "../ro/file"),
        ("rw/dangling", "../rw2/new"),
        ("rw/loop", "loop"),
    ] {
        symlink(target, conf.path(link)).unwrap();
    }
    for (call, status) in [
        ("stat @rw", 0),
        ("stat @rw/no/such/file", 0),
        ("print @listed/file", 0),
        ("read @rw/ro", 0),
        ("copy @rw/copy source=@listed/file", 0),
        ("stat @rw/out/no/such/file", 6),
        ("stat @rw/loop", 6),
        ("read @rw/out/file", 6),
        ("remove @rw/ro", 6),
        ("copy @rw/dangling source=@rw/file", 6),
        ("copy @rw/stolen source=@rw/out/file", 6),
        ("write @rw/file backup=@rw/out/new", 6),
    ] {
        let line = format!("{call} most=9 readable=@listed readable=@rw/ writable=@rw/");
        let words = line.split(' ').map(|word| word.replace('@', conf.path("").to_str().unwrap()));
        let output = script_command(conf.0.path(), SCRIPT.as_bytes(), b"").args(words).output();
        assert_eq!(output.unwrap().status.code(), Some(status), "{call}");
    }
    assert_eq!(["rw2/new", "rw/stolen"].map(|name| conf.text(name)), [None, None]);
}

#[test]
fn listed_directories_inherit_no_setuid_or_setgid_bit() {
    for mode in [0o4755, 0o2755] {
        let conf = ConfDir::new();
        fs::set_permissions(conf.path(ODD), Permissions::from_mode(mode)).unwrap();
        let limits =
            ["readable", "writable"].map(|key| format!("{key}={}", conf.path("").display()));
        let copy = |more: &[&str]| {
            let mut script = script_command(conf.0.path(), SCRIPT.as_bytes(), b"");
            script.arg("copy").arg(conf.path("copy")).args(&limits).args(more);
            script
                .arg(format!("source={}", conf.path(ODD).display()))
                .output()
                .unwrap()
                .status
                .code()
        };
        assert_eq!(copy(&[]), Some(1));
        for own_mode in ["mode=", "mode=755"] {
            assert_eq!(conf.write("", "new", &[&limits[0], &limits[1], own_mode]), Some(1));
        }
        assert_eq!((conf.entries(), conf.text(ODD).as_deref()), (2, Some("old")));
        assert_eq!((copy(&["mode=755"]), conf.ownership_and_mode("copy").2), (Some(0), 0o755));
        assert_eq!((conf.write("", "new", &[]), conf.ownership_and_mode(ODD).2), (Some(0), mode));
    }
}
