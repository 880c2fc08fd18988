//! Reading configuration files into lines of words. As in OpenSSH a file is bytes, whatever its
//! encoding: only where a word that isn't UTF-8 is in effect does it matter.
mod include;

use super::keywords::{Fate, keyword};
use crate::{
    fault::Fault,
    source::{self, Named},
};
use include::include;
use quorate_ports::FaultKind;
use std::{
    cell::{Cell, RefCell},
    io,
    path::Path,
    sync::Arc,
};

/// One file, its includes read.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigFile {
    /// In the order of the file.
    pub(crate) lines: Vec<Line>,
    /// What was passed over, as `ssh` does, for people.
    pub(crate) notes: Vec<String>,
}

/// A directive.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    /// The file that it stands in.
    pub(crate) file: Arc<Path>,
    /// Counted from 1.
    pub(crate) number: usize,
    /// In lower case.
    pub(crate) keyword: String,
    /// Its arguments, unquoted.
    pub(crate) arguments: Vec<String>,
    /// Everything behind the keyword as it stands: a shell reads the quotes of a command.
    pub(crate) rest: String,
    /// Its words are UTF-8. Where they aren't, what can't be read is replaced in them.
    pub(crate) exact: bool,
    /// It stands in the system's file: what does nothing there isn't the operator's to change.
    pub(crate) system: bool,
    /// For `Include`: the files, in order.
    pub(crate) included: Vec<ConfigFile>,
}

impl Line {
    /// An error at this line.
    pub(crate) fn fault(&self, message: impl AsRef<str>) -> Fault {
        fault(&self.file, self.number, message.as_ref())
    }
}

fn fault(file: &Path, number: usize, message: &str) -> Fault {
    Fault::new(FaultKind::Configuration, format!("{}:{number}: {message}", file.display()))
}

/// What all files that are read together share.
#[derive(Debug)]
pub(super) struct Reading {
    /// Bytes that may still be read: files that include each other twice would make them many.
    left: Cell<u64>,
    /// What was passed over.
    pub(super) notes: RefCell<Vec<String>>,
}

/// What the paths in a file start from.
#[derive(Clone, Copy)]
pub(super) struct From<'a> {
    /// `~`
    pub(super) home: &'a Path,
    /// Where relative includes are looked for.
    pub(super) relative: &'a Path,
    /// It is the system's file, or included by it.
    pub(super) system: bool,
    /// How many files include this one.
    pub(super) depth: usize,
    /// Shared by all.
    pub(super) reading: &'a Reading,
}

impl Reading {
    fn new() -> Self {
        Self { left: Cell::new(source::MOST), notes: RefCell::default() }
    }

    /// The bytes of a file, within what is left.
    pub(super) fn bytes(&self, path: &Path, named: Named) -> io::Result<Vec<u8>> {
        let bytes = source::read(path, named, self.left.get())?;
        self.left.set(self.left.get() - bytes.len() as u64);
        Ok(bytes)
    }
}

impl ConfigFile {
    /// Reads a file and what it includes. `home` is what `~` and relative includes start from.
    ///
    /// # Errors
    /// A file that can't be read or parsed. `must_exist` makes an absent file an error as well.
    pub(crate) fn read(path: &Path, home: &Path, must_exist: bool) -> Result<Self, Fault> {
        Self::read_from(path, must_exist, home, &home.join(".ssh"), false)
    }

    /// Reads the system's file; relative includes start from its directory. An absent file says
    /// nothing.
    ///
    /// # Errors
    /// A file that can't be read or parsed.
    pub(crate) fn read_system(path: &Path, home: &Path) -> Result<Self, Fault> {
        Self::read_from(path, false, home, path.parent().unwrap_or(Path::new("/")), true)
    }

    /// The lines of a text that isn't in a file; it may include none.
    ///
    /// # Errors
    /// What can't be parsed.
    pub(crate) fn of_text(text: &str) -> Result<Self, Fault> {
        let nowhere = Path::new("/nonexistent");
        let reading = Reading::new();
        let depth = include::DEEPEST;
        let from =
            From { home: nowhere, relative: nowhere, system: false, depth, reading: &reading };
        Self::parse(Path::new("text"), text.as_bytes(), from)
    }

    fn read_from(
        path: &Path,
        must_exist: bool,
        home: &Path,
        relative: &Path,
        system: bool,
    ) -> Result<Self, Fault> {
        let reading = Reading::new();
        let from = From { home, relative, system, depth: 0, reading: &reading };
        let named = if must_exist { Named::Given } else { Named::Mentioned };
        match reading.bytes(path, named) {
            Ok(bytes) => {
                let mut file = Self::parse(path, &bytes, from)?;
                file.notes = reading.notes.take();
                Ok(file)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound && !must_exist => {
                Ok(Self::default())
            }
            Err(error) => Err(Fault::new(
                FaultKind::Configuration,
                format!("the SSH configuration {} can't be read: {error}", path.display()),
            )
            .hint("name a file that is there with -F, or `-F none` for no file at all")),
        }
    }

    /// The lines of a file, with those of what it includes.
    pub(super) fn parse(path: &Path, bytes: &[u8], from: From<'_>) -> Result<Self, Fault> {
        if let Some(mark) = mark(bytes) {
            return Err(fault(path, 1, &format!("the file begins with the mark of {mark}"))
                .hint("ssh doesn't read such a file either: write it as UTF-8 without a mark"));
        }
        let file: Arc<Path> = Arc::from(path);
        let mut lines = Vec::new();
        for (at, bytes) in bytes.split(|byte| *byte == b'\n').enumerate() {
            let number = at + 1;
            let wrong = |message: &str| fault(path, number, message);
            let text = String::from_utf8_lossy(bytes);
            let text = trimmed(&text);
            let mut words = split(text).map_err(wrong)?;
            if words.is_empty() {
                continue;
            }
            if text.contains('\0') {
                return Err(wrong(
                    "there is a NUL byte in this line, behind which ssh reads nothing",
                )
                .hint("write the file as UTF-8: is it UTF-16?"));
            }
            let keyword = words.remove(0).to_lowercase();
            if words.is_empty() {
                return Err(wrong(&format!("{keyword} has no value")));
            }
            let rest = behind_keyword(text).1.to_owned();
            let is_command = matches!(keyword.as_str(), "proxycommand" | "proxyjump");
            let replaced = |word: &str| word.contains(char::REPLACEMENT_CHARACTER);
            let exact = std::str::from_utf8(bytes).is_ok()
                || !(words.iter().any(|word| replaced(word)) || is_command && replaced(&rest));
            let mut line = Line {
                file: file.clone(),
                number,
                keyword,
                arguments: words,
                rest,
                exact,
                system: from.system,
                included: Vec::new(),
            };
            line.has_one_value()?;
            if line.keyword == "include" {
                line.included = include(&line, from)?;
            }
            lines.push(line);
        }
        Ok(Self { lines, notes: Vec::new() })
    }
}

impl Line {
    /// Refuses words behind the only one that a directive takes, as OpenSSH does: they would be
    /// lost.
    fn has_one_value(&self) -> Result<(), Fault> {
        let one = keyword(&self.keyword).is_some_and(|known| matches!(known.fate, Fate::Value));
        match self.arguments.get(1) {
            Some(second) if one => Err(self
                .fault(format!("{} takes one value, and {second:?} is a second", self.keyword))
                .hint("quote a value that has spaces in it; a remark begins with #")),
            _ => Ok(()),
        }
    }
}

/// The encoding that the first bytes of a file tell, where it isn't read.
fn mark(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0xef, 0xbb, 0xbf, ..] => Some("UTF-8 (a byte order mark)"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Some("UTF-16"),
        _ => None,
    }
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r' | '\n')
}

/// Without what OpenSSH takes away: more at the end than at the beginning.
fn trimmed(line: &str) -> &str {
    line.trim_start_matches(is_space).trim_end_matches(|c| is_space(c) || c == '\x0c')
}

/// A line's keyword, and everything behind it.
fn behind_keyword(line: &str) -> (&str, &str) {
    let quoted = line.strip_prefix('"').and_then(|line| line.split_once('"'));
    let (keyword, rest) = match quoted {
        Some(split) => split,
        None => line.split_at(line.find(|c| is_space(c) || c == '=').unwrap_or(line.len())),
    };
    let rest = rest.trim_start_matches(is_space);
    (keyword, rest.strip_prefix('=').unwrap_or(rest).trim_start_matches(is_space))
}

/// Words of a line: a keyword, an optional `=`, arguments that may be quoted, a comment.
fn split(line: &str) -> Result<Vec<String>, &'static str> {
    let line = trimmed(line);
    if line.is_empty() || line.starts_with('#') {
        return Ok(Vec::new());
    }
    let (keyword, rest) = behind_keyword(line);
    let mut words = vec![keyword.to_owned()];
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut chars = rest.chars().peekable();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (_, '\\')
                if chars.peek().is_some_and(|next| {
                    matches!(next, '"' | '\'' | '\\') || quote.is_none() && *next == ' '
                }) =>
            {
                word.get_or_insert_default().extend(chars.next());
            }
            (None, '"' | '\'') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ' | '\t') => words.extend(word.take()),
            (None, '#') if word.is_none() => break,
            (_, c) => word.get_or_insert_default().push(c),
        }
    }
    if quote.is_some() {
        return Err("a quote is not closed");
    }
    words.extend(word);
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn lines_are_split_as_openssh_splits_them() {
        for (line, words) in [
            ("", &[][..]),
            ("  # Host x", &[]),
            ("Host a  b\t!c", &["Host", "a", "b", "!c"]),
            ("Port=22", &["Port", "22"]),
            ("Port = 22 # why", &["Port", "22"]),
            ("IdentityFile \"/a b/c\"", &["IdentityFile", "/a b/c"]),
            ("IdentityFile=\"/a b/c\"", &["IdentityFile", "/a b/c"]),
            ("User a\\\"b'c d'", &["User", "a\"bc d"]),
            ("UserKnownHostsFile \"\"", &["UserKnownHostsFile", ""]),
            ("ProxyCommand nc %h#1 %p", &["ProxyCommand", "nc", "%h#1", "%p"]),
        ] {
            assert_eq!(split(line).unwrap(), words, "{line}");
        }
        assert!(split("User \"x").is_err());
    }

    #[test]
    fn includes_are_read_in_order_and_faults_name_file_and_line() {
        let home = tempfile::tempdir().unwrap();
        let ssh = home.path().join(".ssh");
        fs::create_dir_all(ssh.join("conf.d")).unwrap();
        fs::write(ssh.join("conf.d/20-b"), "User b\n").unwrap();
        fs::write(ssh.join("conf.d/10-a"), "\nUser a\n").unwrap();
        fs::write(ssh.join("conf.d/.hidden"), "User hidden\n").unwrap();
        let main = ssh.join("config");
        fs::write(&main, "Include conf.d/* absent\nPort 1\n").unwrap();
        let read = ConfigFile::read(&main, home.path(), true).unwrap();
        assert_eq!(read.lines.len(), 2);
        let users: Vec<_> =
            read.lines[0].included.iter().map(|file| file.lines[0].arguments[0].clone()).collect();
        assert_eq!(users, ["a", "b"]);
        assert_eq!(read.lines[0].included[0].lines[0].number, 2);

        fs::write(&main, "Port 1\nUser\n").unwrap();
        let fault = ConfigFile::read(&main, home.path(), true).unwrap_err();
        assert_eq!(fault.message, format!("{}:2: user has no value", main.display()));

        fs::write(&main, "Include config\n").unwrap();
        let fault = ConfigFile::read(&main, home.path(), true).unwrap_err();
        assert!(fault.message.contains("include each other"), "{}", fault.message);

        let absent = home.path().join("absent");
        assert!(ConfigFile::read(&absent, home.path(), false).unwrap().lines.is_empty());
        assert_eq!(
            ConfigFile::read(&absent, home.path(), true).unwrap_err().kind,
            FaultKind::Configuration
        );
    }
}
