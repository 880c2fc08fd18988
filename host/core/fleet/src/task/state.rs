//! The state of a task, as users see it.
use serde::{Deserialize, Serialize};
use std::fmt;

/// The name of every [`TaskState`].
pub const TASK_STATES: [&str; 9] = [
    "queued",
    "running",
    "parked",
    "interrupted",
    "blocked",
    "done",
    "failed",
    "stopped",
    "cancelled",
];

/// The state of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskState {
    /// It waits for its turn.
    Queued,
    /// The server prepares or runs its job.
    Running,
    /// The server has stopped its job, and will continue it.
    Parked,
    /// A run of its job is unfinished, and the server will recover it.
    Interrupted,
    /// It has ended, and holds its queue or its runbook.
    Blocked,
    /// All nodes are done.
    Done,
    /// A node failed, or the job could not begin.
    Failed,
    /// It stopped with nodes left.
    Stopped,
    /// An operator cancelled it.
    Cancelled,
}

impl TaskState {
    /// The states of a task that the server will begin or continue by itself.
    pub const WAITING: [Self; 3] = [Self::Queued, Self::Parked, Self::Interrupted];

    /// Returns the state's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Parked => "parked",
            Self::Interrupted => "interrupted",
            Self::Blocked => "blocked",
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Stopped => "stopped",
            Self::Cancelled => "cancelled",
        }
    }
}

impl fmt::Display for TaskState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
