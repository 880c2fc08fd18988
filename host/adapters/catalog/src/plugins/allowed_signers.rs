//! Reads a file of allowed signers, in the format of `ssh-keygen -Y verify` and git, and finds the
//! signer of a signature in it.
use crate::{
    CatalogError,
    plugins::{Signature, datetime, signature},
    trusted_io::read_trusted,
};
use quorate_ports::UnixMs;
use quorate_ssh::list_matches_with_case;
use ssh_key::PublicKey;
use std::path::{Path, PathBuf};

const HOUR_MS: UnixMs = 3_600_000;

/// A file of allowed signers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AllowedSigners {
    path: PathBuf,
    signers: Vec<Signer>,
}

/// One line of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Signer {
    line: usize,
    /// The signer's address, or a pattern of addresses.
    principals: String,
    key: PublicKey,
    /// The namespaces that the key may sign for; `None` means any.
    namespaces: Option<String>,
    valid_after: Option<UnixMs>,
    valid_before: Option<UnixMs>,
    /// The key signs certificates, and nothing else.
    is_authority: bool,
}

impl AllowedSigners {
    /// Reads the file.
    ///
    /// # Errors
    /// The file is missing or writable by others, or a line cannot be parsed.
    pub(crate) fn read(path: &Path) -> Result<Self, CatalogError> {
        let text = read_trusted(path)?.ok_or_else(|| {
            CatalogError::in_file(path, "the allowed-signers file does not exist")
        })?;
        let mut signers = Vec::new();
        for (index, line) in text.lines().enumerate() {
            let line = line.trim();
            if !line.is_empty() && !line.starts_with('#') {
                let signer = Signer::parse(index + 1, line);
                signers.push(signer.map_err(|what| CatalogError::at_line(path, index + 1, what))?);
            }
        }
        Ok(Self { path: path.to_owned(), signers })
    }

    /// Returns the signer of `signature`, if that signer may sign plugins at the time `at`.
    ///
    /// # Errors
    /// Tells the operator why the signature does not count.
    pub(crate) fn find_signer(&self, signature: &Signature, at: UnixMs) -> Result<&str, String> {
        let mut why = None;
        let has_key = |signer: &&Signer| signer.key.key_data() == signature.key.key_data();
        for signer in self.signers.iter().filter(has_key) {
            match signer.rejection_reason(at) {
                None => return Ok(&signer.principals),
                Some(refusal) => {
                    let index = format!("{}:{}", self.path.display(), signer.line);
                    why = why.or(Some(format!("{} {refusal} ({index})", signer.principals)));
                }
            }
        }
        Err(why.unwrap_or_else(|| {
            format!("the key {signature} is not listed in {}", self.path.display())
        }))
    }
}

impl Signer {
    fn parse(line: usize, text: &str) -> Result<Self, String> {
        let words = split_unquoted(text, char::is_whitespace)?;
        let words: Vec<&str> = words.into_iter().filter(|word| !word.is_empty()).collect();
        let [principals, rest @ ..] = words.as_slice() else {
            return Err("the line is empty".into());
        };
        let key = |words: &[&str]| PublicKey::from_openssh(&words[..words.len().min(2)].join(" "));
        let (options, key) = match (key(rest), rest) {
            (Ok(key), _) => ("", key),
            (Err(_), [options, rest @ ..]) => {
                (*options, key(rest).map_err(|error| format!("invalid public key: {error}"))?)
            }
            (Err(_), []) => return Err("the line has no public key".into()),
        };
        let mut signer = Self {
            line,
            principals: unquoted(principals),
            key,
            namespaces: None,
            valid_after: None,
            valid_before: None,
            is_authority: false,
        };
        for option in
            split_unquoted(options, |c| c == ',')?.into_iter().filter(|option| !option.is_empty())
        {
            signer.set_option(option)?;
        }
        Ok(signer)
    }

    fn set_option(&mut self, option: &str) -> Result<(), String> {
        let (name, value) = option.split_once('=').unwrap_or((option, ""));
        let value = unquoted(value);
        let unknown = || format!("invalid option '{}'", option.escape_debug());
        match name.to_ascii_lowercase().as_str() {
            "cert-authority" => self.is_authority = true,
            "namespaces" if !value.is_empty() => self.namespaces = Some(value),
            // Without a Z the time is in the reader's zone. Assume the zone that makes the key
            // valid for the shortest time.
            "valid-after" => {
                let (at, is_utc) = parse_date(&value).ok_or_else(unknown)?;
                self.valid_after = Some(if is_utc { at } else { at + 12 * HOUR_MS });
            }
            "valid-before" => {
                let (at, is_utc) = parse_date(&value).ok_or_else(unknown)?;
                self.valid_before = Some(if is_utc { at } else { at.saturating_sub(14 * HOUR_MS) });
            }
            _ => return Err(unknown()),
        }
        Ok(())
    }

    /// Returns the reason why this key's signatures do not count at `at`; `None` if they do.
    fn rejection_reason(&self, at: UnixMs) -> Option<String> {
        let namespace = signature::SIGNATURE_NAMESPACE;
        if self.is_authority {
            return Some(
                "is listed as a cert-authority, but certificates are not supported: list the \
                 signing key itself"
                    .into(),
            );
        }
        if self.namespaces.as_ref().is_some_and(|namespaces| {
            !list_matches_with_case(namespaces.split(',').map(str::trim), namespace)
        }) {
            return Some(format!("may not sign for {namespace}: see `namespaces`"));
        }
        if self.valid_after.is_some_and(|after| at < after) {
            return Some("has a key that was not valid yet: see `valid-after`".into());
        }
        self.valid_before
            .is_some_and(|before| at > before)
            .then(|| "has a key that had expired: see `valid-before`".into())
    }
}

/// Parses `20261231`, `202612312359` or `20261231235959`. Also returns whether a `Z` marks it as
/// UTC.
fn parse_date(text: &str) -> Option<(UnixMs, bool)> {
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
    let day = datetime::midnight_ms(number(0, 4)?, month, day)?;
    let (hour, minute, second) = (number(8, 10)?, number(10, 12)?, number(12, 14)?);
    let fits = hour < 24 && minute < 60 && second < 60;
    let seconds = (u64::from(hour) * 60 + u64::from(minute)) * 60 + u64::from(second);
    fits.then_some((day + seconds * 1000, is_utc))
}

/// Splits at separators outside of quotes.
fn split_unquoted(text: &str, is_separator: impl Fn(char) -> bool) -> Result<Vec<&str>, String> {
    let (mut parts, mut begin) = (Vec::new(), 0);
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (index, c) in text.char_indices() {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' if is_quoted => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            c if !is_quoted && is_separator(c) => {
                parts.push(&text[begin..index]);
                begin = index + c.len_utf8();
            }
            _ => {}
        }
    }
    if is_quoted {
        return Err("missing closing quote".into());
    }
    parts.push(&text[begin..]);
    Ok(parts)
}

fn unquoted(text: &str) -> String {
    let inner = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    inner.map_or(text.to_owned(), |inner| inner.replace("\\\"", "\""))
}
