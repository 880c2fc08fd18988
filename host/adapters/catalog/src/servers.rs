//! `servers.toml`: the servers that `quorate shell` knows by name.
//!
//! No error quotes a value, since somebody may have written a token there.
use crate::{CatalogError, toml_file};
use std::{
    fmt::Display,
    fs, io,
    path::{Path, PathBuf},
};
use toml_edit::{Item, TableLike};

/// The format that this version reads.
const FORMAT: i64 = 1;

/// The name of this kind of file in errors.
const NOUN: &str = "file of servers";

/// The keys of a server.
const KEYS: [&str; 5] = ["url", "token-file", "ca", "client-cert", "client-key"];

/// The names that mean "no server".
const RESERVED_NAMES: [&str; 2] = ["local", "none"];

const TABLE_HINT: &str = "begin each server with a line such as [servers.eu]";

/// A server, and the files with which it is reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerEntry {
    /// The name after `@`.
    pub name: String,
    /// Its URL, not checked yet.
    pub url: String,
    /// The file with the token.
    pub token_file: Option<PathBuf>,
    /// The certificates to trust instead of this machine's.
    pub ca: Option<PathBuf>,
    /// The client's certificate.
    pub client_cert: Option<PathBuf>,
    /// The key of the client's certificate.
    pub client_key: Option<PathBuf>,
    /// `FILE:LINE` of the server's table.
    pub location: String,
}

/// Reads the servers in the order of the file; none if it does not exist. `~/` in a path becomes
/// `user_home`, and a relative path is taken from the file's directory.
///
/// # Errors
/// The file is unreadable, writable by others, or invalid. The error names the line.
pub fn read_servers(
    path: &Path,
    user_home: Option<&Path>,
) -> Result<Vec<ServerEntry>, CatalogError> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        _ => parse(path, &toml_file::read_bytes(path, NOUN)?, user_home),
    }
}

fn parse(
    path: &Path,
    bytes: &[u8],
    user_home: Option<&Path>,
) -> Result<Vec<ServerEntry>, CatalogError> {
    let document = toml_file::parse(path, bytes, NOUN)?;
    let (reader, root) = (Reader { path, text: document.raw(), user_home }, document.as_table());
    if root.get("format").is_some_and(|format| format.as_integer() != Some(FORMAT)) {
        let why = format!(
            "unknown format; this version of quorate reads format = {FORMAT}, without quotes"
        );
        return Err(reader.error(root, "format", why));
    }
    if let Some((key, _)) = root.iter().find(|(key, _)| !["format", "servers"].contains(key)) {
        return Err(reader.error(root, key, "unknown key").hint(TABLE_HINT));
    }
    if !root.contains_key("servers") {
        return Ok(Vec::new());
    }
    let servers = reader.table(root, "servers")?;
    servers.iter().map(|(name, _)| reader.server(servers, name)).collect()
}

/// Reads the tables of one file, and names the line in each error.
struct Reader<'a> {
    path: &'a Path,
    text: &'a str,
    user_home: Option<&'a Path>,
}

impl Reader<'_> {
    fn error(&self, table: &dyn TableLike, key: &str, why: impl Display) -> CatalogError {
        toml_file::key_error(self.path, self.text, table, key, why)
    }

    fn table<'t>(
        &self,
        table: &'t dyn TableLike,
        key: &str,
    ) -> Result<&'t dyn TableLike, CatalogError> {
        let found = table.get(key).and_then(Item::as_table_like);
        found.ok_or_else(|| self.error(table, key, "expected a table").hint(TABLE_HINT))
    }

    fn server(&self, servers: &dyn TableLike, name: &str) -> Result<ServerEntry, CatalogError> {
        let invalid = |why: &str| self.error(servers, name, why);
        quorate_spec::check_job_id(name).map_err(|why| invalid(&format!("invalid name: {why}")))?;
        if RESERVED_NAMES.contains(&name) {
            return Err(invalid("this name is reserved for \"no server\""));
        }
        let table = self.table(servers, name)?;
        if let Some((key, _)) = table.iter().find(|(key, _)| !KEYS.contains(key)) {
            return Err(match key {
                "token" => self
                    .error(table, key, "secrets cannot be saved in this file")
                    .hint("put the token into a file of its own, and use token-file"),
                _ => self
                    .error(table, key, "unknown key")
                    .hint(format!("the keys of a server are {}", KEYS.join(", "))),
            });
        }
        let entry = ServerEntry {
            name: name.into(),
            url: self.string(table, "url")?.ok_or_else(|| invalid("url is missing"))?.into(),
            token_file: self.file(table, "token-file")?,
            ca: self.file(table, "ca")?,
            client_cert: self.file(table, "client-cert")?,
            client_key: self.file(table, "client-key")?,
            location: invalid("").at,
        };
        match (&entry.token_file, &entry.client_cert, &entry.client_key) {
            (None, None, None) => Err(invalid("token-file is missing")),
            (_, Some(_), None) | (_, None, Some(_)) => {
                Err(invalid("set both client-cert and client-key"))
            }
            _ => Ok(entry),
        }
    }

    fn string<'t>(
        &self,
        table: &'t dyn TableLike,
        key: &str,
    ) -> Result<Option<&'t str>, CatalogError> {
        let Some(item) = table.get(key) else { return Ok(None) };
        let text = item.as_str().map(str::trim).filter(|text| !text.is_empty());
        text.map(Some).ok_or_else(|| self.error(table, key, "expected a string that is not empty"))
    }

    fn file(&self, table: &dyn TableLike, key: &str) -> Result<Option<PathBuf>, CatalogError> {
        let Some(text) = self.string(table, key)? else { return Ok(None) };
        if text.starts_with("qrt_") {
            return Err(self.error(table, key, "this is a token, not the name of a file"));
        }
        match (text.strip_prefix("~/"), self.user_home) {
            (Some(rest), Some(home)) => Ok(Some(home.join(rest))),
            (Some(_), None) => Err(self.error(table, key, "cannot expand ~: HOME is not set")),
            (None, _) => Ok(Some(self.path.with_file_name("").join(text))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn servers(text: &str) -> Result<Vec<ServerEntry>, CatalogError> {
        parse(Path::new("/q/servers.toml"), text.as_bytes(), Some(Path::new("/home/ann")))
    }

    #[test]
    fn golden_sample_is_read_with_any_line_ends() {
        let text = include_str!("../../../../tests/golden/1d9d2f63/servers.toml");
        let eu = ServerEntry {
            name: "eu".into(),
            url: "https://quorate.eu.example:8742".into(),
            token_file: Some("/q/eu.token".into()),
            ca: Some("/srv/eu-ca.pem".into()),
            location: "/q/servers.toml:3".into(),
            ..ServerEntry::default()
        };
        let us = ServerEntry {
            name: "us".into(),
            url: "https://quorate.us.example:8742".into(),
            client_cert: Some("/home/ann/tls/cert.pem".into()),
            client_key: Some("/home/ann/tls/key.pem".into()),
            location: "/q/servers.toml:8".into(),
            ..ServerEntry::default()
        };
        for text in [text, &format!("\u{feff}{}", text.replace('\n', "\r\n"))] {
            assert_eq!(servers(text).unwrap(), [eu.clone(), us.clone()]);
        }
    }

    #[test]
    fn errors_name_the_line_and_quote_no_token() {
        for (rest, line, message) in [
            ("token = \"qrt_hunter2\"", 3, "secrets cannot"),
            ("token-file = \"qrt_hunter2\"", 3, "this is a token"),
            ("token-file = qrt_hunter2", 3, "invalid TOML"),
            ("token_file = \"t\"", 3, "unknown key"),
            ("token-file = 7", 3, "expected a string"),
            ("", 1, "token-file is missing"),
            ("client-cert = \"c\"", 1, "set both"),
            ("token-file = \"t\"\n[servers.local]", 4, "reserved"),
            ("token-file = \"t\"\n[servers.\"a,b\"]", 4, "invalid name"),
            ("token-file = \"t\"\n[servers.us]", 4, "url is missing"),
            ("token-file = \"t\"\n[us]", 4, "unknown key"),
        ] {
            let error = servers(&format!("[servers.eu]\nurl = \"https://a\"\n{rest}")).unwrap_err();
            assert_eq!(error.at, format!("/q/servers.toml:{line}"), "{error:?}");
            assert!(error.message.contains(message), "{error:?}");
            assert!(!format!("{error:?}").contains("hunter2"), "{error:?}");
        }
        assert!(servers("format = 2").unwrap_err().message.contains("unknown format"));
    }

    #[test]
    fn file_that_others_can_write_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("servers.toml");
        assert_eq!(read_servers(&path, None), Ok(Vec::new()));
        fs::write(&path, "").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o666)).unwrap();
        assert!(read_servers(&path, None).unwrap_err().message.contains("writable by other"));
    }
}
