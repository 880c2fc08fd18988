//! The journalled form of a notice.
use quorate_ring::NodeId;
use quorate_schedule::JobEnd;
use serde::{Deserialize, Serialize};

/// A message about a job for its receivers, who do not watch the job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Notice {
    /// Unique across all jobs, and the same in every delivery.
    pub id: String,
    /// What happened.
    #[serde(rename = "news")]
    pub kind: NoticeKind,
    /// The nodes that it is about: those that failed since the last notice, or that are held.
    pub nodes: Vec<NodeId>,
    /// The notice as text.
    pub text: String,
}

/// The event that a notice reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoticeKind {
    /// Nodes failed.
    Failed,
    /// Nodes do not start, or do not come back, for a cause that the job cannot end by itself.
    Held,
    /// The job, or this run of it, has finished.
    Ended(JobEnd),
    /// The runner detached with nodes still running, because the journal cannot be written any
    /// more.
    #[serde(rename = "left")]
    Detached,
}
