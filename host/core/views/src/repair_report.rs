//! The JSON of `repairs status`, which is also part of a server's API.
#![expect(missing_docs, reason = "only a key whose name does not explain it has a description")]
use crate::{DrillReport, Timestamp};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// The repairs and the last backup of a cluster.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RepairReport {
    pub format: u64,
    pub cluster: String,
    pub at: Timestamp,
    /// No table is overdue, and there is no problem.
    pub fine: bool,
    /// Why the tables are unknown or out of date.
    pub problem: Option<String>,
    pub tables_read: Option<Timestamp>,
    pub watched_since: Option<Timestamp>,
    pub tables: Vec<TableRepairs>,
    pub last_backup: Option<LastBackup>,
    pub last_drill: Option<DrillReport>,
    pub last_passed_drill: Option<DrillReport>,
    /// A server's repair schedules that run too rarely for `gc_grace_seconds`.
    pub rare_schedules: Vec<String>,
    /// The warning about these schedules.
    pub schedule_warning: Option<String>,
}

/// The newest complete backup of a cluster.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(inline)]
pub struct LastBackup {
    pub job: String,
    pub began: Timestamp,
}

/// The last complete repair of one table.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TableRepairs {
    pub keyspace: String,
    pub table: String,
    #[schemars(extend("enum" = ["overdue", "due", "unknown", "new", "ok", "ignored"]))]
    pub state: String,
    /// Why the table is never due.
    pub ignored: Option<String>,
    pub gc_grace_seconds: Option<u64>,
    pub repaired: Option<Timestamp>,
    pub fully_repaired: Option<Timestamp>,
    pub repaired_percent: u8,
    pub deadline: Option<Timestamp>,
    pub data_centers: BTreeMap<String, Option<Timestamp>>,
    /// The last restore, unless a complete repair has followed it.
    pub restored: Option<Timestamp>,
    /// The repair whose pace is too slow for `gc_grace_seconds`.
    pub slow_job: Option<String>,
    /// The time that this repair took, or will take in all.
    pub slow_job_seconds: Option<u64>,
    /// The expected end of this repair, unless it is done.
    pub slow_job_ends: Option<Timestamp>,
}
