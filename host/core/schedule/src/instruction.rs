//! Instructions: what an operator can ask of an existing job.
use crate::{FailureBudget, Windows};
use alloc::{
    format,
    string::{String, ToString as _},
};
use core::fmt;
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An operator's request to an existing job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Instruction {
    /// Start no further node until [`Resume`](Self::Resume). What runs goes on, and the job stays.
    Pause,
    /// Start nodes again.
    Resume,
    /// Start no further node in this run of the job, which ends once nothing runs any more.
    Stop,
    /// Like [`Stop`](Self::Stop), but `continue` starts no node either.
    Cancel {
        /// Also kill the running commands.
        kill: bool,
    },
    /// Undo a [`Cancel`](Self::Cancel).
    Reopen,
    /// Change a limit.
    Set(JobSetting),
    /// Do not run the node. If its command is running or its gates do not hold yet, stop waiting
    /// for it.
    Skip(NodeId),
    /// Run a failed or skipped node again.
    Retry(NodeId),
}

/// A setting that the operator may change while the job runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobSetting {
    /// The maximum number of nodes running or unconfirmed at a time.
    MaxConcurrency(u32),
    /// Failures that don't stop the job.
    MaxFailures(FailureBudget),
    /// Pause between a node's confirmation and the start of its successor, in milliseconds.
    NodeDonePause(u64),
    /// When nodes may start. Replaces all earlier windows.
    Windows(Windows),
    /// The job does not stop before any stage up to and including this one.
    YesThrough(String),
    /// The next soak, in milliseconds.
    Soak(u64),
    /// The job goes on without the operator's own health check of this name.
    NoGate(String),
    /// An argument of the command.
    Tunable {
        /// The argument's name.
        name: String,
        /// The value that the command receives.
        value: Value,
    },
}

/// An instruction with its number, time and author.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct IssuedInstruction {
    /// Its number among this job's instructions, from 1. 0 if it reached the job's process as a
    /// signal.
    pub id: u64,
    /// When, in milliseconds since 1970.
    pub at: u64,
    /// The author, as `USER@HOST`.
    pub by: String,
    /// The instruction.
    #[serde(rename = "what")]
    pub instruction: Instruction,
}

impl IssuedInstruction {
    /// Returns `true` if the instruction kills running commands.
    pub fn kills(&self) -> bool {
        matches!(self.instruction, Instruction::Cancel { kill: true })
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

/// Formats the instruction as it is typed, without job and node.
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

impl fmt::Display for JobSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, value) = match self {
            Self::MaxConcurrency(max) => ("max-concurrency", max.to_string()),
            Self::MaxFailures(FailureBudget::Nodes(max)) => ("max-failures", max.to_string()),
            Self::MaxFailures(FailureBudget::Percent(max)) => ("max-failures", format!("{max}%")),
            Self::NodeDonePause(ms) => ("node-done-pause", format!("{ms}ms")),
            Self::Windows(windows) => return windows.fmt(f),
            Self::YesThrough(stage) => ("yes-through", stage.clone()),
            Self::Soak(ms) => ("soak", format!("{ms}ms")),
            Self::NoGate(name) => ("no-gate", name.clone()),
            Self::Tunable { name, value: Value::String(text) } => {
                return write!(f, "{name}={text}");
            }
            Self::Tunable { name, value } => return write!(f, "{name}={value}"),
        };
        write!(f, "--{name} {value}")
    }
}
