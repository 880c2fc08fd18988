//! Ports that store the output of actions in `jobs/JOB/NODE/{out,err,status}`.
use crate::{Exit, JobId, NodeKey};
use std::sync::Arc;

/// Standard output or standard error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OutputStream {
    /// Standard output: the file `out`.
    Stdout,
    /// Standard error: the file `err`.
    Stderr,
}

/// A failure to write outputs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct OutputsError {
    /// The file or directory.
    pub path: String,
    /// What happened.
    pub message: String,
}

/// The outputs of one node of one job. Actions append.
pub trait NodeOutput: Send + Sync {
    /// Appends bytes: all of them, or none.
    fn append(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), OutputsError>;
    /// Replaces the status with that of the last action. May be retried after a failure.
    fn set_status(&self, exit: Exit) -> Result<(), OutputsError>;
    /// Returns the lengths in bytes of standard output and standard error.
    fn lengths(&self) -> Result<[u64; 2], OutputsError>;
    /// Truncates the outputs to these lengths. Other open handles can no longer write to them.
    fn truncate(&self, lengths: [u64; 2]) -> Result<(), OutputsError>;
    /// Returns once all appended bytes would survive a power cut.
    fn sync(&self) -> Result<(), OutputsError>;
}

/// Opens the outputs of nodes.
pub trait Outputs: Send + Sync {
    /// Opens a node's outputs, and creates them if they do not exist.
    fn open(&self, job: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError>;
}
