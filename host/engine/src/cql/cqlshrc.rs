//! Login, port and TLS from a `cqlshrc`, and from the `credentials` file that cqlsh has beside it
//! since 4.1. No error quotes a line, which may hold a password.
use crate::Error;
use quorate_ports::Secret;
use quorate_spec::Cql;
use std::{
    collections::BTreeMap,
    fs::File,
    io::Read,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};
use zeroize::Zeroizing;

/// Cassandra's sample, with all its comments, has 7 kB.
const LARGEST: usize = 64 << 10;

#[derive(Debug, Default)]
pub(super) struct Cqlshrc {
    pub(super) settings: Cql,
    pub(super) password: Option<Secret>,
}

impl Cqlshrc {
    pub(super) fn read(path: &Path) -> Result<Self, Error> {
        let ini = Ini::read(path)?;
        let port = ini.get("connection.port").map(str::parse).transpose();
        let port = port.map_err(|_| wrong(path, "its port is no port"))?;
        let is_on = |value: &str| ["true", "yes", "on", "1"].contains(&&*value.to_lowercase());
        let (mut user, mut password) = ini.login();
        let beside = Some(path.with_file_name("credentials")).filter(|it| it.exists());
        if let (None, Some(other)) = (&password, ini.path("authentication.credentials").or(beside))
        {
            let told = Ini::read(&other)?.login();
            if user.is_none() || user == told.0 {
                (user, password) = told;
            }
        }
        let tls = ini.get("connection.ssl").map(is_on);
        let of_tls = |key| ini.path(key).filter(|_| tls != Some(false));
        let settings = Cql {
            port,
            user,
            tls: tls == Some(true),
            ca: of_tls("ssl.certfile"),
            cert: of_tls("ssl.usercert"),
            key: of_tls("ssl.userkey"),
            ..Cql::default()
        };
        Ok(Self { settings, password })
    }
}

fn wrong(path: &Path, problem: impl std::fmt::Display) -> Error {
    Error::not_started(format!("--cqlshrc: {}: {problem}", path.display()))
}

/// Values by `section.key`, in lower case.
struct Ini(BTreeMap<String, Zeroizing<String>>);

impl Ini {
    fn read(path: &Path) -> Result<Self, Error> {
        let mut text = Zeroizing::new(String::with_capacity(LARGEST + 1));
        let file = File::open(path).map_err(|error| wrong(path, error))?;
        let mode =
            file.metadata().map_err(|error| wrong(path, error))?.permissions().mode() & 0o777;
        let read = file.take(LARGEST as u64 + 1).read_to_string(&mut text);
        if read.map_err(|error| wrong(path, error))? > LARGEST {
            return Err(wrong(path, "the file is too large for a cqlshrc"));
        }
        let ini = Self::parse(&text).map_err(|problem| wrong(path, problem))?;
        if ini.login().1.is_some() && mode & 0o077 != 0 {
            return Err(wrong(path, format!("its mode {mode:o} lets others read its password"))
                .hint(format!("chmod 600 {}", path.display())));
        }
        Ok(ini)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let (mut values, mut section) = (BTreeMap::new(), "");
        for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim))
        {
            if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                section = name;
            } else if !line.is_empty() && !line.starts_with([';', '#']) {
                let pair = line.split_once(['=', ':']);
                let (key, value) = pair.ok_or(format!("line {number} is no KEY = VALUE"))?;
                let key = format!("{section}.{}", key.trim()).to_lowercase();
                if values.insert(key, Zeroizing::new(value.trim().to_owned())).is_some() {
                    return Err(format!("line {number} sets a key a second time"));
                }
            }
        }
        Ok(Self(values))
    }

    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|value| value.as_str()).filter(|value| !value.is_empty())
    }

    fn path(&self, key: &str) -> Option<PathBuf> {
        let path = self.get(key)?;
        let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
        Some(in_home.map_or_else(|| path.into(), |(rest, home)| home.join(rest)))
    }

    fn login(&self) -> (Option<String>, Option<Secret>) {
        let sections = ["plaintextauthprovider", "authentication", "auth_provider"];
        let get = |key| sections.iter().find_map(|section| self.get(&format!("{section}.{key}")));
        (get("username").map(str::to_owned), get("password").map(Secret::new))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn read(cqlshrc: &str, credentials: &str, mode: u32) -> Result<Cqlshrc, Error> {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in [("cqlshrc", cqlshrc), ("credentials", credentials)] {
            let path = directory.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        }
        Cqlshrc::read(&directory.path().join("cqlshrc"))
    }

    #[test]
    fn a_file_from_windows_is_read_and_its_password_is_taken_as_it_stands() {
        let text = "\u{feff}[authentication]\r\n; who\r\nusername = anna\r\npassword = a=b;#c\r\n\
                    [connection]\r\nport: 9142\r\nssl = True\r\n[ssl]\r\ncertfile = /ca.pem\r\n";
        let Cqlshrc { settings, password } = read(text, "", 0o600).unwrap();
        assert_eq!(password.unwrap().expose(), b"a=b;#c");
        let (user, ca) = (Some("anna".into()), Some("/ca.pem".into()));
        assert_eq!(settings, Cql { user, ca, port: Some(9142), tls: true, ..Cql::default() });
    }

    #[test]
    fn the_credentials_file_gives_the_password_of_its_own_role_only() {
        let credentials = "[PlainTextAuthProvider]\nusername = anna\npassword = hunter2\n";
        assert!(read("", credentials, 0o600).unwrap().password.is_some());
        let other = "[authentication]\nusername = ben\n";
        assert!(read(other, credentials, 0o600).unwrap().password.is_none());
    }

    #[test]
    fn errors_name_the_line_and_never_the_password() {
        let section = "[authentication]\npassword = hunter2\n";
        for (text, mode, told) in [
            (section, 0o644, "mode 644"),
            (&section.repeat(2), 0o600, "line 4"),
            ("hunter2", 0o600, "line 1"),
        ] {
            let error = read(text, "", mode).unwrap_err().to_string();
            assert!(error.contains(told) && !error.contains("hunter2"), "{error}");
        }
    }
}
