//! The journal: what is written down of a job, and what it adds up to.
//!
//! Records are never changed. Every view of a job, running or past, is a fold over its records; so
//! is the job that `continue` takes up.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod action;
mod amendments;
mod blob;
mod call;
mod correction;
mod error;
mod history;
mod holds;
mod job_view;
mod notice;
mod notices;
mod record;
mod replacement;
mod roster;
mod used;

pub use action::{ActionId, Boot, Exit, Nonce};
pub use blob::{Blob, Noted};
pub use call::{
    ActionOutcome, Answer, CallError, Captured, JobCall, Part, Request, Work, WorkKind,
};
pub use correction::Correction;
pub use error::RecordError;
pub use history::{History, HistoryError, PastAction, PastCall};
pub use holds::HeldBy;
pub use job_view::{ActionView, FoldError, JobView, Message};
pub use notice::{News, Notice};
pub use notices::{Due, Notices};
pub use quorate_spec::{Notify, Place, check_job_id};
pub use record::{
    AWAY, ActionClose, Asked, Command, Component, Created, FORMAT, Granted, LogLevel, NodeHost,
    OLDEST, Record, RunStart, Sent, Stamped, Told, decode, encode,
};
pub use replacement::{Replacement, Role};
pub use roster::{Roster, follow};
pub use used::{Used, used};
