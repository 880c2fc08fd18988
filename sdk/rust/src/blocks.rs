//! The building blocks: procedures that quorate runs for a command, each with a narrow permission.
use crate::{Failure, Host, Node};
use serde::{Deserialize, Serialize};

/// A call of [`ServiceControl`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceStep {
    /// See [`Node::check_may_start`].
    CheckMayStart,
    /// See [`Node::stop_cassandra`].
    Stop {
        /// Drain a node that is up first.
        drain: bool,
    },
    /// See [`Node::start_cassandra`].
    Start,
}

/// The permission `service`: to stop and start Cassandra with the operator's service command.
pub trait ServiceControl {
    /// Takes one step on the current node.
    ///
    /// # Errors
    /// The step failed. A stop or a start is `denied` in a stage without the impact `down`.
    fn control_service(&self, step: ServiceStep) -> Result<(), Failure>;
}

/// The absolute paths of a node's Cassandra. `None` means that a path cannot be determined.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CassandraPaths {
    /// The directory of the configuration.
    pub conf_dir: String,
    /// cassandra.yaml, which may be outside `conf_dir`.
    pub yaml: String,
    /// The directory that holds `bin` and `lib`.
    pub home: Option<String>,
    /// system.log.
    pub log: Option<String>,
    /// All directories with SSTables.
    pub data: Option<Vec<String>>,
    /// The directory of the commit log.
    pub commitlog: Option<String>,
    /// The directory of hints.
    pub hints: Option<String>,
    /// The directory of saved caches.
    pub saved_caches: Option<String>,
}

/// The value of a key in cassandra.yaml.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SettingValue {
    /// The file gives no value, so Cassandra's default applies.
    Unset,
    /// A single value, without its quotes.
    Text(String),
    /// A list of single values.
    Items(Vec<String>),
    /// The value is a map, or may hold a secret.
    Withheld,
}

/// The value as a report shows it.
impl core::fmt::Display for SettingValue {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Unset => f.write_str("(unset)"),
            Self::Text(text) => f.write_str(text),
            Self::Items(items) => write!(f, "[{}]", items.join(", ")),
            Self::Withheld => f.write_str("(withheld)"),
        }
    }
}

/// The permission `settings`: to find Cassandra's paths, and to read settings other than secrets.
pub trait Settings {
    /// Finds the paths on the current node. Cassandra need not run.
    ///
    /// # Errors
    /// cassandra.yaml cannot be found or read.
    fn cassandra_paths(&self) -> Result<CassandraPaths, Failure>;
    /// Returns one value for each key. A key is `name` or `name.child`.
    ///
    /// # Errors
    /// cassandra.yaml cannot be found or read, or a key is malformed (`invalid`) or misspelt
    /// (`refused`).
    fn read_settings(&self, keys: &[&str]) -> Result<Vec<SettingValue>, Failure>;
}

/// The permission `settings-change`: to edit the keys that the manifest lists in `settings`.
pub trait SettingsChange {
    /// Gives each key one line of YAML as its value, or removes it for `None`. Makes all edits or
    /// none, and returns `true` if the run must now stop and start Cassandra. That start writes the
    /// file, and rolls it back if the node does not become healthy.
    ///
    /// # Errors
    /// `denied` for a key that is not listed, `invalid` for a malformed edit, and `refused` if the
    /// file or the node's release does not take it.
    fn edit_settings(&self, edits: &[(&str, Option<&str>)]) -> Result<bool, Failure>;
}

/// The permission `settings-save`: to save the running values of the keys that the manifest lists
/// in `saved_settings`, without a restart.
pub trait SettingsSave {
    /// Writes each key and value to cassandra.yaml, if Cassandra runs with all of these values.
    /// Returns `true` if the file has changed.
    ///
    /// # Errors
    /// `denied` for a key that is not listed, `not-applied` if Cassandra runs with another value,
    /// and `refused` if it does not show the value or would not start with it.
    fn save_settings(&self, settings: &[(&str, &str)]) -> Result<bool, Failure>;
}

impl<H: Host + ServiceControl> Node<H> {
    /// Refuses a node that is down while it joins, or is being removed or replaced. A stop and a
    /// start check this too; call it first if the command changes something before them.
    ///
    /// # Errors
    /// Code `refused`.
    pub fn check_may_start(&self) -> Result<(), Failure> {
        self.host().control_service(ServiceStep::CheckMayStart)
    }

    /// Checks the service, drains the node if it is up, stops Cassandra, and verifies the stop.
    ///
    /// # Errors
    /// The step that failed. After the drain, the message says that the node is drained.
    pub fn stop_cassandra(&self) -> Result<(), Failure> {
        self.host().control_service(ServiceStep::Stop { drain: true })
    }

    /// Starts Cassandra. Wait for [`Healthy`](crate::Healthy) afterwards.
    ///
    /// # Errors
    /// The node must not start, or the service command fails.
    pub fn start_cassandra(&self) -> Result<(), Failure> {
        self.host().control_service(ServiceStep::Start)
    }
}
