//! Identifiers of jobs, and of nodes within a job.
use alloc::string::String;
use core::fmt;
use serde::{Deserialize, Serialize};

/// A job's id. A generated id is short, sorts by creation time, and has lower-case letters and
/// digits. One given with `--enforced-job-id` has letters, digits, `-`, `_` and `.`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct JobId(pub String);

/// A job's stable name for a node: the address that gossip showed when the job was created. It
/// stays the same if the host id or login name changes. It names the node's output directory and is
/// part of every action id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeKey(pub String);

impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Display for NodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
