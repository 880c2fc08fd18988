//! Lines of `known_hosts` files. The format is the one of sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT".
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
pub(crate) struct Known {
    /// The file that it stands in.
    pub(crate) file: PathBuf,
    /// Counted from 1.
    pub(crate) line: usize,
    /// Its key.
    pub(crate) key: PublicKey,
    /// What the key is.
    pub(crate) role: Role,
}

/// What a line says of its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It is the host's.
    Host,
    /// It signs certificates of hosts (`@cert-authority`).
    Authority,
    /// It may not be used, by the host or for its certificate (`@revoked`).
    Revoked,
}

impl Known {
    /// File and line, for errors.
    pub(crate) fn place(&self) -> String {
        format!("{}:{}", self.file.display(), self.line)
    }

    /// Whether it is this key, in this role.
    pub(crate) fn is(&self, role: Role, key: &KeyData) -> bool {
        self.role == role && self.key.key_data() == key
    }
}

/// What a file knows of a host.
#[derive(Debug, Default)]
pub(crate) struct KnownLines {
    /// Its lines that name the host.
    pub(crate) known: Vec<Known>,
    /// Where lines name the host whose keys can't be read, and what these would be.
    pub(crate) unread: Vec<(String, Role)>,
}

/// A line without an end is no line.
const LONGEST: u64 = 1 << 20;

impl KnownLines {
    /// Adds the lines of a `known_hosts` file that name a host, in whatever encoding: names and
    /// keys are ASCII.
    ///
    /// # Errors
    /// It can't be read to its end, or isn't text.
    pub(crate) fn add(
        &mut self,
        file: &Path,
        mut text: impl BufRead,
        name: &str,
    ) -> io::Result<()> {
        let mut bytes = Vec::new();
        for number in 1.. {
            bytes.clear();
            let read = text.by_ref().take(LONGEST).read_until(b'\n', &mut bytes)?;
            let wrong = |what: &str| Err(io::Error::other(format!("line {number} {what}")));
            match read as u64 {
                0 => return Ok(()),
                LONGEST => return wrong("is longer than any line of known_hosts"),
                _ => {}
            }
            if bytes.contains(&0) {
                return wrong("has a NUL byte in it: is the file UTF-16?");
            }
            // A mark of UTF-8, which would hide the first line.
            let line = bytes.strip_prefix(b"\xef\xbb\xbf".as_slice()).filter(|_| number == 1);
            let line = String::from_utf8_lossy(line.unwrap_or(&bytes));
            match read_line(&line, name) {
                Read::Other => {}
                Read::Key(role, key) => {
                    self.known.push(Known { file: file.to_owned(), line: number, key, role });
                }
                Read::Unreadable(role) => {
                    self.unread.push((format!("{}:{number}", file.display()), role));
                }
            }
        }
        Ok(())
    }
}

/// What a line is to a host.
enum Read {
    /// It doesn't name it.
    Other,
    /// Its key.
    Key(Role, PublicKey),
    /// It names it, and its key can't be read.
    Unreadable(Role),
}

fn read_line(line: &str, name: &str) -> Read {
    let line = line.trim();
    if line.is_empty() || line.starts_with('#') {
        return Read::Other;
    }
    let mut words = line.split_ascii_whitespace();
    let marker = line.starts_with('@').then(|| words.next().unwrap_or_default());
    let patterns = words.next().unwrap_or_default();
    // With a thousand hosts, a thousand lines are looked at a thousand times: most are of another
    // host, and plain.
    if !patterns.contains(['*', '?', '!', '|'])
        && !patterns.split(',').any(|plain| plain.eq_ignore_ascii_case(name))
    {
        return Read::Other;
    }
    let names_it = match patterns.parse() {
        Ok(HostPatterns::Patterns(patterns)) => {
            list_matches(patterns.iter().map(String::as_str), name)
        }
        Ok(HostPatterns::HashedName { salt, hash }) => digest(&salt, name) == hash,
        // What isn't a hash of any name isn't one of this.
        Err(_) => false,
    };
    // Files may be long: keys are only decoded where the name matches.
    if !names_it {
        return Read::Other;
    }
    let role = match marker.map(str::parse) {
        None => Role::Host,
        Some(Ok(Marker::CertAuthority)) => Role::Authority,
        Some(Ok(Marker::Revoked)) => Role::Revoked,
        // Whatever it says of the key, it isn't that it is the host's.
        Some(Err(_)) => return Read::Unreadable(Role::Revoked),
    };
    let key = words.next().zip(words.next());
    match key.and_then(|(kind, key)| format!("{kind} {key}").parse().ok()) {
        Some(key) => Read::Key(role, key),
        None => Read::Unreadable(role),
    }
}

fn digest(salt: &[u8], name: &str) -> [u8; 20] {
    let mut mac = Hmac::<Sha1>::new_from_slice(salt).expect("HMAC takes keys of any length");
    mac.update(name.as_bytes());
    mac.finalize().into_bytes().into()
}

/// A name as it is written where names are hashed.
pub(crate) fn hashed(name: &str) -> String {
    // The salt only has to differ from line to line.
    let mut salt = Vec::with_capacity(24);
    while salt.len() < 20 {
        salt.extend(RandomState::new().build_hasher().finish().to_le_bytes());
    }
    salt.truncate(20);
    let hash = digest(&salt, name);
    HostPatterns::HashedName { salt, hash }.to_string()
}

/// Whether two algorithms are of one type of key.
pub(crate) fn same_type(one: &Algorithm, other: &Algorithm) -> bool {
    match (one, other) {
        (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
        (one, other) => one == other,
    }
}
