//! Tasks, and the queues in which they wait.
use crate::{DIGEST_PATTERN, TASK_RESULTS, clusters::Suspension};
use quorate_fleet::{TASK_STATES, TaskRequest, TaskState};
use quorate_views::{ListedJob, Timestamp, listed_state};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

const REASON_KINDS: [&str; 18] = [
    "approval",
    "canary",
    "runbook",
    "suspended",
    "window",
    "cluster-lock",
    "retry",
    "behind",
    "blocked",
    "cluster-busy",
    "server-busy",
    "no-leader",
    "starting",
    "stopping",
    "parking",
    "not-parked",
    "decision",
    "held",
];

/// A request for one cluster, or for all clusters with some labels.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTask {
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub cluster: Option<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub labels: Option<BTreeMap<String, String>>,
    pub request: TaskRequest,
    /// Fail at once if the job cannot begin, instead of trying three more times.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub fail_fast: bool,
    /// Fail unless the plan still has this digest.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    #[schemars(pattern(DIGEST_PATTERN))]
    pub plan_digest: Option<String>,
    /// For approvers and the audit log.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub reason: Option<String>,
}

/// A request with a place in a cluster's queue. Its job has the same id.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Task {
    pub id: String,
    pub cluster: String,
    pub command: String,
    pub line: String,
    /// It deletes its cluster. If that was never ready, the task has no job.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub deletes_cluster: bool,
    #[schemars(with = "quorate_fleet::TaskRequest")]
    pub request: Value,
    #[schemars(with = "String", extend("enum" = TASK_STATES))]
    pub state: ReportedState,
    #[schemars(extend("enum" = TASK_RESULTS))]
    pub result: Option<String>,
    pub reason: Option<Reason>,
    pub error: Option<TaskError>,
    /// The approval that it waits for. Give `revision` to `approve`.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub approval: Option<Approval>,
    /// The time at which its approval expires, if it has not begun by then.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub approved_until: Option<Timestamp>,
    /// The reason that its requester gave.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub request_reason: Option<String>,
    /// Its place in a runbook.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub step: Option<TaskStep>,
    pub disruptive: bool,
    pub front: bool,
    pub by: String,
    pub schedule: Option<String>,
    pub created: Timestamp,
    pub started: Option<Timestamp>,
    pub ended: Option<Timestamp>,
    /// The job as `quorate jobs --output json` has it; only in answers to GET.
    #[schemars(with = "Option<serde_json::Map<String, Value>>")]
    pub job: Option<ListedJob>,
}

impl Task {
    /// Returns its state, unless its job is paused.
    pub fn shown_state(&self) -> &str {
        let paused = self.job.as_ref().filter(|job| job.state == "paused");
        paused.map_or(self.state.as_str(), |job| &job.state)
    }

    /// Like [`Self::shown_state`], but says so if the result is partial or has findings.
    pub fn listed_state(&self) -> &str {
        let Some(job) = &self.job else { return self.state.as_str() };
        listed_state(self.shown_state(), !job.partial.is_empty(), job.findings.is_some())
    }
}

/// The state of a task, which a newer server may give a word that this version does not know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ReportedState {
    Known(TaskState),
    Unknown(String),
}

impl ReportedState {
    /// Returns the state's name.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Known(state) => state.as_str(),
            Self::Unknown(name) => name,
        }
    }

    /// Returns `true` if it is one of these states.
    pub fn is_any(&self, states: &[TaskState]) -> bool {
        states.iter().any(|state| self == state)
    }
}

impl Default for ReportedState {
    fn default() -> Self {
        Self::Unknown(String::new())
    }
}

impl PartialEq<TaskState> for ReportedState {
    fn eq(&self, state: &TaskState) -> bool {
        *self == Self::Known(*state)
    }
}

/// The approval that a task waits for.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct Approval {
    #[schemars(range(min = 1))]
    pub revision: u64,
    pub requested_by: String,
    pub flags: Vec<String>,
}

/// The place of a task in a runbook.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct TaskStep {
    pub runbook: String,
    pub name: String,
    /// From 1.
    pub index: u32,
    pub count: u32,
    /// Later steps wait for it, and to cancel it also cancels the runbook.
    pub is_open: bool,
}

/// What a task that waits for an approval would do, if it began now.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Preview {
    /// The cluster's present health.
    pub health: String,
    /// The nodes that it would work on, and how many at a time.
    pub targets: Option<String>,
    pub warnings: Vec<String>,
    /// Why there is no plan.
    pub problem: Option<String>,
}

impl Preview {
    /// Returns its facts, each with a short label.
    pub fn lines(&self) -> Vec<(&'static str, &str)> {
        let mut lines = vec![("health", self.health.as_str())];
        lines.extend(self.targets.as_deref().map(|text| ("targets", text)));
        lines.extend(self.problem.as_deref().map(|text| ("no plan", text)));
        lines.extend(self.warnings.iter().map(|text| ("warning", text.as_str())));
        lines
    }
}

/// Why a task waits or is stopping.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Reason {
    #[schemars(extend("enum" = REASON_KINDS))]
    pub kind: String,
    pub text: String,
    /// The task that it waits for.
    pub task: Option<String>,
    pub until: Option<Timestamp>,
}

/// The error of a task's last try.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct TaskError {
    pub text: String,
    pub at: Option<String>,
    pub hints: Vec<String>,
    /// The command's argument that is at fault.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub argument: Option<String>,
    pub exit_code: u8,
}

/// The tasks that were queued.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Tasks {
    pub tasks: Vec<Task>,
}

/// A cluster's unfinished tasks.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Queue {
    pub cluster: String,
    pub suspension: Option<Suspension>,
    pub tasks: Vec<Task>,
}

/// The bytes that each node has printed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Outputs {
    pub nodes: Vec<OutputSizes>,
}

/// The bytes that one node has printed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct OutputSizes {
    pub node: String,
    pub out: u64,
    pub err: u64,
}
