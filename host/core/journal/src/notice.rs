//! What those are told who don't watch.
use quorate_ring::NodeId;
use quorate_schedule::End;
use serde::{Deserialize, Serialize};

/// Something for those who don't watch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Notice {
    /// Its own in all jobs, and the same each time that it is told.
    pub id: String,
    /// What happened.
    pub news: News,
    /// The nodes that it is about: those that failed since the last notice, or that are held.
    pub nodes: Vec<NodeId>,
    /// The same in words.
    pub text: String,
}

/// What is worth a notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum News {
    /// Nodes failed.
    Failed,
    /// Nodes aren't started, or don't come back, because of something that no node of the job ends.
    Held,
    /// The job, or this run of it, is over.
    Ended(End),
    /// The job was left with nodes running, because its journal can't be written any more.
    Left,
}
