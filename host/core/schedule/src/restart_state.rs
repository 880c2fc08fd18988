//! The journalled state of a node that a job has restarted and confirmed.
use crate::Outcome;
use serde::{Deserialize, Serialize};

/// The state of a node after its restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestartState {
    /// It is up, and the job watches it.
    Up {
        /// The gossip generation of its process, if that is known.
        generation: Option<u64>,
    },
    /// It has gone down.
    WentDown,
    /// It has restarted again, and not by this job.
    RestartedAgain,
    /// The job no longer watches it: an operator has marked, skipped or removed it.
    Released,
}

impl RestartState {
    /// The failure code of a node that has failed after its restart.
    pub const FAILURE_CODE: &str = "after-restart";

    /// Returns the state's name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Up { .. } => "up",
            Self::WentDown => "went-down",
            Self::RestartedAgain => "restarted-again",
            Self::Released => "released",
        }
    }

    /// Describes a failure, as a phrase that follows the node's name. `None` is no failure.
    pub fn failure(self) -> Option<&'static str> {
        match self {
            Self::Up { .. } | Self::Released => None,
            Self::WentDown => Some("went down after this job had restarted it"),
            Self::RestartedAgain => Some("restarted again after this job had restarted it"),
        }
    }
}

/// A node that the job watches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestartedNode {
    pub(crate) state: RestartState,
    /// When the node was last recorded as up.
    pub(crate) up_at: u64,
    /// Its failure counts in this run of the job. A later run judges the node again.
    pub(crate) is_counted: bool,
    /// The outcome of its command, while the failure stands in for that.
    pub(crate) outcome: Option<Outcome>,
}

impl RestartedNode {
    /// Returns `true` if the node has failed in an earlier run of the job.
    pub(crate) fn awaits_verdict(&self) -> bool {
        self.state.failure().is_some() && !self.is_counted
    }
}
