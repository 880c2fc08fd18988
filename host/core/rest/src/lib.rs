//! The objects of the REST API. The server, its dashboard and the command line share them, and the
//! OpenAPI schemas are generated from them, with their comments as descriptions.
//!
//! A client may be older or newer than its server. Therefore:
//!
//! - An answer ignores unknown keys, has a default for each missing one, and keeps states as text.
//!   Its schema has no defaults. `schemars(skip_serializing_if)` marks a key that the schema does
//!   not require, because an older server does not send it.
//! - A request refuses unknown keys, so a client leaves out each key that has its default.
//!
//! The requests that are stored or run as they are belong to other crates: `TaskRequest`,
//! `ContinueOptions`, `ScheduleSpec`, `MachineReport`, `ClusterSpec`, `CqlRequest` and
//! `StressRequest`.
#![expect(missing_docs, reason = "only a key whose name does not explain it has a description")]

mod alarms;
mod answers;
mod audit_time;
mod clusters;
mod events;
mod healing;
mod instructions;
mod people;
mod restore_review;
mod runbooks;
mod schedules;
mod servers;
mod stored_backups;
mod tasks;
mod templates;
mod token_work;
mod tokens;

pub use alarms::Alarm;
pub use answers::{Commands, Object, Page, Problem, Report};
pub use audit_time::parse_audit_time;
pub use clusters::{
    CheckAlarm, Cluster, ClusterWarning, Coverage, Health, MAX_REASON_CHARS, NewSuspension,
    NewWaiver, Node, NodeHealth, Suspension, Waiver,
};
pub use events::{
    ArchiveHead, AuditEntry, Event, Message, NewArchive, NodeOutput, Stalled, StateCheck,
    StatementOutput, TaskEvent,
};
pub use healing::{Choice, Decision, DemotedRule, Finding, Healing, Hold, Machine, Reset};
pub use instructions::{Delivery, Instruction, JobSettings};
pub use people::{LOGIN_PREFIX, Login, NewLogin, Person};
pub use restore_review::RestoreReview;
pub use runbooks::{
    NewRunbook, Runbook, RunbookApproval, RunbookCluster, RunbookContinuation, RunbookStep,
    Runbooks,
};
pub use schedules::{SavedDefinition, Schedule, ScheduleMember, Slot};
pub use servers::{Pool, Server, Servers};
pub use stored_backups::{StoredBackup, StoredBackups};
pub use tasks::{
    Approval, NewTask, OutputSizes, Outputs, Preview, Queue, Reason, ReportedState, Task,
    TaskError, TaskStep, Tasks,
};
pub use templates::{NewCluster, Template};
pub use token_work::TokenWork;
pub use tokens::{JoinToken, NewJoinToken, NewToken, Token};

const DIGEST_PATTERN: &str = "^[0-9a-f]{64}$";
const TASK_RESULTS: [&str; 4] = ["done", "failed", "stopped", "cancelled"];

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Returns the word that stands for a variant without fields in JSON.
pub fn word(variant: impl serde::Serialize) -> String {
    serde_json::json!(variant).as_str().unwrap_or_default().to_owned()
}
