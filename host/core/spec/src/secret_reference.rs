//! References to secrets: `file:PATH`, `env:NAME` and `exec:COMMAND`.
use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf, str::FromStr};

/// The place from which a password is read each time that it is needed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum SecretReference {
    /// A file that only its owner can read.
    File(PathBuf),
    /// An environment variable.
    Env(String),
    /// The first line that this shell command prints.
    Exec(String),
}

impl FromStr for SecretReference {
    /// The error never quotes the text, which may be the password itself.
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        match text.split_once(':').filter(|(_, rest)| !rest.trim().is_empty()) {
            Some(("file", path)) => Ok(Self::File(path.into())),
            Some(("env", name)) if is_name(name) => Ok(Self::Env(name.into())),
            Some(("env", _)) => {
                Err("expected env:NAME with the name of a variable, without $".into())
            }
            Some(("exec", command)) => Ok(Self::Exec(command.into())),
            _ => {
                Err("expected file:PATH, env:NAME or exec:COMMAND, not the password itself".into())
            }
        }
    }
}

impl fmt::Display for SecretReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file:{}", path.display()),
            Self::Env(name) => write!(f, "env:{name}"),
            Self::Exec(command) => write!(f, "exec:{command}"),
        }
    }
}

impl TryFrom<String> for SecretReference {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<SecretReference> for String {
    fn from(reference: SecretReference) -> Self {
        reference.to_string()
    }
}

impl SecretReference {
    /// Returns the command, if the reference names one.
    pub(crate) fn command(&self) -> Option<&str> {
        match self {
            Self::Exec(command) => Some(command),
            Self::File(_) | Self::Env(_) => None,
        }
    }

    /// Returns the path, if the reference names a file.
    pub fn path_mut(&mut self) -> Option<&mut PathBuf> {
        match self {
            Self::File(path) => Some(path),
            Self::Env(_) | Self::Exec(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_round_trip() {
        for text in ["file:/a:b", "env:JMX_PW", "exec:pass show db: prod"] {
            assert_eq!(text.parse::<SecretReference>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn error_does_not_quote_the_text() {
        for text in ["hunter2", "pw:hunter2", "env:hunter2!", "file:", "exec: "] {
            assert!(!text.parse::<SecretReference>().unwrap_err().contains("hunter2"));
        }
    }
}
