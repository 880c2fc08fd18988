//! The place of a task in a runbook.
use crate::request::is_default;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The way in which a step has stopped counting for the order of its runbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepEnd {
    /// Its job is done, and has left no doubt.
    Passed,
    /// An operator has accepted it as it is.
    Skipped,
    /// An operator has left out the rest of its cluster.
    ClusterSkipped,
    /// Its runbook was cancelled.
    Cancelled,
}

/// One line of a runbook on one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The runbook's id. No task has the same one.
    pub runbook: String,
    /// The runbook's name.
    pub name: String,
    /// The most clusters of the runbook that are under way at a time.
    pub parallel: u32,
    /// The cluster's group, from 1.
    pub group: u32,
    /// The line's number among the runbook's commands, from 1.
    pub index: u32,
    /// The number of those commands.
    pub count: u32,
    /// The digests of the installed plugins and scripts that the line used at the start, by name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub plugins: BTreeMap<String, String>,
    /// Its end; `None` while it is *open*, which means that later steps wait for it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub end: Option<StepEnd>,
}
