//! What a person asks of a job that exists.
use crate::{FailureBudget, Windows};
use alloc::{
    format,
    string::{String, ToString as _},
};
use core::fmt;
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What a person asks of a job that exists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Instruction {
    /// Start no further node until [`Resume`](Self::Resume). What runs goes on, and the job stays.
    Pause,
    /// Start nodes again.
    Resume,
    /// Start no further node in this run of the job, which ends once nothing runs any more.
    Stop,
    /// The same, and `continue` starts none either.
    Cancel {
        /// Commands that run are ended where they are.
        kill: bool,
    },
    /// Undo a [`Cancel`](Self::Cancel).
    Reopen,
    /// Change a limit.
    Set(Setting),
    /// Don't run the node. Where its command runs already, or its gates don't hold yet, it is
    /// waited for no more.
    Skip(NodeId),
    /// Run the node again, which failed or was skipped.
    Retry(NodeId),
}

/// A limit of a job that a person may change while it runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Setting {
    /// Most nodes running or unconfirmed at a time.
    MaxConcurrency(u32),
    /// Failures that don't stop the job.
    MaxFailures(FailureBudget),
    /// Pause between a node's confirmation and the start of its successor, in milliseconds.
    NodeDonePause(u64),
    /// When nodes may start, in the place of all windows before.
    Windows(Windows),
    /// The job stops before no stage up to this one.
    YesThrough(String),
    /// The next soak, in milliseconds.
    Soak(u64),
    /// An argument of the command.
    Tunable {
        /// The argument's name.
        name: String,
        /// The value, as the command is told it.
        value: Value,
    },
}

/// An instruction that was given.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Instructed {
    /// Its number among those that were left for this job, from 1 on; 0: it came to the process
    /// that runs the job, by a signal.
    pub id: u64,
    /// When, in milliseconds since 1970.
    pub at: u64,
    /// Who, as `USER@HOST`.
    pub by: String,
    /// What.
    pub what: Instruction,
}

impl Instructed {
    /// Whether it ends commands that run.
    pub fn kills(&self) -> bool {
        matches!(self.what, Instruction::Cancel { kill: true })
    }
}

impl Instruction {
    /// The node that it is about, if it is about one.
    pub fn node(&self) -> Option<NodeId> {
        match self {
            Self::Skip(node) | Self::Retry(node) => Some(*node),
            Self::Pause
            | Self::Resume
            | Self::Stop
            | Self::Cancel { .. }
            | Self::Reopen
            | Self::Set(_) => None,
        }
    }
}

/// As it is typed, but for job and node.
impl fmt::Display for Instruction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pause => f.write_str("pause"),
            Self::Resume => f.write_str("resume"),
            Self::Stop => f.write_str("stop"),
            Self::Cancel { kill: false } => f.write_str("cancel"),
            Self::Cancel { kill: true } => f.write_str("cancel --kill"),
            Self::Reopen => f.write_str("continue --reopen"),
            Self::Set(setting) => write!(f, "set {setting}"),
            Self::Skip(_) => f.write_str("skip"),
            Self::Retry(_) => f.write_str("continue --retry"),
        }
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, value) = match self {
            Self::MaxConcurrency(most) => ("max-concurrency", most.to_string()),
            Self::MaxFailures(FailureBudget::Nodes(most)) => ("max-failures", most.to_string()),
            Self::MaxFailures(FailureBudget::Percent(most)) => ("max-failures", format!("{most}%")),
            Self::NodeDonePause(ms) => ("node-done-pause", format!("{ms}ms")),
            Self::Windows(windows) => return windows.fmt(f),
            Self::YesThrough(stage) => ("yes-through", stage.clone()),
            Self::Soak(ms) => ("soak", format!("{ms}ms")),
            Self::Tunable { name, value: Value::String(text) } => {
                return write!(f, "{name}={text}");
            }
            Self::Tunable { name, value } => return write!(f, "{name}={value}"),
        };
        write!(f, "--{name} {value}")
    }
}
