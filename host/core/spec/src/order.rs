//! In which order nodes are taken, what must go on working meanwhile, and how long things may take.
use quorate_ring::{Keyspace, KeyspaceName, Replication};
use quorate_schedule::{Consistency, FailureBudget, MaxOut, Windows};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// In which order, and how many at a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Order {
    /// Who may run together: a native strategy, or a component; absent: as the command says.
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
    /// Most nodes at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_concurrency: Option<u32>,
    /// No more than so many nodes are started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_after: Option<u32>,
    /// The job stops before no stage up to this one.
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

impl Default for Order {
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

/// A level for everything, or for one keyspace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Keep {
    /// The keyspace; absent: all that have no level of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspace: Option<String>,
    /// The level.
    pub level: Consistency,
}

/// What must go on working while nodes are out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Guarded {
    /// Consistency levels at which requests must go on succeeding.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<Keep>,
    /// Only these keyspaces are guarded, where any is named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keyspaces: Vec<String>,
    /// How keyspaces are replicated, where the cluster doesn't tell it (`--rf`).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replications: Vec<Keyspace>,
    /// Keyspaces whose outage is accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accept_outage: Vec<String>,
    /// Most nodes of a data center out at a time, whatever the cause.
    pub max_out: MaxOut,
    /// Goes on beside a node that joins, leaves or moves where it isn't known which ranges it
    /// takes.
    pub allow_topology_change: bool,
    /// Refuses to start where a keyspace bears no node out in any order.
    pub strict: bool,
}

impl Guarded {
    /// How keyspaces are replicated, by name.
    pub fn replications(&self) -> BTreeMap<KeyspaceName, Replication> {
        let given = self.replications.iter();
        given.map(|keyspace| (keyspace.name.clone(), keyspace.replication.clone())).collect()
    }
}

/// How long things may take, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Limits {
    /// A node's time from its start to its confirmation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// How long a node must be healthy before it counts as back.
    pub stable_ms: u64,
    /// Pause between two rounds of observation while a node is waited for.
    pub round_pause_ms: u64,
    /// Limits of the command's component, as `NAME=VALUE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub plugin: Vec<String>,
}

impl Default for Limits {
    fn default() -> Self {
        Self { timeout_ms: None, stable_ms: 5_000, round_pause_ms: 2_000, plugin: Vec::new() }
    }
}
