//! Reads the logins of `docker login`: from `config.json`, or from the credential helper that it
//! names.
use crate::{RegistryError, error::sanitize};
use data_encoding::BASE64;
use serde::{Deserialize, Deserializer};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// The number of bytes that are read of the file, and of a helper's response.
const MAX_BYTES: u64 = 1024 * 1024;

/// The key of Docker Hub in these files.
const DOCKER_HUB_KEY: &str = "https://index.docker.io/v1/";

/// The user name that marks an identity token.
const IDENTITY_TOKEN_USER: &str = "<token>";

/// The credentials for a registry. They are never printed.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum RegistryLogin {
    Password {
        user: String,
        password: String,
    },
    /// A token that the registry's token service exchanges for access tokens.
    IdentityToken(String),
}

/// The used parts of `config.json`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct DockerConfig {
    #[serde(deserialize_with = "or_nothing")]
    auths: BTreeMap<String, StoredAuth>,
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
struct StoredAuth {
    #[serde(deserialize_with = "or_nothing")]
    auth: String,
    #[serde(deserialize_with = "or_nothing")]
    identitytoken: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HelperResponse {
    username: String,
    secret: String,
}

/// Returns the login for a registry; `None` if there is none.
pub(crate) fn login(directory: &Path, host: &str) -> Result<Option<RegistryLogin>, RegistryError> {
    let path = directory.join("config.json");
    let wrong = |why: &str| RegistryError::new(format!("{}: {why}", path.display()));
    let mut text = Vec::new();
    match File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(wrong(&error.to_string())),
        Ok(file) => {
            file.take(MAX_BYTES).read_to_end(&mut text).map_err(|e| wrong(&e.to_string()))?
        }
    };
    // Serde's errors may quote the file's contents, so report only the position.
    let configuration: DockerConfig = serde_json::from_slice(&text).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        wrong(&format!("cannot parse the file at line {line}, column {column}"))
    })?;
    let key = if host == "docker.io" { DOCKER_HUB_KEY } else { host };
    let helper = configuration.cred_helpers.get(key).unwrap_or(&configuration.creds_store);
    if !helper.is_empty() {
        return query_helper(helper, key, &path);
    }
    let exact = configuration.auths.get(key);
    let stored = exact.or_else(|| {
        let mut others = configuration.auths.iter();
        others.find(|(name, _)| host_of(name) == host_of(key)).map(|(_, stored)| stored)
    });
    stored.map_or(Ok(None), |stored| {
        stored.login().ok_or_else(|| {
            wrong(&format!("the stored login for {host} is invalid")).hint(log_in_hint(host))
        })
    })
}

/// Returns the hint for a registry that demands a login.
pub(crate) fn log_in_hint(host: &str) -> String {
    format!("log in with `docker login {host}` or `oras login {host}`; quorate uses that login")
}

/// Returns the directory of `config.json`: `$DOCKER_CONFIG`, or `~/.docker`.
pub(crate) fn default_directory() -> PathBuf {
    let named = std::env::var_os("DOCKER_CONFIG").filter(|named| !named.is_empty());
    let home = || std::env::home_dir().unwrap_or_default().join(".docker");
    named.map_or_else(home, PathBuf::from)
}

/// Returns the host of a key. Older keys are URLs: `https://ghcr.io/v1/`.
fn host_of(name: &str) -> &str {
    let name = name.split_once("://").map_or(name, |(_, rest)| rest);
    name.split('/').next().unwrap_or_default()
}

impl StoredAuth {
    /// Decodes the login. Returns `None` if it is malformed, and `Some(None)` if it is empty.
    fn login(&self) -> Option<Option<RegistryLogin>> {
        if !self.identitytoken.is_empty() {
            return Some(Some(RegistryLogin::IdentityToken(self.identitytoken.clone())));
        }
        if self.auth.is_empty() {
            return Some(None);
        }
        let text = String::from_utf8(BASE64.decode(self.auth.as_bytes()).ok()?).ok()?;
        let (user, password) = text.split_once(':')?;
        if user.is_empty() && password.is_empty() {
            return Some(None);
        }
        Some(Some(RegistryLogin::Password { user: user.to_owned(), password: password.to_owned() }))
    }
}

/// Queries the credential helper with this name.
fn query_helper(
    helper: &str,
    key: &str,
    path: &Path,
) -> Result<Option<RegistryLogin>, RegistryError> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    if !helper.chars().all(is_name) {
        let name = sanitize(helper);
        return Err(RegistryError::new(format!(
            "{}: invalid credential helper name {name:?}",
            path.display()
        )));
    }
    run_helper(&format!("docker-credential-{helper}"), key, path)
}

/// Runs a credential helper. It may prompt for a password, so it has no time limit.
fn run_helper(
    program: &str,
    key: &str,
    path: &Path,
) -> Result<Option<RegistryLogin>, RegistryError> {
    let failed = |why: &str| {
        // What it printed may be secret.
        RegistryError::new(format!(
            "the credential helper {program} (set in {}) {why}",
            path.display()
        ))
        .hint(format!("run `echo {key} | {program} get` to see its output"))
    };
    let mut child = Command::new(program)
        .arg("get")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| failed(&format!("cannot be started: {error}")))?;
    if let Some(mut stdin) = child.stdin.take() {
        // If it does not read its input, its exit status shows the result.
        let _ = stdin.write_all(key.as_bytes());
    }
    let mut output = Vec::new();
    let read = child.stdout.take().map(|stdout| stdout.take(MAX_BYTES).read_to_end(&mut output));
    let status = child.wait().map_err(|error| failed(&error.to_string()))?;
    if let Some(Err(error)) = read {
        return Err(failed(&error.to_string()));
    }
    if !status.success() {
        // Every helper prints this if it has no login.
        let is_none = String::from_utf8_lossy(&output).contains("credentials not found");
        return if is_none { Ok(None) } else { Err(failed(&format!("failed: {status}"))) };
    }
    let response: HelperResponse =
        serde_json::from_slice(&output).map_err(|_| failed("returned an invalid response"))?;
    Ok(match (response.username.as_str(), response.secret.as_str()) {
        // Some helpers, such as `pass` before 0.7, answer so for a host that they don't know.
        ("" | IDENTITY_TOKEN_USER, "") => None,
        (IDENTITY_TOKEN_USER, _) => Some(RegistryLogin::IdentityToken(response.secret)),
        _ => Some(RegistryLogin::Password { user: response.username, password: response.secret }),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt};

    fn password(password: &str) -> Option<RegistryLogin> {
        Some(RegistryLogin::Password { user: "ann".into(), password: password.into() })
    }

    /// Returns the login for `host`, with `config` as `config.json`.
    fn login_from_config(config: &str, host: &str) -> Result<Option<RegistryLogin>, RegistryError> {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("config.json"), config).unwrap();
        login(directory.path(), host)
    }

    #[test]
    fn reads_logins_from_docker_config() {
        // ann:one, ann:two:2
        let config = r#"{"auths": {"ghcr.io": {"auth": "YW5uOm9uZQ=="}, "other": {},
            "https://old.io/v1/": {"auth": "YW5uOnR3bzoy"}, "acr.io": {"identitytoken": "i", "auth": null},
            "https://index.docker.io/v1/": {"auth": "YW5uOm9uZQ=="}}, "psFormat": "x",
            "credHelpers": null, "credsStore": null}"#;
        let found =
            |host| login_from_config(config, host).unwrap_or_else(|error| panic!("{error}"));
        assert!(found("ghcr.io") == password("one") && found("docker.io") == password("one"));
        assert!(found("old.io") == password("two:2"));
        assert!(found("acr.io") == Some(RegistryLogin::IdentityToken("i".into())));
        assert!(found("other").is_none() && found("ghcr.io:5000").is_none());
        let nowhere = tempfile::tempdir().unwrap();
        assert!(login(nowhere.path(), "ghcr.io").is_ok_and(|login| login.is_none()));
    }

    #[test]
    fn empty_stored_login_is_no_login() {
        let config = r#"{"auths": {"ghcr.io": {"auth": "Og=="}}}"#;
        assert!(login_from_config(config, "ghcr.io").is_ok_and(|login| login.is_none()));
    }

    #[test]
    fn config_errors_hide_secrets() {
        for config in [
            r#"{"auths": {"ghcr.io": {"auth": "secret!"}}}"#,
            r#"{"auths": {"ghcr.io": {"auth": "c2VjcmV0"}}}"#,
            r#"{"auths": {"ghcr.io": "secret"}}"#,
            r#"{"credsStore": "../secret/x"}"#,
            r#"{"credsStore": "is-no-program"}"#,
        ] {
            let Err(error) = login_from_config(config, "ghcr.io") else {
                panic!("{config} was read")
            };
            let is_name = config.contains("../");
            assert!(error.message.contains("config.json"), "{error}");
            assert!(is_name || !error.to_string().contains("secret"), "{error}");
        }
    }

    #[test]
    fn queries_credential_helper() {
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
        let asked =
            |host: &str| run_helper(program.to_str().unwrap(), host, Path::new("config.json"));
        assert!(asked("one.io").unwrap_or_default() == password("one"));
        assert!(
            asked("token.io").unwrap_or_default() == Some(RegistryLogin::IdentityToken("i".into()))
        );
        assert!(asked("none.io").is_ok_and(|login| login.is_none()));
        assert!(asked("empty.io").is_ok_and(|login| login.is_none()));
        for host in ["odd.io", "broken.io"] {
            let Err(error) = asked(host) else { panic!("{host} has a login") };
            assert!(!error.to_string().contains("secret"), "{error}");
            assert!(error.hint.contains(&format!("`echo {host} | ")), "{error}");
        }
    }
}
