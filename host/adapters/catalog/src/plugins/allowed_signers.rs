//! Whose signatures count: a file of allowed signers, as `ssh-keygen -Y verify` and git read it.
use crate::plugins::{PluginError, Signature, file_access::read_trusted, signature, time};
use quorate_ports::UnixMs;
use quorate_ssh::list_matches_with_case;
use ssh_key::PublicKey;
use std::path::{Path, PathBuf};

const HOUR: UnixMs = 3_600_000;

/// A file of allowed signers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AllowedSigners {
    path: PathBuf,
    signers: Vec<Signer>,
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Signer {
    line: usize,
    /// Who: an address, or a pattern of some.
    principals: String,
    key: PublicKey,
    /// What their signatures may be for; anything where nothing is said.
    namespaces: Option<String>,
    after: Option<UnixMs>,
    before: Option<UnixMs>,
    /// The key signs certificates, and nothing else.
    is_authority: bool,
}

impl AllowedSigners {
    /// Reads the file.
    ///
    /// # Errors
    /// It isn't there, others may write to it, or a line can't be understood.
    pub(crate) fn read(path: &Path) -> Result<Self, PluginError> {
        let text = read_trusted(path)?
            .ok_or_else(|| PluginError::file(path, "the file of allowed signers isn't there"))?;
        let mut signers = Vec::new();
        for (place, line) in text.lines().enumerate() {
            let line = line.trim();
            if !line.is_empty() && !line.starts_with('#') {
                let signer = Signer::read(place + 1, line);
                signers.push(signer.map_err(|what| PluginError::line(path, place + 1, what))?);
            }
        }
        Ok(Self { path: path.to_owned(), signers })
    }

    /// Whose signature it is, where they may sign plugins and could at that time.
    ///
    /// # Errors
    /// Why it doesn't count; for people.
    pub(crate) fn who(&self, signature: &Signature, at: UnixMs) -> Result<&str, String> {
        let mut why = None;
        let theirs = |signer: &&Signer| signer.key.key_data() == signature.key.key_data();
        for signer in self.signers.iter().filter(theirs) {
            match signer.refusal(at) {
                None => return Ok(&signer.principals),
                Some(refusal) => {
                    let place = format!("{}:{}", self.path.display(), signer.line);
                    why = why.or(Some(format!("{} {refusal} ({place})", signer.principals)));
                }
            }
        }
        Err(why.unwrap_or_else(|| format!("{} has no key {signature}", self.path.display())))
    }
}

impl Signer {
    fn read(line: usize, text: &str) -> Result<Self, String> {
        let words = split(text, char::is_whitespace)?;
        let words: Vec<&str> = words.into_iter().filter(|word| !word.is_empty()).collect();
        let [principals, rest @ ..] = words.as_slice() else { return Err("it is empty".into()) };
        let key = |words: &[&str]| PublicKey::from_openssh(&words[..words.len().min(2)].join(" "));
        let (options, key) = match (key(rest), rest) {
            (Ok(key), _) => ("", key),
            (Err(_), [options, rest @ ..]) => {
                (*options, key(rest).map_err(|error| format!("its key can't be read: {error}"))?)
            }
            (Err(_), []) => return Err("it has no key".into()),
        };
        let mut signer = Self {
            line,
            principals: unquoted(principals),
            key,
            namespaces: None,
            after: None,
            before: None,
            is_authority: false,
        };
        for option in split(options, |c| c == ',')?.into_iter().filter(|option| !option.is_empty())
        {
            signer.set(option)?;
        }
        Ok(signer)
    }

    fn set(&mut self, option: &str) -> Result<(), String> {
        let (name, value) = option.split_once('=').unwrap_or((option, ""));
        let value = unquoted(value);
        let unknown = || format!("'{}' can't be understood", option.escape_debug());
        match name.to_ascii_lowercase().as_str() {
            "cert-authority" => self.is_authority = true,
            "namespaces" if !value.is_empty() => self.namespaces = Some(value),
            // Without a Z it is in the time zone of whoever reads it. Of all that there are, the
            // one counts in which the key is good for the shortest time.
            "valid-after" => {
                let (at, is_utc) = date(&value).ok_or_else(unknown)?;
                self.after = Some(if is_utc { at } else { at + 12 * HOUR });
            }
            "valid-before" => {
                let (at, is_utc) = date(&value).ok_or_else(unknown)?;
                self.before = Some(if is_utc { at } else { at.saturating_sub(14 * HOUR) });
            }
            _ => return Err(unknown()),
        }
        Ok(())
    }

    /// Why a signature with this key doesn't count.
    fn refusal(&self, at: UnixMs) -> Option<String> {
        let namespace = signature::NAMESPACE;
        if self.is_authority {
            return Some("is a cert-authority there, and certificates aren't supported: name the key that signs".into());
        }
        if self.namespaces.as_ref().is_some_and(|namespaces| {
            !list_matches_with_case(namespaces.split(',').map(str::trim), namespace)
        }) {
            return Some(format!("may not sign for {namespace}, by `namespaces`"));
        }
        if self.after.is_some_and(|after| at < after) {
            return Some("could not sign yet, by `valid-after`".into());
        }
        self.before
            .is_some_and(|before| at > before)
            .then(|| "could not sign any more, by `valid-before`".into())
    }
}

/// `20261231`, `202612312359` or `20261231235959`, with a `Z` where it is UTC.
fn date(text: &str) -> Option<(UnixMs, bool)> {
    let digits = text.strip_suffix(['Z', 'z']);
    let is_utc = digits.is_some();
    let digits = digits.unwrap_or(text);
    if ![8, 12, 14].contains(&digits.len()) || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let number = |from: usize, to: usize| match digits.get(from..to) {
        Some(digits) => digits.parse::<u16>().ok(),
        None => Some(0),
    };
    let (month, day) = (number(4, 6)? as u8, number(6, 8)? as u8);
    let day = time::midnight(number(0, 4)?, month, day)?;
    let (hour, minute, second) = (number(8, 10)?, number(10, 12)?, number(12, 14)?);
    let fits = hour < 24 && minute < 60 && second < 60;
    let seconds = (u64::from(hour) * 60 + u64::from(minute)) * 60 + u64::from(second);
    fits.then_some((day + seconds * 1000, is_utc))
}

/// Splits at separators that don't stand between quotes.
fn split(text: &str, is_separator: impl Fn(char) -> bool) -> Result<Vec<&str>, String> {
    let (mut parts, mut begin) = (Vec::new(), 0);
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (place, c) in text.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' if is_quoted => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            c if !is_quoted && is_separator(c) => {
                parts.push(&text[begin..place]);
                begin = place + c.len_utf8();
            }
            _ => {}
        }
    }
    if is_quoted {
        return Err("a quote isn't closed".into());
    }
    parts.push(&text[begin..]);
    Ok(parts)
}

fn unquoted(text: &str) -> String {
    let inner = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    inner.map_or(text.to_owned(), |inner| inner.replace("\\\"", "\""))
}
