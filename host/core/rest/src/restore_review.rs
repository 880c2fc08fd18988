//! The review of a restored server.
use crate::{
    schedules::Schedule,
    tasks::Task,
    tokens::{JoinToken, Token},
};
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What an admin must check before a restored server works again.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct RestoreReview {
    /// The server waits for the review. Otherwise the other keys are empty.
    pub suspended: bool,
    /// The start of the backup.
    pub copied: Option<Timestamp>,
    pub restored: Option<Timestamp>,
    /// The tokens that have not expired.
    pub tokens: Vec<Token>,
    pub join_tokens: Vec<JoinToken>,
    /// The schedules that are not paused.
    pub schedules: Vec<Schedule>,
    /// The tasks that were unfinished in the backup, as they are now.
    pub tasks: Vec<Task>,
}
