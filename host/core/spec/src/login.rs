//! How nodes are logged in to, and how nodetool is called there. Secrets are named, never held.
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Where a password comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PasswordFrom {
    /// Whoever starts the job is asked for it.
    Asked,
    /// The first line of this file.
    File(PathBuf),
}

/// How nodes are logged in to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Login {
    /// An `ssh_config` to read instead of the usual ones; `none`: no one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// The user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Private keys to log in with.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub identity_files: Vec<PathBuf>,
    /// Jump hosts, one after the other, as `ssh -J` takes them; `none`: no one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jump: Option<String>,
    /// A password, tried behind the keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<PasswordFrom>,
    /// Most SSH handshakes at a time.
    pub handshakes: usize,
    /// Where actions keep their state on the nodes, if not in the usual place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remote_dir: Option<String>,
    /// Where jobs of all accounts see each other on the nodes, if not below `/tmp`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_dir: Option<String>,
    /// Everything on the nodes runs under sudo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sudo: Option<Sudo>,
}

impl Default for Login {
    fn default() -> Self {
        Self {
            config: None,
            user: None,
            identity_files: Vec::new(),
            jump: None,
            password: None,
            handshakes: 64,
            remote_dir: None,
            lease_dir: None,
            sudo: None,
        }
    }
}

/// How sudo is called.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Sudo {
    /// Whom to become, if not root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// More words for sudo.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
}

/// Where the password for JMX comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JmxPassword {
    /// Whoever starts the job is asked for it.
    Asked,
    /// A file here: the password alone, or beside its user.
    File(PathBuf),
    /// A file on every node, for nodetool's `-pwf`.
    OnNodes(String),
}

/// How nodetool is called.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Nodetool {
    /// Its name or path on the nodes, or a command line that ends in it, quoted as for a shell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The port that JMX listens on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The JMX user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Its password; absent: as [`JmxPassword::Asked`], where there is a user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<JmxPassword>,
    /// More words for nodetool, before its command, quoted as for a shell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub args: Option<String>,
    /// After so many milliseconds one that only reads is given up.
    pub timeout_ms: u64,
}

impl Default for Nodetool {
    fn default() -> Self {
        Self {
            command: None,
            port: None,
            user: None,
            password: None,
            args: None,
            timeout_ms: 60_000,
        }
    }
}
