//! The replacement of a job's bundled component by that of a later release.
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A bundled component that takes the place of the one that a job began with.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ComponentReplacement {
    /// The component that is replaced.
    pub role: ComponentRole,
    /// The new component's version.
    pub version: String,
    /// SHA-256 of the new component, in hexadecimal.
    pub digest: String,
    /// Default values of the arguments that the job has no value for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub defaults: BTreeMap<String, serde_json::Value>,
}

/// The part that a component plays in a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ComponentRole {
    /// The command that runs on the nodes.
    Command,
    /// The strategy that proposes the order.
    Strategy,
}
