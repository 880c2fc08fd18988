//! The journal of a job: its [`Record`]s, and the folds over them. This crate does no I/O.
//!
//! Records never change. Every view of a job, running or past, is a fold over its records into a
//! [`JobView`], and so is the state that `continue` recovers. [`RunHistory`] holds what is needed
//! to replay an interrupted run.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action;
mod action_usage;
mod amendments;
mod blob;
mod call;
mod correction;
mod error;
mod holds;
mod job_view;
mod notice;
mod notice_state;
mod record;
mod replacement;
mod roster;
mod run_history;

pub use action::{ActionId, BootId, Exit, Nonce};
pub use action_usage::{ActionUsage, action_usage};
pub use blob::{Blob, RecordValue};
pub use call::{
    ActionKind, ActionOutcome, ActionRequest, CallAnswer, CallError, CallRequest, CapturedOutput,
    JobCall, ProgressCount,
};
pub use correction::Correction;
pub use error::RecordError;
pub use holds::HoldCause;
pub use job_view::{ActionView, FoldError, JobMessage, JobView};
pub use notice::{Notice, NoticeKind};
pub use notice_state::{DueNotice, NoticeState};
pub use quorate_spec::{ExecutionSite, NotifySettings, check_job_id};
pub use record::{
    ActionClose, ActionDetails, FORMAT, GrantRecord, JobCommand, JobDefinition, JournalEntry,
    LogLevel, NodeHost, OLDEST, REBOOTING_STATUS, Record, RunSettings, RunStart, StoredSpec,
    StrategyComponent, decode, encode,
};
pub use replacement::{ComponentReplacement, ComponentRole};
pub use roster::{Roster, update_hosts};
pub use run_history::{HistoryError, PastAction, PastCall, RunHistory};
