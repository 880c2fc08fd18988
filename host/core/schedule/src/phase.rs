//! Where a target is, and how a job ended.
use serde::{Deserialize, Serialize};

/// Where a target is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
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
    /// Its command failed, or its time was over.
    Failed,
}

impl Phase {
    /// One word, the same everywhere.
    pub fn word(self) -> &'static str {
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
pub enum End {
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
