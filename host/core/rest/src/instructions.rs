//! Instructions for a task.
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU32;

/// A verb of the command line, with its flags.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(tag = "instruction", rename_all = "lowercase", deny_unknown_fields)]
pub enum Instruction {
    Pause {},
    Resume {},
    Stop {},
    Cancel {
        #[serde(default)]
        kill: bool,
    },
    Skip {
        node: String,
    },
    Retry {
        node: String,
    },
    Set(JobSettings),
}

/// The flags of `quorate set`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct JobSettings {
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub max_concurrency: Option<NonZeroU32>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub max_failures: Option<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub node_done_pause: Option<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub between: Vec<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub not_between: Vec<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub any_time: bool,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub yes_through: Option<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub soak: Option<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub no_gate: Vec<String>,
    /// NAME=VALUE.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub arguments: Vec<String>,
}

/// The result of an instruction.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Delivery {
    pub task: String,
    pub instructions: Vec<String>,
    /// `stored`: it applies when the job runs again. `dequeued`: the task was not running, and has
    /// ended.
    #[schemars(extend("enum" = ["followed", "stored", "unanswered", "dequeued"]))]
    pub delivery: String,
}
