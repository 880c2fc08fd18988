//! Checks, which are requests whose jobs can report findings, and their alarms.
use crate::request::{ArgumentInput, TaskRequest};
use serde::{Deserialize, Serialize};

/// The findings of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobFindings {
    /// Their number.
    pub count: usize,
    /// The first few, each as one printable line.
    pub texts: Vec<String>,
}

/// A check whose latest result has findings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckAlarm {
    /// The command, its arguments and its choice of nodes.
    pub check: TaskRequest,
    /// The task that last reported findings.
    pub task: String,
    /// That task's number.
    pub task_number: u64,
    /// The time of that report, in milliseconds since 1970.
    pub reported_at: u64,
    /// The findings.
    pub findings: JobFindings,
}

/// The reason for a record about a [`CheckAlarm`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckAlarmChange {
    /// The check has its first findings, or other ones than before.
    Raised,
    /// The check has the same findings again.
    Repeated,
    /// The check has completed without a finding.
    Cleared,
    /// An operator has ended the alarm without a clean run.
    Dismissed,
}

impl CheckAlarmChange {
    /// Returns `true` if the alarm stands after this change.
    pub fn is_active(self) -> bool {
        matches!(self, Self::Raised | Self::Repeated)
    }
}

impl TaskRequest {
    /// Returns the part of the request that says what is checked, without its order and limits.
    pub(crate) fn to_check(&self) -> Self {
        let Self { command, arguments, words, host, dc_filter, rack, except, .. } = self.clone();
        let [host, dc_filter, rack, except] = [host, dc_filter, rack, except].map(|mut names| {
            names.sort();
            names
        });
        // The command line and a REST client may write one value in different ways.
        let arguments = arguments.into_iter().filter_map(|(name, value)| match value {
            ArgumentInput::Flag(false) => None,
            ArgumentInput::Text(text) => Some((name, ArgumentInput::List(vec![text]))),
            ArgumentInput::Flag(true) | ArgumentInput::List(_) => Some((name, value)),
        });
        Self {
            command,
            arguments: arguments.collect(),
            words,
            host,
            dc_filter,
            rack,
            except,
            ..Self::default()
        }
    }

    /// Returns `true` if this check is `other`, or is the same on all nodes.
    pub(crate) fn covers_check(&self, other: &Self) -> bool {
        let Self { command, arguments, words, .. } = other.clone();
        self == other || *self == Self { command, arguments, words, ..Self::default() }
    }
}
