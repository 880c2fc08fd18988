//! The findings of self-healing, and the machines that check in.
use quorate_fleet::FINDING_STATES;
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A fault that a rule of self-healing has found.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Finding {
    pub id: String,
    pub cluster: String,
    /// start-stopped, restart-wedged, replace-dead or seeds-drift.
    pub rule: String,
    pub node: Option<String>,
    #[schemars(extend("enum" = FINDING_STATES))]
    pub state: String,
    pub summary: String,
    pub evidence: Vec<String>,
    #[schemars(with = "Option<quorate_fleet::TaskRequest>")]
    pub request: Value,
    /// The command line that repairs it, without quorate.
    pub line: Option<String>,
    /// The reasons why the server does not act.
    pub holds: Vec<Hold>,
    /// When the fault was first seen.
    pub since: Timestamp,
    pub opened: Timestamp,
    /// The time of the evidence.
    pub diagnosed: Timestamp,
    pub task: Option<String>,
    pub accepted_by: Option<String>,
    pub failed_task: Option<String>,
    /// repaired, gone or rule-off.
    pub end: Option<String>,
    pub ended: Option<Timestamp>,
}

/// A reason why the server does not act on a finding.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct Hold {
    pub kind: String,
    pub text: String,
    pub until: Option<Timestamp>,
}

/// An operator's decision about a finding.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Decision {
    pub decision: Choice,
    /// The finding's `diagnosed` as you read it. The decision is refused if that has changed.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub diagnosed: Option<String>,
}

/// What an operator can decide about a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Choice {
    Accept,
    Decline,
}

/// What keeps self-healing from acting until an admin resets it.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Healing {
    /// Why the breaker has tripped.
    pub breaker: Option<String>,
    pub demoted: Vec<DemotedRule>,
}

/// A rule that only proposes, because its tasks have failed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct DemotedRule {
    pub cluster: String,
    pub rule: String,
}

/// With a cluster, its rules are reset; without, the breaker.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reset {
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub cluster: Option<String>,
}

/// A machine that has checked in.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Machine {
    pub id: String,
    pub cluster: String,
    #[schemars(extend("enum" = ["known", "moved", "new", "replacement", "stranger"]))]
    pub state: String,
    /// Its state at its last check-in.
    pub answer: String,
    pub address: String,
    pub addresses: Vec<String>,
    pub host_id: Option<String>,
    pub host_keys: Vec<String>,
    /// They count unless the address has other keys.
    pub host_keys_used: bool,
    pub data_center: String,
    pub rack: Option<String>,
    pub release: Option<String>,
    pub boot_id: Option<String>,
    pub has_data: bool,
    pub join_token: String,
    pub since: Timestamp,
    /// Its last check-in with any news.
    pub changed: Timestamp,
}
