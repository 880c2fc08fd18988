//! Clusters, with their health and their suspensions.
use quorate_fleet::{Duty, NAME_PATTERN};
use quorate_views::{RepairReport, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The length limit of the reason for a suspension or a waiver.
pub const MAX_REASON_CHARS: usize = 500;

const HEALTH_STATES: [&str; 6] = ["UP", "SLOW", "UNAUTHORISED", "ERROR", "TIMEOUT", "DOWN"];

/// A cluster.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Cluster {
    pub name: String,
    #[schemars(with = "BTreeMap<String, quorate_spec::SettingValue>")]
    pub settings: Value,
    #[schemars(with = "BTreeMap<String, BTreeMap<String, quorate_spec::SettingValue>>")]
    pub arguments: Value,
    /// A client must not take missing labels for those of a cluster outside production.
    #[schemars(with = "BTreeMap<String, String>")]
    pub labels: Option<BTreeMap<String, String>>,
    #[schemars(skip_serializing_if = "crate::is_default")]
    #[schemars(extend("enum" = quorate_fleet::CLUSTER_STATES))]
    pub state: String,
    /// The task that creates or deletes it.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub state_task: Option<String>,
    /// The template from which it was created.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub template: Option<String>,
    pub cluster_name: Option<String>,
    pub nodes: Vec<Node>,
    /// The worst state of its nodes.
    #[schemars(extend("enum" = HEALTH_STATES))]
    pub health: Option<String>,
    pub suspension: Option<Suspension>,
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub check_alarms: Vec<CheckAlarm>,
    /// The work that a protected or production cluster does not have on record.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub warnings: Vec<ClusterWarning>,
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub waivers: Vec<Waiver>,
    /// Only in the answer to a change: the schedules that have ended with a label.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ended_schedules: Vec<String>,
}

/// The warning that a cluster has no backup, or no repair, on record.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct ClusterWarning {
    #[schemars(extend("enum" = Duty::ALL))]
    pub kind: String,
    /// The warning and its remedy.
    pub text: String,
}

/// The flags of `quorate cluster waive`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewWaiver {
    #[schemars(length(min = 1, max = MAX_REASON_CHARS))]
    pub reason: String,
}

/// An admin's decision that a cluster needs no warning of one kind.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Waiver {
    #[schemars(extend("enum" = Duty::ALL))]
    pub kind: String,
    pub reason: String,
    pub by: String,
}

/// A check that has reported findings, and has not passed since.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct CheckAlarm {
    /// Its command line.
    pub check: String,
    /// The task that last reported findings.
    pub task: String,
    pub reported: Timestamp,
    /// The number of findings.
    pub findings: usize,
    /// The texts of the first findings.
    pub texts: Vec<String>,
}

/// A node as it was last seen.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Node {
    pub host_id: String,
    pub address: String,
}

/// The states of a cluster's CQL ports.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Health {
    pub cluster: String,
    /// As the ring was last read.
    pub keyspaces: Vec<String>,
    #[schemars(extend("enum" = HEALTH_STATES))]
    pub state: Option<String>,
    /// Most clusters do not answer.
    pub blind: bool,
    /// Why the ring cannot be read.
    pub problem: Option<String>,
    pub nodes: Vec<NodeHealth>,
}

/// The state of one CQL port.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct NodeHealth {
    pub address: String,
    pub host_id: String,
    pub data_center: Option<String>,
    pub rack: Option<String>,
    #[schemars(extend("enum" = HEALTH_STATES))]
    pub state: Option<String>,
    pub since: Option<Timestamp>,
    pub problem: Option<String>,
    /// A job or a topology change explains a bad state.
    pub expected: bool,
    pub alarm: bool,
    pub probed: Option<Timestamp>,
    pub latency_ms: Option<f64>,
}

/// The flags of `quorate suspend`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSuspension {
    #[schemars(length(min = 1, max = MAX_REASON_CHARS))]
    pub reason: String,
    #[schemars(extend("examples" = ["2h"]))]
    pub duration: String,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    #[schemars(inner(pattern(NAME_PATTERN)))]
    pub allow: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub let_finish: bool,
}

/// A period in which a cluster's tasks do not begin.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Suspension {
    pub reason: String,
    pub by: String,
    pub since: Timestamp,
    pub until: Timestamp,
    pub allow: BTreeSet<String>,
    pub let_finish: bool,
}

/// The repairs and the last backup of a cluster.
#[derive(Serialize, JsonSchema)]
pub struct Coverage {
    #[serde(flatten)]
    pub repairs: RepairReport,
    /// Null without a schedule.
    pub backup_deadline: Option<Timestamp>,
    pub backup_overdue: bool,
    /// Null without a schedule.
    pub drill_deadline: Option<Timestamp>,
    /// Drills are scheduled, and have failed or are too old.
    pub drill_overdue: bool,
}
