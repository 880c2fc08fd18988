//! The next step after a failure.
use serde::{Deserialize, Serialize};

/// The step that helps after a failed run. It selects the advice at the end of a job, and changes
/// no decision of the scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Remedy {
    /// Fix the cause on the node, and run the node again.
    Retry,
    /// Start a new job, because no retry can succeed.
    NewJob,
    /// Correct an argument, and start a new job.
    CorrectArgument,
    /// Correct the change, and start a new job. The run has undone it and seen the node healthy.
    CorrectChange,
    /// Follow the steps in the failure's message.
    Manual,
}
