//! A snapshot of the health of a cluster's nodes, as `quorate health` reports it.
use crate::{Gauge, MaintenanceMark, RingView, SchemaView};
use alloc::{collections::BTreeMap, string::String, vec::Vec};
use quorate_ring::{NodeId, NodeStatus};

/// The state of a node's CQL port, ordered from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CqlPortState {
    /// The port is closed.
    Down,
    /// The port gives no answer in time.
    Timeout,
    /// The port could not be queried, so its state is unknown.
    Error,
    /// The port answers, and accepts no login of ours.
    Unauthorised,
    /// The port answers later than is allowed.
    Slow,
    /// The port answers `OPTIONS` and a query.
    Up,
}

impl CqlPortState {
    /// Returns the state's name in text and JSON output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Down => "DOWN",
            Self::Timeout => "TIMEOUT",
            Self::Error => "ERROR",
            Self::Unauthorised => "UNAUTHORISED",
            Self::Slow => "SLOW",
            Self::Up => "UP",
        }
    }
}

/// The health data of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeHealth {
    /// `None` if CQL is not used.
    pub port: Option<CqlPortState>,
    /// The first query that failed, with its hint.
    pub problem: Option<String>,
    /// The gauges that could be read.
    pub gauges: BTreeMap<Gauge, u64>,
    /// When the node's process began, in seconds since 1970: its gossip generation.
    pub started_at_s: Option<u64>,
    /// Cassandra's own scheduler of repairs is on.
    pub has_auto_repair: bool,
    /// The messages that the process has dropped, if they were read.
    pub dropped_messages: Option<u64>,
    /// The reason why a read of that count failed. It does not make the node unhealthy.
    pub why_dropped_is_unknown: Option<String>,
}

/// The health data of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterHealth {
    /// The nodes that were queried.
    pub nodes: BTreeMap<NodeId, NodeHealth>,
    /// The views of the observers that answered.
    pub views: Vec<RingView>,
    /// The errors of the other observers.
    pub observer_errors: Vec<String>,
    /// The schema versions.
    pub schema: SchemaView,
    /// The nodes in maintenance.
    pub marks: BTreeMap<NodeId, MaintenanceMark>,
    /// See [`quorate_ring::Topology::awaits_metadata_service`].
    pub is_upgrade_unfinished: bool,
}

impl ClusterHealth {
    /// Returns the observers that do not show `node` as `UN`, with the status that each shows.
    pub fn observers_not_showing_up(
        &self,
        node: NodeId,
    ) -> impl Iterator<Item = (NodeId, Option<NodeStatus>)> {
        let statuses =
            self.views.iter().map(move |it| (it.observer, it.statuses.get(&node).copied()));
        statuses.filter(|(_, status)| !status.is_some_and(NodeStatus::is_up_normal))
    }

    /// Returns `true` if a node answered every query in time and is `UN` for every observer.
    pub fn is_node_healthy(&self, node: NodeId) -> bool {
        let answers = |health: &NodeHealth| {
            health.problem.is_none() && health.port != Some(CqlPortState::Slow)
        };
        let is_seen = self.views.len() > self.observer_errors.len()
            && self.observers_not_showing_up(node).next().is_none();
        is_seen && self.nodes.get(&node).is_some_and(answers)
    }

    /// Whether each release has one schema version.
    pub fn schema_is_agreed(&self) -> bool {
        !self.schema.versions.is_empty()
            && self.schema.versions_per_release().values().all(|count| *count <= 1)
    }

    /// Returns `true` if all nodes are healthy, agree on the schema, and can change it.
    pub fn is_healthy(&self) -> bool {
        !self.is_upgrade_unfinished
            && self.schema_is_agreed()
            && self.nodes.keys().all(|node| self.is_node_healthy(*node))
    }
}
