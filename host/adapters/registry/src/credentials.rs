//! Logins as `docker login` keeps them: in `config.json`, or with a program that it names.
use crate::{Error, error::short};
use data_encoding::BASE64;
use serde::{Deserialize, Deserializer};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Most bytes of the file, and of a program's answer.
const LONGEST: u64 = 1024 * 1024;

/// The name that Docker's registry has in these files.
const DOCKER: &str = "https://index.docker.io/v1/";

/// The user that stands for a token of identity.
const TOKEN: &str = "<token>";

/// What a registry is told of whoever asks. Nothing prints it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Login {
    Password {
        user: String,
        password: String,
    },
    /// With this, the registry's authority makes the tokens that the registry wants.
    Identity(String),
}

/// The file, as far as it is read here.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Configuration {
    #[serde(deserialize_with = "or_nothing")]
    auths: BTreeMap<String, Kept>,
    #[serde(deserialize_with = "or_nothing")]
    cred_helpers: BTreeMap<String, String>,
    #[serde(deserialize_with = "or_nothing")]
    creds_store: String,
}

/// Programs in Go write `null` for what is empty.
fn or_nothing<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    from: D,
) -> Result<T, D::Error> {
    Ok(Option::deserialize(from)?.unwrap_or_default())
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Kept {
    #[serde(deserialize_with = "or_nothing")]
    auth: String,
    #[serde(deserialize_with = "or_nothing")]
    identitytoken: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Answer {
    username: String,
    secret: String,
}

/// The login for a registry; none where nobody logged in to it.
pub(crate) fn login(directory: &Path, host: &str) -> Result<Option<Login>, Error> {
    let path = directory.join("config.json");
    let wrong = |why: &str| Error::new(format!("{}: {why}", path.display()));
    let mut text = Vec::new();
    match File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(wrong(&error.to_string())),
        Ok(file) => file.take(LONGEST).read_to_end(&mut text).map_err(|e| wrong(&e.to_string()))?,
    };
    // Serde's errors may repeat what the file holds; where it is wrong tells enough.
    let configuration: Configuration = serde_json::from_slice(&text).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        wrong(&format!("it can't be read from line {line}, column {column} on"))
    })?;
    let key = if host == "docker.io" { DOCKER } else { host };
    let helper = configuration.cred_helpers.get(key).unwrap_or(&configuration.creds_store);
    if !helper.is_empty() {
        return asked(helper, key, &path);
    }
    let exact = configuration.auths.get(key);
    let kept = exact.or_else(|| {
        let mut others = configuration.auths.iter();
        others.find(|(name, _)| host_of(name) == host_of(key)).map(|(_, kept)| kept)
    });
    kept.map_or(Ok(None), |kept| {
        kept.login().ok_or_else(|| {
            wrong(&format!("its login for {host} can't be read")).hint(log_in_hint(host))
        })
    })
}

/// What to do about a registry that wants to know who asks.
pub(crate) fn log_in_hint(host: &str) -> String {
    format!("log in with `docker login {host}` or `oras login {host}`; quorate reads their file")
}

/// Where `config.json` is: `$DOCKER_CONFIG`, or `~/.docker`.
pub(crate) fn usual_directory() -> PathBuf {
    let named = std::env::var_os("DOCKER_CONFIG").filter(|named| !named.is_empty());
    let home = || std::env::home_dir().unwrap_or_default().join(".docker");
    named.map_or_else(home, PathBuf::from)
}

/// Older names are addresses: `https://ghcr.io/v1/`.
fn host_of(name: &str) -> &str {
    let name = name.split_once("://").map_or(name, |(_, rest)| rest);
    name.split('/').next().unwrap_or_default()
}

impl Kept {
    /// The inner `None`: it is there and says nothing. The outer one: it can't be read.
    fn login(&self) -> Option<Option<Login>> {
        if !self.identitytoken.is_empty() {
            return Some(Some(Login::Identity(self.identitytoken.clone())));
        }
        if self.auth.is_empty() {
            return Some(None);
        }
        let text = String::from_utf8(BASE64.decode(self.auth.as_bytes()).ok()?).ok()?;
        let (user, password) = text.split_once(':')?;
        if user.is_empty() && password.is_empty() {
            return Some(None);
        }
        Some(Some(Login::Password { user: user.to_owned(), password: password.to_owned() }))
    }
}

/// Asks the program of this name that keeps logins.
fn asked(helper: &str, key: &str, path: &Path) -> Result<Option<Login>, Error> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if !helper.chars().all(is_name) {
        let name = short(helper);
        return Err(Error::new(format!("{}: {name:?} can't be a program's name", path.display())));
    }
    ask(&format!("docker-credential-{helper}"), key, path)
}

/// Asks a program. It may ask the person for a password in turn, and so has no time limit.
fn ask(program: &str, key: &str, path: &Path) -> Result<Option<Login>, Error> {
    let failed = |why: &str| {
        // What it printed may be secret.
        Error::new(format!("{program}, which {} names, {why}", path.display()))
            .hint(format!("`echo {key} | {program} get` shows what it says"))
    };
    let mut child = Command::new(program)
        .arg("get")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| failed(&format!("can't be started: {error}")))?;
    if let Some(mut stdin) = child.stdin.take() {
        // One that doesn't read it says so by how it ends.
        let _ = stdin.write_all(key.as_bytes());
    }
    let mut said = Vec::new();
    let read = child.stdout.take().map(|stdout| stdout.take(LONGEST).read_to_end(&mut said));
    let status = child.wait().map_err(|error| failed(&error.to_string()))?;
    if let Some(Err(error)) = read {
        return Err(failed(&error.to_string()));
    }
    if !status.success() {
        // So says every such program where there is no login.
        let is_none = String::from_utf8_lossy(&said).contains("credentials not found");
        return if is_none { Ok(None) } else { Err(failed(&format!("failed: {status}"))) };
    }
    let answer: Answer =
        serde_json::from_slice(&said).map_err(|_| failed("gave an answer that can't be read"))?;
    Ok(match (answer.username.as_str(), answer.secret.as_str()) {
        // Some helpers, such as `pass` before 0.7, answer so for a host that they don't know.
        ("" | TOKEN, "") => None,
        (TOKEN, _) => Some(Login::Identity(answer.secret)),
        _ => Some(Login::Password { user: answer.username, password: answer.secret }),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt};

    fn password(password: &str) -> Option<Login> {
        Some(Login::Password { user: "ann".into(), password: password.into() })
    }

    /// What is kept for a host, where `config.json` holds this.
    fn kept(config: &str, host: &str) -> Result<Option<Login>, Error> {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("config.json"), config).unwrap();
        login(directory.path(), host)
    }

    #[test]
    fn logins_are_found_as_docker_keeps_them() {
        // ann:one, ann:two:2
        let config = r#"{"auths": {"ghcr.io": {"auth": "YW5uOm9uZQ=="}, "other": {},
            "https://old.io/v1/": {"auth": "YW5uOnR3bzoy"}, "acr.io": {"identitytoken": "i", "auth": null},
            "https://index.docker.io/v1/": {"auth": "YW5uOm9uZQ=="}}, "psFormat": "x",
            "credHelpers": null, "credsStore": null}"#;
        let found = |host| kept(config, host).unwrap_or_else(|error| panic!("{error}"));
        assert!(found("ghcr.io") == password("one") && found("docker.io") == password("one"));
        assert!(found("old.io") == password("two:2"));
        assert!(found("acr.io") == Some(Login::Identity("i".into())));
        assert!(found("other").is_none() && found("ghcr.io:5000").is_none());
        let nowhere = tempfile::tempdir().unwrap();
        assert!(login(nowhere.path(), "ghcr.io").is_ok_and(|login| login.is_none()));
    }

    #[test]
    fn empty_stored_login_is_no_login() {
        let config = r#"{"auths": {"ghcr.io": {"auth": "Og=="}}}"#;
        assert!(kept(config, "ghcr.io").is_ok_and(|login| login.is_none()));
    }

    #[test]
    fn what_cant_be_read_is_told_without_what_it_holds() {
        for config in [
            r#"{"auths": {"ghcr.io": {"auth": "secret!"}}}"#,
            r#"{"auths": {"ghcr.io": {"auth": "c2VjcmV0"}}}"#,
            r#"{"auths": {"ghcr.io": "secret"}}"#,
            r#"{"credsStore": "../secret/x"}"#,
            r#"{"credsStore": "is-no-program"}"#,
        ] {
            let Err(error) = kept(config, "ghcr.io") else { panic!("{config} was read") };
            let is_name = config.contains("../");
            assert!(error.what.contains("config.json"), "{error}");
            assert!(is_name || !error.to_string().contains("secret"), "{error}");
        }
    }

    #[test]
    fn programs_that_keep_logins_are_asked_for_the_registry() {
        let directory = tempfile::tempdir().unwrap();
        let program = directory.path().join("docker-credential-test");
        let script = "#!/bin/sh\nread -r host\ncase $host in\n\
            one.io) echo '{\"ServerURL\":\"x\",\"Username\":\"ann\",\"Secret\":\"one\"}' ;;\n\
            token.io) echo '{\"Username\":\"<token>\",\"Secret\":\"i\"}' ;;\n\
            none.io) echo credentials not found in native keychain; exit 1 ;;\n\
            empty.io) echo '{\"ServerURL\":\"x\",\"Username\":\"\",\"Secret\":\"\"}' ;;\n\
            odd.io) echo secret ;;\n\
            *) echo secret >&2; echo secret; exit 3 ;;\nesac\n";
        fs::write(&program, script).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o700)).unwrap();
        let asked = |host: &str| ask(program.to_str().unwrap(), host, Path::new("config.json"));
        assert!(asked("one.io").unwrap_or_default() == password("one"));
        assert!(asked("token.io").unwrap_or_default() == Some(Login::Identity("i".into())));
        assert!(asked("none.io").is_ok_and(|login| login.is_none()));
        assert!(asked("empty.io").is_ok_and(|login| login.is_none()));
        for host in ["odd.io", "broken.io"] {
            let Err(error) = asked(host) else { panic!("{host} has a login") };
            assert!(!error.to_string().contains("secret"), "{error}");
            assert!(error.hint.contains(&format!("`echo {host} | ")), "{error}");
        }
    }
}
