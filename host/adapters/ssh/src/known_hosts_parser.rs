//! Parses the lines of `known_hosts` files. The format is that of sshd(8), "SSH_KNOWN_HOSTS FILE
//! FORMAT".
use crate::config::list_matches;
use hmac::{Hmac, KeyInit, Mac};
use russh::keys::{
    Algorithm, PublicKey,
    ssh_key::{
        known_hosts::{HostPatterns, Marker},
        public::KeyData,
    },
};
use sha1::Sha1;
use std::{
    hash::{BuildHasher, Hasher, RandomState},
    io::{self, BufRead, Read as _},
    path::{Path, PathBuf},
    str::SplitAsciiWhitespace,
};

/// A line that names the host.
#[derive(Clone, Debug)]
pub(crate) struct KnownHostEntry {
    /// The file that contains it.
    pub(crate) file: PathBuf,
    /// Counted from 1.
    pub(crate) line: usize,
    /// Its key.
    pub(crate) key: PublicKey,
    /// What the key is.
    pub(crate) role: KeyRole,
}

/// The role that a line gives its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyRole {
    /// It is the host's.
    Host,
    /// It signs certificates of hosts (`@cert-authority`).
    Authority,
    /// It may not be used, by the host or for its certificate (`@revoked`).
    Revoked,
}

impl KnownHostEntry {
    /// File and line, for errors.
    pub(crate) fn location(&self) -> String {
        format!("{}:{}", self.file.display(), self.line)
    }

    /// Whether it is this key, in this role.
    pub(crate) fn has_key(&self, role: KeyRole, key: &KeyData) -> bool {
        self.role == role && self.key.key_data() == key
    }
}

/// The lines of `known_hosts` files that name one host.
#[derive(Debug, Default)]
pub(crate) struct KnownHostEntries {
    /// The lines that could be parsed.
    pub(crate) entries: Vec<KnownHostEntry>,
    /// The location and role of each line whose key cannot be parsed.
    pub(crate) unreadable: Vec<(String, KeyRole)>,
}

/// Limit for a line, so that a file without newlines is not read whole.
const MAX_LINE_BYTES: u64 = 1 << 20;

impl KnownHostEntries {
    /// Adds the lines of a `known_hosts` file that name a host, by testing every line. The index is
    /// fuzzed against this.
    ///
    /// # Errors
    /// As [`read_lines`].
    pub(crate) fn add_from_file(
        &mut self,
        file: &Path,
        text: impl BufRead,
        name: &str,
    ) -> io::Result<()> {
        read_lines(text, 1, |number, line, _| {
            if line_names(line).is_some_and(|names| names.contains(name)) {
                self.add_line(file, number, line);
            }
        })
    }

    /// Adds a line that names the host. `file` and `number` are its location.
    pub(crate) fn add_line(&mut self, file: &Path, number: usize, line: &str) {
        let (marker, _, mut words) = split_line(line);
        let role = match marker.map(str::parse) {
            None => Some(KeyRole::Host),
            Some(Ok(Marker::CertAuthority)) => Some(KeyRole::Authority),
            Some(Ok(Marker::Revoked)) => Some(KeyRole::Revoked),
            Some(Err(_)) => None,
        };
        let key = words.next().zip(words.next());
        match role.zip(key.and_then(|(kind, key)| format!("{kind} {key}").parse().ok())) {
            Some((role, key)) => {
                self.entries.push(KnownHostEntry {
                    file: file.to_owned(),
                    line: number,
                    key,
                    role,
                });
            }
            None => {
                // An unknown marker cannot mean that the key is the host's.
                let role = role.unwrap_or(KeyRole::Revoked);
                self.unreadable.push((format!("{}:{number}", file.display()), role));
            }
        }
    }
}

/// Passes each line of a `known_hosts` file to `visit`: its number, its trimmed text and its bytes.
/// The encoding does not matter: names and keys are ASCII.
///
/// # Errors
/// The file cannot be read to its end, or is not text.
pub(crate) fn read_lines(
    mut text: impl BufRead,
    first_number: usize,
    mut visit: impl FnMut(usize, &str, &[u8]),
) -> io::Result<()> {
    let mut bytes = Vec::new();
    for number in first_number.. {
        bytes.clear();
        let read = text.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes)?;
        let wrong = |what: &str| Err(io::Error::other(format!("line {number} {what}")));
        match read as u64 {
            0 => break,
            MAX_LINE_BYTES => return wrong("is too long for a known_hosts file"),
            _ => {}
        }
        if bytes.contains(&0) {
            return wrong("contains a NUL byte: the file may be UTF-16");
        }
        // A byte order mark would hide its line. Concatenated files have one in the middle.
        let line = bytes.strip_prefix(b"\xef\xbb\xbf".as_slice());
        visit(number, String::from_utf8_lossy(line.unwrap_or(&bytes)).trim(), &bytes);
        // If this line is still being written, its rest must not count as another line.
        if !bytes.ends_with(b"\n") {
            break;
        }
    }
    Ok(())
}

/// The hosts that a line names.
pub(crate) enum LineNames {
    /// Names without wildcards, in lower case.
    Plain(Vec<String>),
    /// Patterns with wildcards or negations.
    Patterns(Vec<String>),
    /// One hashed name: the HMAC that has its salt as the key, and the hash.
    Hashed(Box<Hmac<Sha1>>, [u8; 20]),
}

impl LineNames {
    /// Returns `true` if the line names this host.
    pub(crate) fn contains(&self, name: &str) -> bool {
        match self {
            Self::Plain(patterns) | Self::Patterns(patterns) => {
                list_matches(patterns.iter().map(String::as_str), name)
            }
            Self::Hashed(salted, hash) => name_hmac((**salted).clone(), name) == *hash,
        }
    }
}

/// Returns the hosts that a line names; `None` for a comment, an empty line or a malformed hash.
pub(crate) fn line_names(line: &str) -> Option<LineNames> {
    if line.is_empty() || line.starts_with('#') {
        return None;
    }
    let (_, names, _) = split_line(line);
    Some(match names.parse().ok()? {
        HostPatterns::HashedName { salt, hash } => LineNames::Hashed(Box::new(salted(&salt)), hash),
        HostPatterns::Patterns(list) if names.contains(['*', '?', '!']) => {
            LineNames::Patterns(list)
        }
        HostPatterns::Patterns(list) => {
            LineNames::Plain(list.iter().map(|name| name.to_ascii_lowercase()).collect())
        }
    })
}

/// Returns a line's marker, its host names, and the words after them.
fn split_line(line: &str) -> (Option<&str>, &str, SplitAsciiWhitespace<'_>) {
    let mut words = line.split_ascii_whitespace();
    let marker = line.starts_with('@').then(|| words.next().unwrap_or_default());
    (marker, words.next().unwrap_or_default(), words)
}

fn salted(salt: &[u8]) -> Hmac<Sha1> {
    Hmac::new_from_slice(salt).expect("HMAC takes keys of any length")
}

fn name_hmac(mut salted: Hmac<Sha1>, name: &str) -> [u8; 20] {
    salted.update(name.as_bytes());
    salted.finalize().into_bytes().into()
}

/// Hashes a name for a `known_hosts` line.
pub(crate) fn hash_name(name: &str) -> String {
    // The salt only has to differ from line to line.
    let mut salt = Vec::with_capacity(24);
    while salt.len() < 20 {
        salt.extend(RandomState::new().build_hasher().finish().to_le_bytes());
    }
    salt.truncate(20);
    let hash = name_hmac(salted(&salt), name);
    HostPatterns::HashedName { salt, hash }.to_string()
}

/// Whether two algorithms are of one type of key.
pub(crate) fn same_type(one: &Algorithm, other: &Algorithm) -> bool {
    match (one, other) {
        (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
        (one, other) => one == other,
    }
}
