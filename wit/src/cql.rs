//! The documents of `cql` and `cql-change`, and handles of secrets.
use crate::is_default;
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The handle of a fresh random password that nobody keeps. The value of a `secret` argument is a
/// handle too: `{quorate:secret:NAME}`.
pub const RANDOM_PASSWORD: &str = "{quorate:random-password}";

/// The handle of the password that Cassandra gives its role `cassandra`.
pub const DEFAULT_PASSWORD: &str = "{quorate:default-password}";

/// Where and how a statement runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct CqlOptions {
    /// The key of the coordinator; for a change, that of a target. If absent, the current node.
    #[serde(skip_serializing_if = "is_default")]
    pub node: Option<String>,
    /// The consistency level. If absent, `LOCAL_QUORUM`.
    #[serde(skip_serializing_if = "is_default")]
    pub consistency: Option<String>,
    /// Replaces the job's CQL login.
    #[serde(skip_serializing_if = "is_default")]
    pub login: Option<CqlLogin>,
    /// Connects to 127.0.0.1 on the node, through an SSH tunnel.
    #[serde(skip_serializing_if = "is_default")]
    pub loopback: bool,
    /// The time limit in milliseconds. If absent, one minute.
    #[serde(skip_serializing_if = "is_default")]
    pub timeout_ms: Option<u64>,
}

/// A role to log in as.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CqlLogin {
    /// The role's name.
    pub user: String,
    /// The handle of its password.
    pub password: String,
}

/// The result of a statement.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "kebab-case")]
pub struct CqlRows {
    /// The names of the columns.
    pub columns: Vec<String>,
    /// Each row's values, in the order of the columns.
    pub rows: Vec<Vec<Value>>,
    /// Cassandra's warnings.
    pub warnings: Vec<String>,
}
