//! Runbooks, and the state of their steps. The command line also shows a local runbook as these.
use crate::tasks::{Approval, Reason};
use quorate_fleet::{MAX_RUNBOOK_LINES, TaskRequest, TaskResult, goes_on_with_runbook};
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, num::NonZeroU32};

const RUNBOOK_STATES: [&str; 4] = ["running", "held", "done", "cancelled"];

const STEP_STATES: [&str; 10] = [
    "queued",
    "running",
    "parked",
    "interrupted",
    "passed",
    "skipped",
    "done",
    "failed",
    "stopped",
    "cancelled",
];

/// Requests that run in order on each of some clusters.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRunbook {
    pub name: String,
    /// An error about one of them has `steps[INDEX]` as its `at`.
    #[schemars(length(min = 1, max = MAX_RUNBOOK_LINES))]
    pub steps: Vec<TaskRequest>,
    /// The names of the clusters. A group begins when all earlier ones have passed.
    pub groups: Vec<Vec<String>>,
    /// The most clusters that are under way at a time; 1 by default.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub parallel: Option<NonZeroU32>,
    /// The protected clusters on which the steps may stop nodes, or do what cannot be undone.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub confirm: Vec<String>,
    /// For approvers and the audit log.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub reason: Option<String>,
}

/// The way in which a runbook goes on.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunbookContinuation {
    /// Jobs to accept as they are, and clusters to leave out. With any, no step is queued again.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub skip: Vec<String>,
    /// The stopped jobs that continue. Steps without a job always do.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub jobs: Vec<String>,
}

/// An approval of several steps.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunbookApproval {
    /// The revision that you have read, by job.
    pub steps: BTreeMap<String, u64>,
}

/// A runbook, with the clusters that the caller may see.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Runbook {
    pub id: String,
    pub name: String,
    /// `held` means that a step has ended without passing.
    #[schemars(extend("enum" = RUNBOOK_STATES))]
    pub state: String,
    pub parallel: u32,
    pub by: String,
    pub request_reason: Option<String>,
    pub created: Timestamp,
    /// The command line of each step.
    pub lines: Vec<String>,
    pub clusters: Vec<RunbookCluster>,
}

/// The unfinished runbooks and the latest others, newest first.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Runbooks {
    pub runbooks: Vec<Runbook>,
}

/// The steps of a runbook on one cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct RunbookCluster {
    pub name: String,
    pub group: u32,
    pub steps: Vec<RunbookStep>,
}

/// One line of a runbook on one cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct RunbookStep {
    /// The id of its task and its job.
    pub job: String,
    /// A step that is `done` has findings, skipped nodes or a partial result, or no runbook left.
    #[schemars(extend("enum" = STEP_STATES))]
    pub state: String,
    /// Later steps wait for it.
    pub is_open: bool,
    pub has_job: bool,
    /// It has ended halfway, so its cluster's disruptive tasks wait, also after the runbook's end.
    pub holds_queue: bool,
    /// Why it waits or could not begin; only for a cluster's first open step, and for ended ones.
    pub reason: Option<Reason>,
    pub approval: Option<Approval>,
}

impl RunbookStep {
    fn result(&self) -> Option<TaskResult> {
        serde_json::from_value(self.state.as_str().into()).ok()
    }

    /// Returns `true` if it has ended without passing, so that no further cluster begins.
    pub fn holds(&self) -> bool {
        self.is_open && self.result().is_some()
    }

    /// Returns `true` if it holds its runbook, and `runbook continue` runs it again.
    pub fn goes_on_with_runbook(&self) -> bool {
        self.is_open && goes_on_with_runbook(self.result(), self.has_job)
    }

    /// Says that it keeps a cluster's other work waiting, if its runbook no longer shows that.
    pub fn queue_warning(&self, cluster: &str) -> Option<String> {
        let job = &self.job;
        (self.holds_queue && !self.is_open).then(|| {
            format!(
                "job {job} has ended halfway, so the repairs and other disruptive jobs of \
                 {cluster} wait; once the cluster is sound, run `quorate cancel {job}`"
            )
        })
    }

    /// Says why it holds its runbook.
    pub fn hold_text(&self) -> String {
        let why = self.reason.as_ref().map(|reason| format!(": {}", reason.text));
        let what = match self.result() {
            Some(TaskResult::Done) => {
                "is done, but has findings, skipped nodes or a partial result"
            }
            Some(TaskResult::Failed) if !self.has_job => "could not begin",
            Some(TaskResult::Failed) => "has failed",
            Some(TaskResult::Cancelled) => "was cancelled",
            Some(TaskResult::Stopped) | None => "has stopped",
        };
        format!("{what}{}", why.unwrap_or_default())
    }
}

impl RunbookCluster {
    /// Returns the position and the state of the step that tells the most: the first that is open
    /// or at work, or else the first that has neither passed nor was skipped, or else the last.
    pub fn current_step(&self) -> Option<(usize, &RunbookStep)> {
        let mut steps = self.steps.iter().enumerate();
        let open = steps.clone().find(|(_, step)| step.is_open || step.state == "running");
        open.or_else(|| {
            steps.clone().find(|(_, step)| !["passed", "skipped"].contains(&&*step.state))
        })
        .or_else(|| steps.next_back())
    }
}

impl Runbook {
    /// Returns all steps, each with its cluster and the position of its line.
    pub fn steps(&self) -> impl Iterator<Item = (&RunbookCluster, usize, &RunbookStep)> {
        self.clusters.iter().flat_map(|cluster| {
            cluster.steps.iter().enumerate().map(move |(index, step)| (cluster, index, step))
        })
    }

    /// Returns a runbook's state, from whether it has such steps.
    pub fn state_of(has_open: bool, has_holding: bool, has_cancelled: bool) -> String {
        match (has_open, has_holding, has_cancelled) {
            (true, true, _) => "held",
            (true, false, _) => "running",
            (false, _, true) => "cancelled",
            (false, _, false) => "done",
        }
        .into()
    }
}
