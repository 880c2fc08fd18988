//! Settings for logging in to nodes and for calling nodetool there. They name the sources of
//! secrets and never hold one.
use crate::{JmxSettings, SecretReference};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Where a password comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PasswordSource {
    /// Prompt the operator who starts the job.
    #[serde(rename = "asked")]
    Prompt,
    /// The first line of this file.
    File(PathBuf),
    /// A file, a variable or a command.
    Reference(SecretReference),
}

/// How nodes are logged in to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct LoginSettings {
    /// An `ssh_config` to read instead of the usual ones. The value `none` reads no file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// The user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Private keys to log in with.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub identity_files: Vec<PathBuf>,
    /// Jump hosts in order, as `ssh -J` takes them. The value `none` uses no jump host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jump: Option<String>,
    /// A password, tried after the keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<PasswordSource>,
    /// The maximum number of SSH handshakes at a time.
    #[serde(rename = "handshakes")]
    pub max_handshakes: usize,
    /// Where actions keep their state on the nodes, if not in the usual place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remote_dir: Option<String>,
    /// The directory on the nodes in which jobs of all accounts detect each other, if not below
    /// `/tmp`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_dir: Option<String>,
    /// Everything on the nodes runs under sudo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sudo: Option<SudoSettings>,
    /// The file of the host keys that the provider reported. The engine derives it from the
    /// provider's tag in each process, because a job can move to another home directory.
    #[serde(skip)]
    pub pinned_keys: Option<PathBuf>,
}

impl Default for LoginSettings {
    fn default() -> Self {
        Self {
            config: None,
            user: None,
            identity_files: Vec::new(),
            jump: None,
            password: None,
            max_handshakes: 64,
            remote_dir: None,
            lease_dir: None,
            sudo: None,
            pinned_keys: None,
        }
    }
}

/// How sudo is called.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct SudoSettings {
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
    /// Prompt the operator who starts the job.
    #[serde(rename = "asked")]
    Prompt,
    /// A local file with the password, alone or next to its user.
    File(PathBuf),
    /// A file on every node, for nodetool's `-pwf`.
    OnNodes(String),
    /// A local file, a variable or a command.
    Reference(SecretReference),
}

/// How nodetool is called.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct NodetoolSettings {
    /// Its name or path on the nodes, or a command line that ends in it, quoted as for a shell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The port that JMX listens on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The JMX user.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Its password. If there is a user, `None` means [`JmxPassword::Prompt`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<JmxPassword>,
    /// More words for nodetool, before its command, quoted as for a shell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub args: Option<String>,
    /// The time limit of one read, by nodetool or over JMX.
    pub timeout_ms: u64,
    /// The client that reads in nodetool's place.
    #[serde(skip_serializing_if = "JmxSettings::is_unset")]
    pub jmx: JmxSettings,
}

impl Default for NodetoolSettings {
    fn default() -> Self {
        Self {
            command: None,
            port: None,
            user: None,
            password: None,
            args: None,
            timeout_ms: 60_000,
            jmx: JmxSettings::default(),
        }
    }
}
