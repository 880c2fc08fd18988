//! Parses `known_hosts` files and selects the lines for one host. The format is that of sshd(8),
//! "SSH_KNOWN_HOSTS FILE FORMAT".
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
    /// Adds the lines of a `known_hosts` file that name a host, in whatever encoding: names and
    /// keys are ASCII.
    ///
    /// # Errors
    /// It can't be read to its end, or isn't text.
    pub(crate) fn add_from_file(
        &mut self,
        file: &Path,
        mut text: impl BufRead,
        name: &str,
    ) -> io::Result<()> {
        let mut bytes = Vec::new();
        for number in 1.. {
            bytes.clear();
            let read = text.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes)?;
            let wrong = |what: &str| Err(io::Error::other(format!("line {number} {what}")));
            match read as u64 {
                0 => return Ok(()),
                MAX_LINE_BYTES => return wrong("is too long for a known_hosts file"),
                _ => {}
            }
            if bytes.contains(&0) {
                return wrong("contains a NUL byte: the file may be UTF-16");
            }
            // A mark of UTF-8, which would hide the first line.
            let line = bytes.strip_prefix(b"\xef\xbb\xbf".as_slice()).filter(|_| number == 1);
            let line = String::from_utf8_lossy(line.unwrap_or(&bytes));
            match parse_line(&line, name) {
                ParsedLine::Other => {}
                ParsedLine::Key(role, key) => {
                    self.entries.push(KnownHostEntry {
                        file: file.to_owned(),
                        line: number,
                        key,
                        role,
                    });
                }
                ParsedLine::Unreadable(role) => {
                    self.unreadable.push((format!("{}:{number}", file.display()), role));
                }
            }
        }
        Ok(())
    }
}

/// The meaning of one line for a host.
enum ParsedLine {
    /// The line does not name the host.
    Other,
    /// The line names the host and has this key.
    Key(KeyRole, PublicKey),
    /// The line names the host, but its key cannot be parsed.
    Unreadable(KeyRole),
}

fn parse_line(line: &str, name: &str) -> ParsedLine {
    let line = line.trim();
    if line.is_empty() || line.starts_with('#') {
        return ParsedLine::Other;
    }
    let mut words = line.split_ascii_whitespace();
    let marker = line.starts_with('@').then(|| words.next().unwrap_or_default());
    let patterns = words.next().unwrap_or_default();
    // Fast path. With a thousand hosts, a thousand lines are scanned a thousand times, and most are
    // plain names of other hosts.
    if !patterns.contains(['*', '?', '!', '|'])
        && !patterns.split(',').any(|plain| plain.eq_ignore_ascii_case(name))
    {
        return ParsedLine::Other;
    }
    let names_it = match patterns.parse() {
        Ok(HostPatterns::Patterns(patterns)) => {
            list_matches(patterns.iter().map(String::as_str), name)
        }
        Ok(HostPatterns::HashedName { salt, hash }) => name_hmac(&salt, name) == hash,
        // A malformed hash matches no name.
        Err(_) => false,
    };
    // Files may be long: keys are only decoded where the name matches.
    if !names_it {
        return ParsedLine::Other;
    }
    let role = match marker.map(str::parse) {
        None => KeyRole::Host,
        Some(Ok(Marker::CertAuthority)) => KeyRole::Authority,
        Some(Ok(Marker::Revoked)) => KeyRole::Revoked,
        // An unknown marker cannot mean that the key is the host's.
        Some(Err(_)) => return ParsedLine::Unreadable(KeyRole::Revoked),
    };
    let key = words.next().zip(words.next());
    match key.and_then(|(kind, key)| format!("{kind} {key}").parse().ok()) {
        Some(key) => ParsedLine::Key(role, key),
        None => ParsedLine::Unreadable(role),
    }
}

fn name_hmac(salt: &[u8], name: &str) -> [u8; 20] {
    let mut mac = Hmac::<Sha1>::new_from_slice(salt).expect("HMAC takes keys of any length");
    mac.update(name.as_bytes());
    mac.finalize().into_bytes().into()
}

/// Hashes a name for a `known_hosts` line.
pub(crate) fn hash_name(name: &str) -> String {
    // The salt only has to differ from line to line.
    let mut salt = Vec::with_capacity(24);
    while salt.len() < 20 {
        salt.extend(RandomState::new().build_hasher().finish().to_le_bytes());
    }
    salt.truncate(20);
    let hash = name_hmac(&salt, name);
    HostPatterns::HashedName { salt, hash }.to_string()
}

/// Whether two algorithms are of one type of key.
pub(crate) fn same_type(one: &Algorithm, other: &Algorithm) -> bool {
    match (one, other) {
        (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
        (one, other) => one == other,
    }
}
