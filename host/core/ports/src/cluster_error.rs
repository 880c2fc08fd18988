//! The error of a query to a node.
use crate::{CqlError, CqlErrorKind};

/// The kinds of [`ClusterError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterErrorKind {
    /// The node could not be reached, or is no longer at its address.
    Unreachable,
    /// The node refuses the login, or does not have the expected identity.
    Refused,
    /// Cassandra is not running there, so any later Cassandra on the node is a new process.
    Stopped,
    /// Cassandra is starting there.
    Starting,
    /// The query command failed on this node. Another node may answer.
    Failed,
    /// The node's answer cannot be used. Another node's answer might be misread in the same way.
    Unusable,
}

/// A failed query to a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ClusterError {
    /// The kind of failure.
    pub kind: ClusterErrorKind,
    /// What happened, and where.
    pub message: String,
    /// How to fix it. Empty if the message is enough.
    pub hint: String,
}

impl ClusterError {
    /// Returns `true` if this is the normal answer of a node that is down or still starting.
    pub fn is_transient(&self) -> bool {
        matches!(self.kind, ClusterErrorKind::Stopped | ClusterErrorKind::Starting)
    }

    /// Returns the text to show while waiting for the node. Omits the hint if the node is
    /// unreachable, down or starting.
    pub fn waiting_text(&self) -> String {
        match self.kind {
            ClusterErrorKind::Unreachable
            | ClusterErrorKind::Stopped
            | ClusterErrorKind::Starting => self.message.clone(),
            ClusterErrorKind::Refused | ClusterErrorKind::Failed | ClusterErrorKind::Unusable => {
                self.with_hint_text()
            }
        }
    }

    /// Returns the message, followed by the hint if there is one.
    pub fn with_hint_text(&self) -> String {
        match self.hint.as_str() {
            "" => self.message.clone(),
            hint => format!("{} ({hint})", self.message),
        }
    }
}

impl From<CqlError> for ClusterError {
    fn from(CqlError { kind, message, hint }: CqlError) -> Self {
        let kind = match kind {
            CqlErrorKind::Unreachable => ClusterErrorKind::Unreachable,
            CqlErrorKind::Unauthorised | CqlErrorKind::Refused => ClusterErrorKind::Refused,
            CqlErrorKind::Closed | CqlErrorKind::Unresponsive | CqlErrorKind::Unsupported => {
                ClusterErrorKind::Failed
            }
        };
        Self { kind, message, hint }
    }
}
