//! Reads the TOML files that operators write by hand. No error quotes a line of the file.
use crate::{CatalogError, error::line_at, trusted_io::open_regular};
use serde::de::DeserializeOwned;
use std::{fmt::Display, io::Read, path::Path};
use toml_edit::{Document, Key, TableLike};

/// The size limit of a file.
const MAX_BYTES: u64 = 1 << 20;

/// Reads a file that only this user or root can have written. `noun` names its kind in errors.
pub(crate) fn read_bytes(path: &Path, noun: &str) -> Result<Vec<u8>, CatalogError> {
    read_limited(open_regular(path)?, path, noun)
}

/// Reads an open file, up to the size limit.
pub(crate) fn read_limited(
    file: impl Read,
    path: &Path,
    noun: &str,
) -> Result<Vec<u8>, CatalogError> {
    let mut bytes = Vec::new();
    let read = file.take(MAX_BYTES + 1).read_to_end(&mut bytes);
    read.map_err(|error| CatalogError::in_file(path, error))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(CatalogError::in_file(path, format!("the {noun} is larger than 1 MiB")));
    }
    Ok(bytes)
}

/// Parses a file's bytes. The document has LF line ends and no byte order mark.
pub(crate) fn parse(
    path: &Path,
    bytes: &[u8],
    noun: &str,
) -> Result<Document<String>, CatalogError> {
    let not_utf8 = |at: usize, what: &str| {
        CatalogError::at_line(path, line_at(bytes, at), what).hint("save the file as UTF-8")
    };
    if let Some(at) = bytes.iter().position(|byte| *byte == 0) {
        return Err(not_utf8(at, &format!("the {noun} is UTF-16, or not text")));
    }
    let text = std::str::from_utf8(bytes)
        .map_err(|error| not_utf8(error.valid_up_to(), "this line is not UTF-8"))?;
    // The parser would keep CR inside a string of several lines, such as a script.
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    text.parse().map_err(|error: toml_edit::TomlError| {
        let what = format!("invalid TOML: {}", error.message().replace('\n', "; "));
        let line = line_at(text.as_bytes(), error.span().map_or(0, |span| span.start));
        let source = text.lines().nth(line - 1).unwrap_or_default();
        CatalogError::at_line(path, line, what).hint(syntax_hint(source))
    })
}

/// Decodes a file that holds no secret: an error may quote a value. `noun` names its kind.
///
/// # Errors
/// The bytes are not UTF-8, not TOML, or not a `T`. The error has the line.
pub fn decode_toml<T: DeserializeOwned>(
    path: &Path,
    bytes: &[u8],
    noun: &str,
) -> Result<T, CatalogError> {
    let document = parse(path, bytes, noun)?;
    let text = document.raw();
    toml::from_str(text).map_err(|error| CatalogError::from_toml(path, text, &error))
}

/// Returns the error for a key of a table, at the key's line. `text` is the parsed document's.
pub(crate) fn key_error(
    path: &Path,
    text: &str,
    table: &dyn TableLike,
    key: &str,
    why: impl Display,
) -> CatalogError {
    let what = format!("{}: {why}", key.escape_debug());
    match table.key(key).and_then(Key::span) {
        Some(span) => CatalogError::at_line(path, line_at(text.as_bytes(), span.start), what),
        None => CatalogError::in_file(path, what),
    }
}

/// Returns the likely fix for a line that is not TOML.
fn syntax_hint(line: &str) -> &'static str {
    let value = line.rsplit('=').next().unwrap_or_default().trim().to_ascii_lowercase();
    match () {
        () if line.contains('\u{a0}') => "this line has a no-break space; type a normal space",
        () if line.contains('\r') => "save the file with LF or CRLF line ends",
        () if line.starts_with("```") => "remove the lines with three backticks",
        () if ["yes", "no", "on", "off", "true", "false"].contains(&value.as_str()) => {
            "write true or false, in lower case"
        }
        () => {
            "write each setting as key = \"value\", with straight quotes; check the line above too"
        }
    }
}
