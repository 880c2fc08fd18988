//! The journal of a job: its [`Record`]s, and the folds over them. This crate does no I/O.
//!
//! Records never change. Every view of a job, running or past, is a fold over its records into a
//! [`JobView`], and so is the state that `continue` recovers. [`RunHistory`] holds what is needed
//! to replay an interrupted run.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action;
mod action_secrets;
mod action_usage;
mod apply_amendments;
mod attribute_write;
mod backup_call;
mod bean_pattern;
mod bean_secrets;
mod block_steps;
mod byte_encodings;
mod changed_attributes;
mod component_replacement;
pub mod coverage;
mod cql_call;
mod directory_limits;
mod due_notices;
mod error;
mod failure_remedy;
mod held_nodes;
mod host_call_records;
mod jmx_call;
mod job_consequence;
mod job_view;
mod large_values;
mod node_hosts;
mod node_intent;
mod notice_record;
mod record;
mod repair_call;
mod result_notes;
mod run_history;
mod run_results;
mod scopes;
mod stream_state;
mod sudo_service_correction;
mod work_clock;

pub use action::{ActionId, BootId, Exit, Nonce};
pub use action_secrets::ActionSecrets;
pub use action_usage::{ActionUsage, CallResult, CallStatus, UsageKind, UsedCall, action_usage};
pub use attribute_write::{AttributeWrite, ReadBack};
pub use backup_call::BackupCall;
pub use changed_attributes::{ChangedAttribute, ChangedAttributes};
pub use component_replacement::{ComponentReplacement, ComponentRole};
pub use cql_call::CqlCall;
pub use directory_limits::DirectoryLimits;
pub use due_notices::{DueNotice, NoticeState};
pub use error::RecordError;
pub use failure_remedy::remedy_of;
pub use held_nodes::HoldCause;
pub use host_call_records::{
    ActionKind, ActionOutcome, ActionRequest, CallAnswer, CallError, CallRequest, CapturedOutput,
    JobCall, MachineCall, PeerRead, PeerScript, ProgressCount,
};
pub use jmx_call::{AttributeResult, JmxAnswer, JmxCall, JmxRefusal, JmxRequest};
pub use job_consequence::consequence_of;
pub use job_view::{ActionView, FoldError, JobMessage, JobView};
pub use large_values::{Blob, RecordValue};
pub use node_hosts::{Roster, update_hosts};
pub use node_intent::SCRIPT_VERSION;
pub use notice_record::{Notice, NoticeKind};
pub use quorate_contract::{ArgumentRole, Remedy};
pub use quorate_contract::{ReportItem, ResultNote, RunResult};
pub use quorate_spec::{ExecutionSite, NotifySettings, check_job_id, legacy_names};
pub use record::{
    ActionClose, ActionDetails, FORMAT, GrantRecord, JobCommand, JobDefinition, JournalEntry,
    LogLevel, NodeHost, OLDEST, REBOOTING_STATUS, Record, RunSettings, RunStart, StoredSpec,
    StrategyComponent, decode, encode, is_rebooting_status,
};
pub use repair_call::RepairCall;
pub use result_notes::ResultNotes;
pub use run_history::{HistoryError, PastAction, PastCall, RunHistory};
pub use run_results::{JobValues, RunResults};
pub use scopes::{Scope, ScopeError, Scopes};
pub use stream_state::StreamState;
pub use sudo_service_correction::Correction;
pub use work_clock::WorkClock;
