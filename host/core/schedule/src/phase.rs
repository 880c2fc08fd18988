//! The phase of a target, and the end state of a job.
use serde::{Deserialize, Serialize};

/// A target's progress in the job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodePhase {
    /// Not started.
    #[default]
    Waiting,
    /// Its command runs.
    Running,
    /// Its command ended well; its gates don't hold yet, or not for long enough.
    Confirming,
    /// Its command ended well and it is confirmed.
    Done,
    /// There was nothing to do.
    Skipped,
    /// Its command failed or timed out.
    Failed,
}

impl NodePhase {
    /// Returns the word that people read for the phase.
    pub fn word(self) -> &'static str {
        if self == Self::Confirming { "verifying" } else { self.as_str() }
    }

    /// Returns the phase's name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Running => "running",
            Self::Confirming => "confirming",
            Self::Done => "done",
            Self::Skipped => "skipped",
            Self::Failed => "failed",
        }
    }
}

/// How a job, or this run of it, ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobEnd {
    /// Every target is done or skipped.
    Completed,
    /// Some failed; `left` were not started.
    Failed {
        /// Targets that failed.
        failed: u32,
        /// Targets that were not started.
        left: u32,
    },
    /// Nothing failed in this run; `left` were not started.
    Stopped {
        /// Targets that were not started.
        left: u32,
    },
}
