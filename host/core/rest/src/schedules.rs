//! Schedules, and what became of their due times.
use crate::TASK_RESULTS;
use quorate_fleet::ScheduleSpec;
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A schedule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Schedule {
    pub name: String,
    #[schemars(with = "ScheduleSpec")]
    pub definition: SavedDefinition,
    pub line: String,
    pub by: String,
    pub created: Timestamp,
    pub next_run: Option<Timestamp>,
    pub next_run_local: Option<String>,
    /// The next five runs.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub next_runs_local: Vec<String>,
    /// A crontab would run this line at other times.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub cron_warning: Option<String>,
    pub last_task: Option<String>,
    /// The last task is done, but its result is partial.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub last_is_partial: bool,
    /// The last task has reported findings.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub last_has_findings: bool,
    #[schemars(extend("enum" = TASK_RESULTS))]
    pub last_result: Option<String>,
    pub last_success: Option<Timestamp>,
    pub overdue_from: Option<Timestamp>,
    pub overdue: bool,
    /// The clusters of a schedule by label, whose other keys give the worst of their states.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub members: Option<Vec<ScheduleMember>>,
    /// The schedule by label of which this is one cluster's part.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub member_of: Option<String>,
    /// Why this part does not run as it was saved, and the remedy.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub alarm: Option<String>,
}

/// One cluster of a schedule by label.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct ScheduleMember {
    /// `SCHEDULE@CLUSTER`, the name under which it is a schedule of its own.
    pub name: String,
    pub cluster: String,
    pub overdue: bool,
    #[schemars(extend("enum" = TASK_RESULTS))]
    pub last_result: Option<String>,
    /// Why it does not run as it was saved, and the remedy.
    pub alarm: Option<String>,
}

/// A [`ScheduleSpec`] in an answer. That type would refuse the keys and words of a newer server.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedDefinition {
    pub cluster: String,
    pub request: Value,
    pub cron: String,
    pub zone: String,
    pub grace: Option<String>,
    pub overlap: String,
    pub jitter: Option<String>,
    pub deadline: Option<String>,
    pub paused: bool,
}

impl From<ScheduleSpec> for SavedDefinition {
    fn from(spec: ScheduleSpec) -> Self {
        let ScheduleSpec { cluster, request, cron, zone, grace, overlap, jitter, deadline, paused } =
            spec;
        let (request, overlap) = (json!(request), crate::word(overlap));
        Self { cluster, request, cron, zone, grace, overlap, jitter, deadline, paused }
    }
}

/// The further keys of the event `slot`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Slot {
    pub schedule: String,
    pub first: Timestamp,
    pub last: Timestamp,
    pub count: u32,
    pub outcome: String,
    pub task: Option<String>,
}
