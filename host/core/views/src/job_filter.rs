//! Selects the jobs that `jobs` lists.
use crate::JobRow;

/// Conditions that a job must meet. An empty one lets every job pass.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobFilter {
    /// The job is in one of these states.
    pub states: Vec<String>,
    /// The name of its command.
    pub command: Option<String>,
    /// The name of its cluster: Cassandra's, or the saved one.
    pub cluster: Option<String>,
    /// The earliest time of creation, in milliseconds since 1970.
    pub since: Option<u64>,
}

impl JobFilter {
    /// Returns `true` if the job meets every condition.
    pub fn matches(&self, row: &JobRow<'_>) -> bool {
        let (summary, state) = (row.summary, row.summary.state(row.running));
        // The summary starts with the name as it was typed: `par` uses the component of `run`.
        let command = summary.command_summary.split(' ').next();
        let is_cluster =
            |name: &str| name == summary.cluster || summary.saved_cluster.as_deref() == Some(name);
        (self.states.is_empty() || self.states.iter().any(|wanted| wanted == state))
            && self.command.as_deref().is_none_or(|name| Some(name) == command)
            && self.cluster.as_deref().is_none_or(is_cluster)
            && self.since.is_none_or(|since| summary.created_at >= since)
    }
}
