//! Settings for the order of nodes, the guarantee to keep, and time limits.
use quorate_ring::{Keyspace, KeyspaceName, Replication};
use quorate_schedule::{Consistency, FailureBudget, MaxOut, UnknownConsistency, Windows};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, str::FromStr};

/// The order of nodes, and how many run at a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct OrderSettings {
    /// The name of a native strategy or of a component. `None` uses the command's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strategy: Option<String>,
    /// Arguments of the strategy's component, as `NAME=VALUE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub strategy_args: Vec<String>,
    /// Clusters at the same time, where the hosts belong to several, or one after the other;
    /// absent: as the command says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clusters_in_parallel: Option<bool>,
    /// Data centers at the same time, or one after the other; absent: as the command says.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dcs_in_parallel: Option<bool>,
    /// The maximum number of nodes at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_concurrency: Option<u32>,
    /// No more than so many nodes are started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_after: Option<u32>,
    /// The job does not stop before any stage up to and including this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub yes_through: Option<String>,
    /// Failures that don't stop the job.
    pub max_failures: FailureBudget,
    /// Pause between a node and its successor, in milliseconds.
    pub node_done_pause_ms: u64,
    /// When nodes may start.
    #[serde(skip_serializing_if = "Windows::is_empty")]
    pub windows: Windows,
    /// Targets that are down are skipped.
    pub ignore_down_nodes: bool,
    /// Targets may start that have been down longer than `gc_grace_seconds`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allow_long_down: bool,
}

impl Default for OrderSettings {
    fn default() -> Self {
        Self {
            strategy: None,
            strategy_args: Vec::new(),
            clusters_in_parallel: None,
            dcs_in_parallel: None,
            max_concurrency: None,
            stop_after: None,
            yes_through: None,
            max_failures: FailureBudget::Nodes(0),
            node_done_pause_ms: 0,
            windows: Windows::default(),
            ignore_down_nodes: false,
            allow_long_down: false,
        }
    }
}

/// A consistency level to keep, for all keyspaces or for one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct KeepLevel {
    /// The keyspace; absent: all that have no level of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspace: Option<String>,
    /// The level.
    pub level: Consistency,
}

/// Parses `[KEYSPACE=]LEVEL`.
impl FromStr for KeepLevel {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (keyspace, level) = match text.rsplit_once('=') {
            Some((keyspace, level)) => (Some(keyspace.to_owned()), level),
            None => (None, text),
        };
        let level = level.parse().map_err(|error: UnknownConsistency| error.to_string())?;
        Ok(Self { keyspace, level })
    }
}

/// Parses the value of `--max-out`: `N` or `N%`.
///
/// # Errors
/// A description of valid values.
pub fn parse_max_out(text: &str) -> Result<MaxOut, String> {
    let parsed = match text.strip_suffix('%') {
        Some(percent) => {
            percent.parse().ok().filter(|it| (1..=100).contains(it)).map(MaxOut::Percent)
        }
        None => text.parse().ok().filter(|nodes| *nodes > 0).map(MaxOut::Nodes),
    };
    parsed
        .ok_or_else(|| "expected a number of nodes (at least 1) or a percentage such as 40%".into())
}

/// Parses the value of `--max-failures`: `N` or `N%`.
///
/// # Errors
/// A description of valid values.
pub fn parse_failure_budget(text: &str) -> Result<FailureBudget, String> {
    let wrong = |_| "expected a number of nodes, or a percentage such as 10%".to_owned();
    match text.strip_suffix('%') {
        Some(percent) => match percent.parse().map_err(wrong)? {
            percent @ 0..=100 => Ok(FailureBudget::Percent(percent)),
            _ => Err("the maximum is 100%".into()),
        },
        None => text.parse().map(FailureBudget::Nodes).map_err(wrong),
    }
}

/// What must go on working while nodes are out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct GuaranteeSettings {
    /// Consistency levels at which requests must go on succeeding.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<KeepLevel>,
    /// Only these keyspaces are guarded, where any is named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keyspaces: Vec<String>,
    /// The replication of keyspaces for which the cluster does not report it (`--rf`).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replications: Vec<Keyspace>,
    /// Keyspaces whose outage is accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accept_outage: Vec<String>,
    /// The maximum number of a data center's nodes out at a time, whatever the cause.
    pub max_out: MaxOut,
    /// Continue while a node joins, leaves or moves, even if its new ranges are unknown.
    pub allow_topology_change: bool,
    /// Refuse to start if a keyspace tolerates no outage in any order.
    pub strict: bool,
}

impl GuaranteeSettings {
    /// How keyspaces are replicated, by name.
    pub fn replications(&self) -> BTreeMap<KeyspaceName, Replication> {
        let given = self.replications.iter();
        given.map(|keyspace| (keyspace.name.clone(), keyspace.replication.clone())).collect()
    }
}

/// Time limits in milliseconds, and the limits of the command's component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct LimitSettings {
    /// A node's time from its start to its confirmation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// How long a node must be healthy before it counts as back.
    pub stable_ms: u64,
    /// Pause between two rounds of observation while a node is waited for.
    pub round_pause_ms: u64,
    /// The operator has given that pause, although it equals the default.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub fixed_round_pause: bool,
    /// Limits of the command's component, as `NAME=VALUE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub plugin: Vec<String>,
}

impl LimitSettings {
    /// Sets `--round-pause`, or with `None` its default.
    pub fn set_round_pause(&mut self, pause_ms: Option<u64>) {
        let default_ms = Self::default().round_pause_ms;
        self.round_pause_ms = pause_ms.unwrap_or(default_ms);
        self.fixed_round_pause = pause_ms == Some(default_ms);
    }

    /// Returns `--round-pause` if the operator has given it. Otherwise cheap polls may come sooner.
    pub fn given_round_pause_ms(&self) -> Option<u64> {
        let is_default = self.round_pause_ms == Self::default().round_pause_ms;
        (self.fixed_round_pause || !is_default).then_some(self.round_pause_ms)
    }
}

impl Default for LimitSettings {
    fn default() -> Self {
        Self {
            timeout_ms: None,
            stable_ms: 5_000,
            round_pause_ms: 2_000,
            fixed_round_pause: false,
            plugin: Vec::new(),
        }
    }
}
