//! Login, port and TLS from a `cqlshrc`, and from the `credentials` file that cqlsh has beside it
//! since 4.1. A setting that a flag overrides is not read, so a mistake in it blocks nothing.
use super::configparser_ini::{Ini, IniSchema};
use crate::EngineError;
use quorate_ports::Secret;
use quorate_spec::CqlSettings;
use std::path::{Path, PathBuf};

const LOGIN: &[&str] = &["username", "password"];
const AUTHENTICATION: &str = "authentication";
const PROVIDER: &str = "auth_provider";
const PLAIN_TEXT: &str = "plaintextauthprovider";

const CQLSHRC: IniSchema = &[
    (AUTHENTICATION, &["username", "password", "credentials"]),
    (PROVIDER, LOGIN),
    (PLAIN_TEXT, LOGIN),
    ("connection", &["port", "ssl"]),
    ("ssl", &["certfile", "usercert", "userkey"]),
];
const CREDENTIALS: IniSchema =
    &[(PLAIN_TEXT, LOGIN), ("plain_text_auth", LOGIN), (AUTHENTICATION, LOGIN), (PROVIDER, LOGIN)];

#[derive(Debug, Default)]
pub(super) struct Cqlshrc {
    pub(super) settings: CqlSettings,
    /// The password of the role that logs in, whether a flag or a file names the role.
    pub(super) password: Option<Secret>,
    pub(super) warnings: Vec<String>,
}

impl Cqlshrc {
    /// Reads the settings that `flags` leave open.
    pub(super) fn read(path: &Path, flags: &CqlSettings) -> Result<Self, EngineError> {
        let ini = Ini::read(path, CQLSHRC)?;
        let mut read = Self { warnings: ini.near_misses(), ..Self::default() };
        read.read_connection(&ini, flags)?;
        if flags.user.is_none() || needs_password(flags) {
            read.read_login(&ini, path, flags)?;
        }
        Ok(read)
    }

    fn read_connection(&mut self, ini: &Ini, flags: &CqlSettings) -> Result<(), EngineError> {
        let settings = &mut self.settings;
        if flags.port.is_none() {
            settings.port = ini.parsed("connection", "port", "a port", |it| it.parse().ok())?;
        }
        let tls = match ini.parsed("connection", "ssl", "true or false", parse_bool) {
            Err(_) if flags.tls => None,
            tls => tls?,
        };
        if tls == Some(false) && !flags.tls {
            return Ok(());
        }
        settings.tls = tls == Some(true);
        let file = |given: &Option<PathBuf>, key| match given {
            Some(_) => Ok(None),
            None => path_in(ini, "ssl", key),
        };
        settings.ca = file(&flags.ca, "certfile")?;
        settings.cert = file(&flags.cert, "usercert")?;
        settings.key = file(&flags.key, "userkey")?;
        if let Some(line) = ini.section_line("certfiles").filter(|_| flags.ca.is_none()) {
            let what = "[certfiles] is ignored; put all certificates in one file and use --cql-ca";
            self.warnings.push(ini.warning_at(line, what));
        }
        Ok(())
    }

    /// Reads the login in cqlsh's order: `[authentication]`, `credentials`, `[auth_provider]`.
    /// Sections that cqlsh ignores count too, and `[PlainTextAuthProvider]` comes first.
    fn read_login(
        &mut self,
        ini: &Ini,
        path: &Path,
        flags: &CqlSettings,
    ) -> Result<(), EngineError> {
        let beside = Some(path.with_file_name("credentials")).filter(|it| it.exists());
        let credentials = path_in(ini, AUTHENTICATION, "credentials")?.or(beside);
        let credentials = credentials.map(|path| {
            let file = Ini::read(&path, CREDENTIALS)?;
            for (section, _) in CREDENTIALS {
                if file.raw(section, "password")?.is_some() {
                    file.check_private()?;
                }
            }
            Ok::<_, EngineError>(file)
        });
        let (credentials, unusable) = match credentials.transpose() {
            Ok(file) => (file, None),
            Err(error) => (None, Some(error)),
        };
        let mut sources = vec![
            SectionLogin { is_read_by_cqlsh: false, ..SectionLogin::read(ini, PLAIN_TEXT, false)? },
            SectionLogin::read(ini, AUTHENTICATION, false)?,
        ];
        if let Some(file) = &credentials {
            self.warnings.extend(file.near_misses());
            for (section, _) in CREDENTIALS {
                let login = SectionLogin::read(file, section, false)?;
                sources.push(SectionLogin { is_read_by_cqlsh: *section == PLAIN_TEXT, ..login });
            }
        }
        sources.push(SectionLogin::read(ini, PROVIDER, true)?);
        self.warnings.extend(cqlsh_difference(&sources, flags));
        let class = ini.raw(PROVIDER, "classname")?;
        if class.is_some_and(|class| !class.eq_ignore_ascii_case(PLAIN_TEXT))
            && let Some(line) = ini.section_line(PROVIDER)
        {
            let what = "classname is ignored; quorate logs in only with a role and its password";
            self.warnings.push(ini.warning_at(line, what));
        }

        self.settings.user = sources.iter().find_map(|source| source.user.clone());
        let user = flags.user.as_ref().or(self.settings.user.as_ref());
        let default_user = self.settings.user.as_ref();
        let found = sources.into_iter().find(|source| source.has_password_of(user, default_user));
        if let Some(source) = found.filter(|_| needs_password(flags)) {
            source.file.check_private()?;
            self.password = source.password;
        }
        match unusable {
            Some(error) if user.is_none() || self.password.is_none() && needs_password(flags) => {
                Err(error)
            }
            Some(error) => {
                self.warnings.push(format!("{}; the file is ignored", error.message));
                Ok(())
            }
            None => Ok(()),
        }
    }
}

/// Returns a warning if a section that cqlsh ignores overrides the login that cqlsh would use.
fn cqlsh_difference(sources: &[SectionLogin<'_>], flags: &CqlSettings) -> Option<String> {
    let of_cqlsh = || sources.iter().filter(|it| it.is_read_by_cqlsh);
    let named = sources.iter().find(|it| it.user.is_some());
    let default_user = named.and_then(|it| it.user.as_ref());
    let user = flags.user.as_ref().or(default_user);
    let cqlsh_user = flags.user.as_ref().or(of_cqlsh().find_map(|it| it.user.as_ref()));
    let (source, what) = if cqlsh_user.is_some() && cqlsh_user != user {
        (named?, "role")
    } else {
        let ours = sources.iter().find(|it| it.has_password_of(user, default_user))?;
        let theirs = of_cqlsh().find_map(|it| it.password.as_ref())?;
        let is_same = ours.password.as_ref()?.expose() == theirs.expose();
        if is_same || ours.is_read_by_cqlsh || !needs_password(flags) {
            return None;
        }
        (ours, "password")
    };
    let what = format!("quorate uses this section's {what}, but cqlsh would use another one");
    Some(source.file.warning_at(source.line?, &what))
}

/// The login that one section gives.
struct SectionLogin<'a> {
    line: Option<usize>,
    is_read_by_cqlsh: bool,
    file: &'a Ini,
    user: Option<String>,
    password: Option<Secret>,
}

impl<'a> SectionLogin<'a> {
    /// `expands_password`: cqlsh replaces `%%` in this section's password.
    fn read(file: &'a Ini, section: &str, expands_password: bool) -> Result<Self, EngineError> {
        let user = file.get(section, "username")?.map(|user| user.as_str().to_owned());
        let password = match expands_password {
            true => file.get(section, "password")?,
            false => file.raw(section, "password")?,
        };
        let password = password.map(|it| Secret::new(it.as_str()));
        Ok(Self { line: file.section_line(section), is_read_by_cqlsh: true, file, user, password })
    }

    /// Unlike cqlsh, quorate never sends one role's password for another role.
    fn has_password_of(&self, user: Option<&String>, default_user: Option<&String>) -> bool {
        self.password.is_some()
            && self.user.as_ref().or(default_user).is_none_or(|its| Some(its) == user)
    }
}

/// Returns `true` if no flag gives the password.
fn needs_password(flags: &CqlSettings) -> bool {
    flags.password_file.is_none() && flags.password_from.is_none()
}

fn parse_bool(value: &str) -> Option<bool> {
    match value.to_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

fn path_in(ini: &Ini, section: &str, key: &str) -> Result<Option<PathBuf>, EngineError> {
    Ok(ini.get(section, key)?.map(|path| {
        let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
        in_home.map_or_else(|| path.as_str().into(), |(rest, home)| home.join(rest))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt};

    fn read(cqlshrc: &str, credentials: &str, mode: u32) -> Result<Cqlshrc, EngineError> {
        read_with(cqlshrc.as_bytes(), credentials, mode, &CqlSettings::default())
    }

    fn login(cqlshrc: &str, credentials: &str) -> String {
        let read = read(cqlshrc, credentials, 0o600).unwrap();
        let password = String::from_utf8_lossy(read.password.as_ref().unwrap().expose());
        format!("{} {password}", read.settings.user.unwrap())
    }

    fn read_with(
        cqlshrc: &[u8],
        credentials: &str,
        mode: u32,
        flags: &CqlSettings,
    ) -> Result<Cqlshrc, EngineError> {
        let directory = tempfile::tempdir().unwrap();
        for (name, text) in [("cqlshrc", cqlshrc), ("credentials", credentials.as_bytes())] {
            let path = directory.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        }
        Cqlshrc::read(&directory.path().join("cqlshrc"), flags)
    }

    #[test]
    fn reads_windows_file_with_literal_password() {
        let text = "\u{feff}[authentication]\r\n; who\r\nusername = anna\r\npassword = a=b;#c\r\n\
                    [connection]\r\nport: 9142\r\nssl = True\r\n[ssl]\r\ncertfile = /ca.pem\r\n";
        let Cqlshrc { settings, password, .. } = read(text, "", 0o600).unwrap();
        assert_eq!(password.unwrap().expose(), b"a=b;#c");
        let (user, ca) = (Some("anna".into()), Some("/ca.pem".into()));
        assert_eq!(
            settings,
            CqlSettings { user, ca, port: Some(9142), tls: true, ..CqlSettings::default() }
        );
    }

    #[test]
    fn credentials_password_applies_only_to_its_role() {
        let credentials = "[PlainTextAuthProvider]\nusername = anna\npassword = hunter2\n";
        assert!(read("", credentials, 0o600).unwrap().password.is_some());
        let other = "[authentication]\nusername = ben\n";
        assert!(read(other, credentials, 0o600).unwrap().password.is_none());
    }

    #[test]
    fn errors_name_line_but_not_password() {
        let section = "[authentication]\npassword = hunter2\n";
        for (text, mode, expected) in [
            (section, 0o644, "mode 644"),
            (&section.repeat(2), 0o600, "line 4"),
            ("hunter2", 0o600, "line 1"),
        ] {
            let error = read(text, "", mode).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn login_sources_rank_as_in_cqlsh() {
        let credentials = "[PlainTextAuthProvider]\npassword = new\n";
        let provider = "[auth_provider]\nusername = anna\npassword = old\n";
        assert_eq!(login("[auth_provider]\nusername = anna\n", credentials), "anna new");
        assert_eq!(login("[authentication]\nusername = anna\n", credentials), "anna new");
        assert_eq!(login(provider, credentials), "anna new");
        assert_eq!(login(provider, &format!("{credentials}username = ben\n")), "ben new");
        assert_eq!(
            login("[authentication]\nusername = anna\npassword = own\n", credentials),
            "anna own"
        );
    }

    #[test]
    fn section_that_cqlsh_ignores_wins_with_a_warning() {
        let section = |name, user| format!("[{name}]\nusername = {user}\npassword = p\n");
        let stray = section("PlainTextAuthProvider", "old");
        assert_eq!(login(&stray, ""), "old p");
        assert!(read(&stray, "", 0o600).unwrap().warnings.is_empty());
        for (text, credentials, what) in [
            (format!("{stray}{}", section(AUTHENTICATION, "new")), String::new(), "role"),
            (section(PROVIDER, "new"), section("plain_text_auth", "old"), "role"),
            (format!("{stray}[authentication]\npassword = q\n"), String::new(), "password"),
        ] {
            assert_eq!(login(&text, &credentials), "old p");
            let warnings = read(&text, &credentials, 0o600).unwrap().warnings;
            let end =
                format!(":1: quorate uses this section's {what}, but cqlsh would use another one");
            assert!(matches!(&warnings[..], [one] if one.ends_with(&end)), "{warnings:?}");
        }
    }

    #[test]
    fn password_from_a_flag_needs_no_private_file() {
        let password_from = Some("env:PASSWORD".parse().unwrap());
        let flags = CqlSettings { password_from, ..CqlSettings::default() };
        let readable = b"[authentication]\nusername = a\npassword = b\n";
        assert!(read_with(readable, "", 0o644, &flags).unwrap().password.is_none());
    }

    #[test]
    fn other_auth_provider_gets_a_warning() {
        let read = read("[auth_provider]\nclassname = SaslAuthProvider\n", "", 0o600).unwrap();
        assert!(read.warnings[0].contains(":1: classname is ignored"), "{:?}", read.warnings);
    }

    #[test]
    fn role_from_a_flag_gets_only_its_own_password() {
        let flags = CqlSettings { user: Some("ben".into()), ..CqlSettings::default() };
        let credentials = "[PlainTextAuthProvider]\npassword = new\n";
        assert!(read_with(b"", credentials, 0o600, &flags).unwrap().password.is_some());
        let of_anna = b"[auth_provider]\nusername = anna\n";
        assert!(read_with(of_anna, credentials, 0o600, &flags).unwrap().password.is_none());
    }

    #[test]
    fn percent_signs_are_expanded_as_in_cqlsh() {
        assert_eq!(login("[auth_provider]\nusername = a\npassword = 1%%2%3\n", ""), "a 1%2%3");
        assert_eq!(login("[authentication]\nusername = a\npassword = 1%%2\n", ""), "a 1%%2");
        assert_eq!(login("", "[PlainTextAuthProvider]\nusername = a\npassword = 1%%2\n"), "a 1%%2");
        let text =
            "[DEFAULT]\ndir = /tls\nport = 9142\n[connection]\n[ssl]\ncertfile = %(dir)s/ca\n";
        let settings = read(text, "", 0o600).unwrap().settings;
        assert_eq!((settings.port, settings.ca), (Some(9142), Some("/tls/ca".into())));
        let endless = read("[ssl]\ncertfile = %(certfile)s\n", "", 0o600).unwrap_err();
        assert!(endless.to_string().contains("line 2"), "{endless}");
    }

    #[test]
    fn unused_settings_block_nothing() {
        let text = b"; M\xfcnchen\n[ui]\ncolor = on\ncolor = off\nbare\n[copy]\nnull = a\n  and b\n\
                     [connection] ; the ring\nport = x\nssl = ture\n[authentication]\nusername = a\n";
        let flags = CqlSettings { port: Some(9042), tls: true, ..CqlSettings::default() };
        let read = read_with(text, "", 0o600, &flags).unwrap();
        assert_eq!((read.settings.user.as_deref(), read.warnings), (Some("a"), vec![]));
        let (user, password_file) = (Some("a".into()), Some("/password".into()));
        let flags = CqlSettings { user, password_file, ..CqlSettings::default() };
        let readable = b"[authentication]\nusername = a\npassword = b\n";
        assert!(read_with(readable, "broken", 0o644, &flags).unwrap().password.is_none());
    }

    #[test]
    fn broken_credentials_file_is_fatal_only_if_needed() {
        let own = read("[authentication]\nusername = a\npassword = b\n", "broken", 0o600).unwrap();
        assert!(own.warnings[0].contains("credentials: line 1"), "{:?}", own.warnings);
        assert!(read("[authentication]\nusername = a\n", "broken", 0o600).is_err());
    }

    #[test]
    fn near_misses_are_reported_with_file_and_line() {
        for (text, warning) in [
            (
                "\n[authentification]\n",
                ":2: this section is ignored; did you mean [authentication]?",
            ),
            (
                "[authentication]\npasswd = hunter2\n",
                ":2: this key is ignored; did you mean password?",
            ),
            ("[authentication]\nuser = a\n", ":2: this key is ignored; did you mean username?"),
            ("[ssl]\ncert_file = /ca\n", ":2: this key is ignored; did you mean certfile?"),
            (
                "[authentication]\nport = 1\n",
                ":2: port is ignored here; it belongs in [connection]",
            ),
            ("username = a\n", ":1: username is ignored here; it belongs in [authentication]"),
        ] {
            let warnings = read(text, "", 0o600).unwrap().warnings;
            let expected = format!("cqlshrc{warning}");
            assert!(matches!(&warnings[..], [one] if one.ends_with(&expected)), "{warnings:?}");
        }
    }

    #[test]
    fn misspelled_ssl_value_does_not_turn_tls_off() {
        let error = read("[connection]\nssl = ture\n", "", 0o600).unwrap_err().to_string();
        assert!(error.contains("line 2: ssl must be true or false"), "{error}");
    }

    #[test]
    fn stray_spaces_and_indentation_are_accepted() {
        assert_eq!(login("[ Authentication ]\nUsername = a\n\tpassword\u{a0}= b\n", ""), "a b");
    }
}
