//! The latest restore of a server from its backup.
use serde::{Deserialize, Serialize};

/// A restore of the server. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restoration {
    /// The start of the backup.
    pub copied_at: u64,
    /// The time of the restore.
    pub restored_at: u64,
    /// The ids of the tasks that were unfinished in the backup.
    pub tasks: Vec<String>,
    /// The ids of the tasks whose clusters were half created in the backup, even failed ones.
    pub(crate) creations: Vec<String>,
    /// The name of the only token that works before the review.
    pub(crate) reviewer: String,
    /// The number of the backup's newest task.
    pub(crate) last_task_number: u64,
    pub(crate) is_reviewed: bool,
}
