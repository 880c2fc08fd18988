//! The calls of the interface `backups`.
use core::fmt;
use quorate_contract::{BackupReport, RingRecord};
use serde::{Deserialize, Serialize};

/// A call of `backups`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BackupCall {
    /// Asks for the job's ring, and whether a server runs the job.
    Context,
    /// Asks which of these records are of one ring.
    GroupRings(Vec<RingRecord>),
    /// Asks for the state of the job with this id.
    JobState(String),
    /// Journals a fact, as [`Record::BackupReported`](crate::Record::BackupReported).
    Report(Box<BackupReport>),
}

/// One line that names the call.
impl fmt::Display for BackupCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Context => f.write_str("backups context"),
            Self::GroupRings(_) => f.write_str("backups group-rings"),
            Self::JobState(job) => write!(f, "backups job-state {}", job.escape_debug()),
            Self::Report(_) => f.write_str("backups report"),
        }
    }
}
