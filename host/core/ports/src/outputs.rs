//! Where the outputs of actions go: `jobs/JOB/NODE/{out,err,status}`.
use crate::{Exit, JobId, NodeKey};
use std::sync::Arc;

/// Standard output or standard error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stream {
    /// Standard output: the file `out`.
    Stdout,
    /// Standard error: the file `err`.
    Stderr,
}

/// The outputs' place can't be written.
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
    fn append(&self, stream: Stream, bytes: &[u8]) -> Result<(), OutputsError>;
    /// Replaces the status by the last action's. Where that failed, it may be tried again.
    fn status(&self, exit: Exit) -> Result<(), OutputsError>;
    /// How many bytes there are: of standard output, of standard error.
    fn lengths(&self) -> Result<[u64; 2], OutputsError>;
    /// Removes what is behind these lengths. Whoever else has the outputs open writes nothing there
    /// any more.
    fn cut(&self, lengths: [u64; 2]) -> Result<(), OutputsError>;
    /// Returns when all that was appended would outlast a power cut.
    fn sync(&self) -> Result<(), OutputsError>;
}

/// Opens the outputs of nodes.
pub trait Outputs: Send + Sync {
    /// Opens a node's outputs, and makes them where they don't exist.
    fn open(&self, job: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError>;
}
