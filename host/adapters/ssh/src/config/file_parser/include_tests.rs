use super::*;
use crate::transport_fault::TransportFault;
use quorate_ports::TransportErrorKind;
use std::process::Command;

/// A home directory with a configuration, and other files below `.ssh`.
struct Home(tempfile::TempDir);

impl Home {
    fn new() -> Self {
        let home = Self(tempfile::tempdir().unwrap());
        fs::create_dir_all(home.at("conf.d")).unwrap();
        home
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(".ssh").join(name)
    }

    fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        fs::write(self.at(name), text).unwrap();
    }

    /// What including something makes of the users and ports that the files name.
    fn include(&self, what: &str) -> Result<Vec<String>, TransportFault> {
        self.write("config", format!("Include {what}\n"));
        let file = ConfigFile::read(&self.at("config"), self.0.path(), true)?;
        let lines = file.lines[0].included.iter().flat_map(|file| &file.lines);
        Ok(lines.map(|line| line.arguments[0].clone()).collect())
    }

    fn refused(&self, what: &str) -> String {
        let fault = self.include(what).unwrap_err();
        assert_eq!(fault.kind, TransportErrorKind::Configuration);
        format!("{} ({})", fault.message, fault.hint)
    }
}

#[test]
fn globs_match_as_in_a_shell() {
    for (pattern, name, expected) in [
        ("*", "a", true),
        ("[0-9]*", "10-a", true),
        ("[0-9]*", "a-10", false),
        ("[!a]?", "bc", true),
        ("[!a]?", "ac", false),
        ("[]x]", "]", true),
        ("[a-]", "-", true),
        ("[a", "[a", true),
        ("a\\*", "a*", true),
        ("a\\*", "ab", false),
        ("*.conf", "n.conf", true),
        ("*.conf", "n.conf~", false),
        ("a*b*c", "aXbYbZc", true),
    ] {
        assert_eq!(
            glob_matches(pattern.chars().peekable(), name.chars()),
            expected,
            "{pattern} {name}"
        );
    }
}

#[test]
fn absent_includes_are_ignored() {
    let home = Home::new();
    for what in ["absent", "absent/*", "conf.d/*", "conf.d/[0-9]* absent", "~/absent", "config/x"] {
        assert_eq!(home.include(what).unwrap(), Vec::<String>::new(), "{what}");
    }
    home.write("conf.d/10-a", "User a\n");
    home.write("conf.d/b", "User b\n");
    home.write("conf.d/.hidden", "User hidden\n");
    assert_eq!(home.include("conf.d/[0-9]*").unwrap(), ["a"]);
    assert_eq!(home.include("%d/.ssh/conf.d/*").unwrap(), ["a", "b"]);
    assert_eq!(home.include("~/.ssh/conf.d/b").unwrap(), ["b"]);
    assert_eq!(home.include("/dev/null").unwrap(), Vec::<String>::new());
}

/// Regression: each of these was silently ignored.
#[test]
fn unreadable_includes_are_rejected_by_name() {
    let home = Home::new();
    // Regular, and its first bytes can't be read by root either.
    std::os::unix::fs::symlink("/proc/self/mem", home.at("unreadable")).unwrap();
    std::os::unix::fs::symlink("/nonexistent", home.at("dangling")).unwrap();
    std::os::unix::fs::symlink(home.at("circle"), home.at("circle")).unwrap();
    assert!(Command::new("mkfifo").arg(home.at("fifo")).status().unwrap().success());
    let long = fs::File::create(home.at("long")).unwrap();
    long.set_len(100 << 20).unwrap();
    home.write("utf16", b"\xff\xfeP\0o\0r\0t\0 \x005\0\n\0");
    home.write("big-endian", b"\xfe\xff\0P\0o\0r\0t\0 \x005\0\n");
    home.write("unmarked", b"P\0o\0r\0t\0 \x005\0\n\0");
    home.write("marked", b"\xef\xbb\xbfPort 5\n");
    for (what, words) in [
        ("unreadable", "/unreadable: "),
        ("dangling", "/dangling: "),
        ("circle", "/circle: "),
        ("conf.d", "it is a directory, not a file (include the files in it: Include"),
        ("fifo", "it is a FIFO"),
        ("/dev/zero", "it is a device"),
        ("long", "longer than"),
        ("utf16", "utf16:1: the file begins with a UTF-16 byte order mark"),
        ("big-endian", "big-endian:1: the file begins with a UTF-16 byte order mark"),
        ("unmarked", "unmarked:1: this line contains a NUL byte"),
        ("marked", "marked:1: the file begins with a UTF-8 byte order mark"),
        ("config", "nested more than 16 levels deep"),
        ("config config", "nested more than 16 levels deep"),
        ("%h.conf", "supports only the tokens %d"),
        ("${NO_SUCH_VARIABLE}/x", "the variable NO_SUCH_VARIABLE is not set"),
        ("~nobody/x", "~USER is not supported"),
        ("\"\"", "empty file name"),
    ] {
        let shown = home.refused(what);
        assert!(shown.contains(words), "{what}: {shown}");
    }
    home.write("config", b"Include K\xf6ln/*\n");
    let fault = ConfigFile::read(&home.at("config"), home.0.path(), true).unwrap_err();
    assert!(fault.message.contains("config:1: the file name after Include is not valid UTF-8"));
}

#[test]
fn multiplying_includes_hit_the_size_limit() {
    let home = Home::new();
    let remark = format!("# {}\n", "x".repeat(1 << 16));
    for n in 0..14 {
        home.write(&n.to_string(), format!("{remark}Include {0} {0} {0}\n", n + 1));
    }
    assert!(home.refused("0").contains("longer than"));
}

#[test]
fn directory_matched_by_glob_is_reported() {
    let home = Home::new();
    home.write("conf.d/a", "User a\n");
    fs::create_dir(home.at("conf.d/old")).unwrap();
    assert_eq!(home.include("conf.d/*").unwrap(), ["a"]);
    let file = ConfigFile::read(&home.at("config"), home.0.path(), true).unwrap();
    assert_eq!(file.notes.len(), 1, "{:?}", file.notes);
    assert!(
        file.notes[0].contains("config:1: ")
            && file.notes[0].contains("conf.d/old because it is a directory")
    );
}

#[test]
fn accepts_crlf_and_other_encodings() {
    let home = Home::new();
    home.write("crlf", "# Windows\r\nPort 5\r\n\r\n");
    home.write("latin", b"# Zug\xe4nge f\xfcr K\xf6ln\nPort 5 # f\xfcr K\xf6ln\n");
    home.write("nul", b"# a remark with \0 in it\nPort 5\n");
    home.write("no-end", "Port 5");
    for what in ["crlf", "latin", "nul", "no-end"] {
        assert_eq!(home.include(what).unwrap(), ["5"], "{what}");
    }
}
