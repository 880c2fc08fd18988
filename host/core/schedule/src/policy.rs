//! [`Policy`]: the guarantee, strategy, gates and limits that the operator and the command set for
//! a job.
use crate::{Consistency, Gate, Gauge, StageChange, Windows, gates};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_contract::{AfterFailure, ChangeKind, ClusterChange, Stage};
use quorate_ring::{KeyspaceName, NodeId, Replication};
use serde::{Deserialize, Serialize};

/// What a command does to its node, ordered from least to most disruptive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Impact {
    /// The node serves as before: the strategy alone decides, nothing is observed.
    None,
    /// The node serves, slower: guarded as `Down`.
    Load,
    /// The node stops serving for a while.
    Down,
}

/// The rule that proposes which nodes run together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// One node of a data center at a time.
    One,
    /// As many as share no range within a data center.
    Topology,
    /// As many as the guarantee allows.
    Quorum,
    /// No limit of its own.
    All,
    /// A component: groups of nodes, one after the other.
    Component,
}

/// What must go on working while nodes are out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Guarantee {
    /// Kept for every guarded keyspace that has no level of its own.
    pub level: Consistency,
    /// Keyspaces with a level of their own; naming one puts it under guard.
    pub keyspaces: BTreeMap<KeyspaceName, Consistency>,
    /// The replication of keyspaces for which the cluster does not report it (`--rf`).
    pub replications: BTreeMap<KeyspaceName, Replication>,
    /// If not empty, only these keyspaces are guarded (`--quorum-keyspace`).
    #[serde(rename = "only")]
    pub only_keyspaces: BTreeSet<KeyspaceName>,
    /// Keyspaces whose outage is accepted: it is neither named nor refused (`--accept-outage`).
    #[serde(rename = "accepted")]
    pub accepted_outages: BTreeSet<KeyspaceName>,
    /// The maximum number of a data center's nodes out at a time, whatever the cause.
    pub max_out: MaxOut,
    /// Continue even if pending replicas are unknown.
    pub allow_topology_change: bool,
}

/// How much of a data center may be out at a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MaxOut {
    /// Its largest rack or 40 % of it, rounded up, whichever is more.
    #[default]
    #[serde(rename = "usual")]
    Default,
    /// A number of nodes.
    Nodes(u32),
    /// A percentage, rounded down, but at least one node.
    Percent(u8),
}

impl MaxOut {
    /// Returns the maximum number of nodes out for a data center of this size and largest rack.
    pub fn cap(self, nodes: usize, largest_rack: usize) -> usize {
        match self {
            Self::Default => largest_rack.max((nodes * 2).div_ceil(5)).max(1),
            Self::Nodes(n) => n as usize,
            Self::Percent(percent) => (nodes * usize::from(percent) / 100).max(1),
        }
    }
}

/// How many nodes may fail before no further node starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureBudget {
    /// A number of nodes.
    Nodes(u32),
    /// A percentage of the targets, rounded down.
    Percent(u8),
}

impl FailureBudget {
    /// The number of failures that are still within the budget.
    pub fn allowed(self, targets: usize) -> usize {
        match self {
            Self::Nodes(n) => n as usize,
            Self::Percent(p) => targets * usize::from(p) / 100,
        }
    }
}

/// Everything that bounds a job. Durations are milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Policy {
    /// The strategy that proposes the order.
    pub strategy: Strategy,
    /// The strategy's component is asked again whenever a node has ended.
    pub strategy_is_dynamic: bool,
    /// The guard is off, because the operator gave `--strategy all` explicitly.
    pub unguarded: bool,
    /// The present stage's nodes serve throughout, so the guard does not count them as out.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub keeps_serving: bool,
    /// What the guard keeps.
    pub guarantee: Guarantee,
    /// What the command does to its node.
    pub impact: Impact,
    /// Gates beyond those that hold for every node ([`Gate::ALWAYS`]).
    #[serde(deserialize_with = "gates::deserialize_gates")]
    pub gates: BTreeSet<Gate>,
    /// The gates of [`Gate::ALWAYS`] that the operator switched off.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    #[serde(rename = "no-gates")]
    pub disabled_gates: BTreeSet<Gate>,
    /// The names of the operator's own health checks, which must pass before each start.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub checks: BTreeSet<String>,
    /// Data centers at the same time; otherwise one after the other.
    pub dc_parallel: bool,
    /// The maximum number of nodes running or unconfirmed at a time.
    pub max_concurrency: Option<u32>,
    /// Failures that don't stop the job.
    pub max_failures: FailureBudget,
    /// Pause between a node's confirmation and the start of its successor.
    pub node_done_pause_ms: u64,
    /// When nodes may start.
    #[serde(skip_serializing_if = "Windows::is_empty")]
    pub windows: Windows,
    /// Down targets are skipped.
    pub ignore_down_nodes: bool,
    /// The time limit from a node's start to its confirmation. After it, the node has failed and
    /// stays out.
    pub timeout_ms: Option<u64>,
    /// How long the gates must hold.
    pub stable_ms: u64,
    /// Pause between two rounds while something waits.
    pub round_pause_ms: u64,
    /// Age at which a round is too old for a start.
    #[serde(rename = "round-max-age-ms")]
    pub max_round_age_ms: u64,
    /// The time limit of a read-only nodetool call.
    pub nodetool_timeout_ms: u64,
    /// Empty if the job is one pass over all targets. A new job's policy is that of its heaviest
    /// stage; a running job's is that of its present stage.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stages: Vec<StagePolicy>,
    /// The stage's own limit beside [`Self::max_concurrency`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stage_concurrency: Option<u32>,
    /// The job does not stop before any stage up to and including this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub yes_through: Option<String>,
    /// The change of the ring that the present stage makes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<StageChange>,
    /// The present stage starts no node while the ring changes.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub needs_stable_ring: bool,
    /// The job has no stages, and its command declares a stable ring and the impact `load`.
    /// `--impact` does not change this.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub needs_checked_joins: bool,
    /// Nodes may have closed CQL ports in the present stage.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub without_clients: bool,
    /// A stage with the impact `down` leaves its nodes down, and confirms them as that.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub leaves_down: bool,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            strategy: Strategy::Topology,
            strategy_is_dynamic: false,
            unguarded: false,
            keeps_serving: false,
            guarantee: Guarantee::default(),
            impact: Impact::Down,
            gates: BTreeSet::new(),
            disabled_gates: BTreeSet::new(),
            checks: BTreeSet::new(),
            dc_parallel: false,
            max_concurrency: None,
            max_failures: FailureBudget::Nodes(0),
            node_done_pause_ms: 0,
            windows: Windows::default(),
            ignore_down_nodes: false,
            timeout_ms: None,
            stable_ms: 5_000,
            round_pause_ms: 2_000,
            max_round_age_ms: 5_000,
            nodetool_timeout_ms: 60_000,
            stages: Vec::new(),
            stage_concurrency: None,
            yes_through: None,
            change: None,
            needs_stable_ring: false,
            needs_checked_joins: false,
            without_clients: false,
            leaves_down: false,
        }
    }
}

impl Policy {
    /// Whether rounds are made and nodes confirmed at all.
    pub fn observes(&self) -> bool {
        self.impact != Impact::None
    }

    /// Returns `true` if any stage of the job may affect clients.
    pub fn affects_clients(&self) -> bool {
        self.observes() || self.stages.iter().any(StagePolicy::affects_clients)
    }

    /// Whether the job goes on without a node that has failed in one of its stages.
    pub fn continues_after_failures(&self) -> bool {
        self.stages.iter().any(|stage| stage.planned.after_failure == AfterFailure::GoOn)
    }

    /// Whether the job needs the cluster's lease: a stage has claims, deletes the cluster, or has
    /// an impact and writes.
    pub fn needs_lease(&self) -> bool {
        let needs = |stage: &StagePolicy| {
            stage.planned.claims
                || stage.deletes_cluster()
                || stage.impact != Impact::None && !stage.planned.read_only
        };
        if self.stages.is_empty() { self.observes() } else { self.stages.iter().any(needs) }
    }

    /// Returns the lower of the operator's and the stage's concurrency limits.
    pub(crate) fn concurrency_limit(&self) -> Option<u32> {
        self.max_concurrency.into_iter().chain(self.stage_concurrency).min()
    }

    /// All gates that confirm a node.
    pub fn all_gates(&self) -> impl Iterator<Item = Gate> {
        let always = Gate::ALWAYS.into_iter().filter(|gate| !self.disabled_gates.contains(gate));
        let always = always.filter(|gate| *gate != Gate::Serving || !self.without_clients);
        always.chain(self.gates.iter().copied())
    }

    /// The gauges that gates limit, with their limits.
    pub fn gauge_limits(&self) -> impl Iterator<Item = (Gauge, u64)> {
        self.gates.iter().filter_map(|gate| gate.limit()).filter(|_| self.observes())
    }

    /// Whether a node's gossip generation must be known before the node starts.
    pub(crate) fn needs_generation(&self) -> bool {
        self.observes() && self.all_gates().any(Gate::needs_generation)
    }

    /// Returns `true` if the present stage stops its nodes for a maintenance.
    pub fn stops_for_maintenance(&self) -> bool {
        self.leaves_down && self.impact == Impact::Down && self.change.is_none()
    }

    /// Whether the guard decides about starts.
    pub fn is_guarded(&self) -> bool {
        self.observes() && !self.unguarded && !self.keeps_serving
    }

    /// Returns `true` if the guard counts a started node as a missing replica. Most changes of the
    /// ring take no replica away.
    pub fn checks_quorum(&self) -> bool {
        self.is_guarded() && self.change.as_ref().is_none_or(StageChange::stops_live_node)
    }

    /// Returns `true` if the present stage waits while somebody else changes the ring.
    pub fn excludes_other_changes(&self) -> bool {
        self.change.is_some() || self.needs_stable_ring
    }

    /// Returns `true` if a run whose Cassandra is down continues without the guard, so that it can
    /// bring the node back. It does not if that start changes the ring. Nor does a run that needs a
    /// stable ring and takes no node down: its node may be back in time for the next action.
    pub fn exempts_down_nodes(&self) -> bool {
        self.change.is_none() && !self.serves_on_stable_ring()
    }

    /// Returns `true` for a stage such as a cleanup: it needs a stable ring, and its nodes stay up.
    pub(crate) fn serves_on_stable_ring(&self) -> bool {
        self.needs_stable_ring && self.change.is_none() && self.impact == Impact::Load
    }

    /// Returns the changes of the ring that the job's stages make.
    pub fn changes(&self) -> impl Iterator<Item = &StageChange> {
        self.stages.iter().filter_map(|stage| stage.change.as_ref())
    }

    /// Returns `true` if the node joins, leaves or is replaced by a run of its own. The job then
    /// works on it also while the ring does not list it.
    pub fn changes_membership_of(&self, node: NodeId) -> bool {
        self.changes().any(|change| !change.has_coordinator() && change.order.contains(&node))
            || self.first_node() == Some(node)
    }

    /// Returns whether the job creates or deletes its cluster.
    pub fn cluster_change(&self) -> Option<ClusterChange> {
        self.stages.iter().find_map(|stage| stage.planned.cluster_change)
    }

    pub(crate) fn cluster_stage_index(&self, change: ClusterChange) -> Option<usize> {
        self.stages.iter().position(|stage| stage.planned.cluster_change == Some(change))
    }

    /// Returns the node with which the job creates a cluster.
    pub fn first_node(&self) -> Option<NodeId> {
        let stage = &self.stages[self.cluster_stage_index(ClusterChange::Create)?];
        stage.named_nodes.as_ref()?.first().copied()
    }

    /// Returns `true` if the stage at `index`, or a later one, may select the node.
    pub fn may_select_from(&self, index: usize, node: NodeId) -> bool {
        let mut stages = self.stages.iter().skip(index);
        stages.any(|stage| stage.named_nodes.as_ref().is_none_or(|named| named.contains(&node)))
    }
}

/// A stage, with what it replaces of the job's [`Policy`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct StagePolicy {
    /// What the command's plan says.
    pub planned: Stage,
    /// The nodes that the selector's keys name.
    #[serde(rename = "named")]
    pub named_nodes: Option<BTreeSet<NodeId>>,
    /// See [`Policy::change`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<StageChange>,
    /// See [`Policy::impact`].
    pub impact: Impact,
    /// See [`Policy::strategy`].
    pub strategy: Strategy,
    /// See [`Policy::unguarded`].
    pub unguarded: bool,
    /// See [`Policy::gates`].
    pub gates: BTreeSet<Gate>,
    /// See [`Policy::dc_parallel`].
    pub dc_parallel: bool,
    /// See [`Policy::stable_ms`].
    pub stable_ms: u64,
}

impl StagePolicy {
    /// Returns `true` if the stage may affect clients.
    pub fn affects_clients(&self) -> bool {
        self.impact != Impact::None
            || self.planned.claims
            || self.planned.keeps_serving
            || self.deletes_cluster()
    }

    fn deletes_cluster(&self) -> bool {
        self.planned.cluster_change == Some(ClusterChange::Delete)
    }

    /// Returns `true` if the stage stops a node that the next stage replaces.
    pub fn stops_for_replacement(&self) -> bool {
        self.change.as_ref().is_some_and(|change| change.kind == ChangeKind::Stop)
    }
}
