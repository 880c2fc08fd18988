//! Parses configuration files into lines of words. As in OpenSSH, a file is read as bytes in any
//! encoding; a word that is not UTF-8 matters only if it is in effect.
mod include;

use super::supported_keywords::{KeywordHandling, find_keyword};
use crate::{
    bounded_read::{self, PathOrigin},
    transport_fault::TransportFault,
};
use include::read_includes;
use quorate_ports::TransportErrorKind;
use std::{
    cell::{Cell, RefCell},
    io,
    path::Path,
    sync::Arc,
};

/// A parsed file with its includes.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigFile {
    /// In the order of the file.
    pub(crate) lines: Vec<ConfigLine>,
    /// Messages for the operator about what was ignored, as `ssh` ignores it.
    pub(crate) notes: Vec<String>,
}

/// One directive of a file.
#[derive(Clone, Debug)]
pub(crate) struct ConfigLine {
    /// The file that contains it.
    pub(crate) file: Arc<Path>,
    /// Counted from 1.
    pub(crate) number: usize,
    /// In lower case.
    pub(crate) keyword: String,
    /// Its arguments, unquoted.
    pub(crate) arguments: Vec<String>,
    /// The unparsed text after the keyword. A shell interprets the quotes of a command.
    pub(crate) raw_arguments: String,
    /// Its words are UTF-8. If not, they contain replacement characters.
    pub(crate) is_utf8: bool,
    /// It is in the system's file, whose ineffective lines the operator cannot change.
    pub(crate) in_system_file: bool,
    /// For `Include`: the files, in order.
    pub(crate) included: Vec<ConfigFile>,
}

impl ConfigLine {
    /// An error at this line.
    pub(crate) fn fault(&self, message: impl AsRef<str>) -> TransportFault {
        fault(&self.file, self.number, message.as_ref())
    }
}

fn fault(file: &Path, number: usize, message: &str) -> TransportFault {
    TransportFault::new(
        TransportErrorKind::Configuration,
        format!("{}:{number}: {message}", file.display()),
    )
}

/// State shared by a file and all that it includes.
#[derive(Debug)]
pub(super) struct ReadState {
    /// Bytes that may still be read. Files that include each other twice would multiply without
    /// this limit.
    bytes_left: Cell<u64>,
    /// Messages about what was ignored.
    pub(super) notes: RefCell<Vec<String>>,
}

/// The context for resolving and reading a file's includes.
#[derive(Clone, Copy)]
pub(super) struct IncludeContext<'a> {
    /// `~`
    pub(super) home: &'a Path,
    /// Where relative includes are looked for.
    pub(super) base_dir: &'a Path,
    /// It is the system's file, or included by it.
    pub(super) system: bool,
    /// How many files include this one.
    pub(super) depth: usize,
    /// Shared by all.
    pub(super) state: &'a ReadState,
}

impl ReadState {
    fn new() -> Self {
        Self { bytes_left: Cell::new(bounded_read::MAX_CONFIG_BYTES), notes: RefCell::default() }
    }

    /// Reads a file within the remaining byte limit.
    pub(super) fn read_file(&self, path: &Path, origin: PathOrigin) -> io::Result<Vec<u8>> {
        let bytes = bounded_read::read(path, origin, self.bytes_left.get())?;
        self.bytes_left.set(self.bytes_left.get() - bytes.len() as u64);
        Ok(bytes)
    }
}

impl ConfigFile {
    /// Reads a file and what it includes. `home` is `~`, and relative includes start from `ssh`.
    ///
    /// # Errors
    /// A file that can't be read or parsed. `must_exist` makes an absent file an error as well.
    pub(crate) fn read_user(
        path: &Path,
        home: &Path,
        ssh: &Path,
        must_exist: bool,
    ) -> Result<Self, TransportFault> {
        Self::read_from(path, must_exist, home, ssh, false)
    }

    /// Reads a file of an operator, whose relative includes start from `~/.ssh`.
    #[cfg(test)]
    pub(crate) fn read(path: &Path, home: &Path, must_exist: bool) -> Result<Self, TransportFault> {
        Self::read_user(path, home, &home.join(".ssh"), must_exist)
    }

    /// Reads the system's file; relative includes start from its directory. An absent file counts
    /// as empty.
    ///
    /// # Errors
    /// A file cannot be read or parsed.
    pub(crate) fn read_system(path: &Path, home: &Path) -> Result<Self, TransportFault> {
        Self::read_from(path, false, home, path.parent().unwrap_or(Path::new("/")), true)
    }

    /// Parses a text that is not in a file. It may not include files.
    ///
    /// # Errors
    /// The text cannot be parsed.
    pub(crate) fn from_text(text: &str) -> Result<Self, TransportFault> {
        let nowhere = Path::new("/nonexistent");
        let state = ReadState::new();
        let depth = include::MAX_INCLUDE_DEPTH;
        let context = IncludeContext {
            home: nowhere,
            base_dir: nowhere,
            system: false,
            depth,
            state: &state,
        };
        Self::parse(Path::new("text"), text.as_bytes(), context)
    }

    fn read_from(
        path: &Path,
        must_exist: bool,
        home: &Path,
        base_dir: &Path,
        system: bool,
    ) -> Result<Self, TransportFault> {
        let state = ReadState::new();
        let context = IncludeContext { home, base_dir, system, depth: 0, state: &state };
        let origin = if must_exist { PathOrigin::Flag } else { PathOrigin::Config };
        match state.read_file(path, origin) {
            Ok(bytes) => {
                let mut file = Self::parse(path, &bytes, context)?;
                file.notes = state.notes.take();
                Ok(file)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound && !must_exist => {
                Ok(Self::default())
            }
            Err(error) => Err(TransportFault::new(
                TransportErrorKind::Configuration,
                format!("cannot read the SSH configuration {}: {error}", path.display()),
            )
            .hint("give an existing file with -F FILE, or use `-F none` to read no file")),
        }
    }

    /// The lines of a file, with those of what it includes.
    pub(super) fn parse(
        path: &Path,
        bytes: &[u8],
        context: IncludeContext<'_>,
    ) -> Result<Self, TransportFault> {
        if let Some(mark) = byte_order_mark(bytes) {
            return Err(fault(
                path,
                1,
                &format!("the file begins with a {mark} byte order mark (BOM)"),
            )
            .hint("save the file as UTF-8 without a BOM; ssh cannot read it either"));
        }
        let file: Arc<Path> = Arc::from(path);
        let mut lines = Vec::new();
        for (at, bytes) in bytes.split(|byte| *byte == b'\n').enumerate() {
            let number = at + 1;
            let wrong = |message: &str| fault(path, number, message);
            let text = String::from_utf8_lossy(bytes);
            let text = trim_line(&text);
            let mut words = split_words(text).map_err(wrong)?;
            if words.is_empty() {
                continue;
            }
            if text.contains('\0') {
                return Err(wrong("this line contains a NUL byte")
                    .hint("save the file as UTF-8; it may be UTF-16 now"));
            }
            let keyword = words.remove(0).to_lowercase();
            if words.is_empty() {
                return Err(wrong(&format!("{keyword} has no value")));
            }
            let raw_arguments = split_keyword(text).1.to_owned();
            let is_command = matches!(keyword.as_str(), "proxycommand" | "proxyjump");
            let replaced = |word: &str| word.contains(char::REPLACEMENT_CHARACTER);
            let is_utf8 = std::str::from_utf8(bytes).is_ok()
                || !(words.iter().any(|word| replaced(word))
                    || is_command && replaced(&raw_arguments));
            let mut line = ConfigLine {
                file: file.clone(),
                number,
                keyword,
                arguments: words,
                raw_arguments,
                is_utf8,
                in_system_file: context.system,
                included: Vec::new(),
            };
            line.check_single_value()?;
            if line.keyword == "include" {
                line.included = read_includes(&line, context)?;
            }
            lines.push(line);
        }
        Ok(Self { lines, notes: Vec::new() })
    }
}

impl ConfigLine {
    /// Rejects extra words after a directive that takes one value, as OpenSSH does. They would be
    /// lost.
    fn check_single_value(&self) -> Result<(), TransportFault> {
        let one = find_keyword(&self.keyword)
            .is_some_and(|known| matches!(known.handling, KeywordHandling::SingleValue));
        match self.arguments.get(1) {
            Some(second) if one => Err(self
                .fault(format!(
                    "{} takes one value, but there is a second: {second:?}",
                    self.keyword
                ))
                .hint("put quotes around a value that contains spaces; begin a comment with #")),
            _ => Ok(()),
        }
    }
}

/// Returns the encoding that a leading byte order mark indicates. Such files are not read.
fn byte_order_mark(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0xef, 0xbb, 0xbf, ..] => Some("UTF-8"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Some("UTF-16"),
        _ => None,
    }
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\r' | '\n')
}

/// Trims a line as OpenSSH does, which removes more at the end than at the start.
fn trim_line(line: &str) -> &str {
    line.trim_start_matches(is_space).trim_end_matches(|c| is_space(c) || c == '\x0c')
}

/// Splits a line into its keyword and the rest.
fn split_keyword(line: &str) -> (&str, &str) {
    let quoted = line.strip_prefix('"').and_then(|line| line.split_once('"'));
    let (keyword, rest) = match quoted {
        Some(split) => split,
        None => line.split_at(line.find(|c| is_space(c) || c == '=').unwrap_or(line.len())),
    };
    let rest = rest.trim_start_matches(is_space);
    (keyword, rest.strip_prefix('=').unwrap_or(rest).trim_start_matches(is_space))
}

/// Words of a line: a keyword, an optional `=`, arguments that may be quoted, a comment.
fn split_words(line: &str) -> Result<Vec<String>, &'static str> {
    let line = trim_line(line);
    if line.is_empty() || line.starts_with('#') {
        return Ok(Vec::new());
    }
    let (keyword, rest) = split_keyword(line);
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
        return Err("missing closing quote");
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
            assert_eq!(split_words(line).unwrap(), words, "{line}");
        }
        assert!(split_words("User \"x").is_err());
    }

    #[test]
    fn includes_keep_order_and_errors_name_line() {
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
        assert!(fault.message.contains("Include loop"), "{}", fault.message);

        let absent = home.path().join("absent");
        assert!(ConfigFile::read(&absent, home.path(), false).unwrap().lines.is_empty());
        assert_eq!(
            ConfigFile::read(&absent, home.path(), true).unwrap_err().kind,
            TransportErrorKind::Configuration
        );
    }
}
