//! How well the nodes of a cluster are at one moment: what `quorate health` finds.
use crate::{Gauge, RingView, SchemaView};
use alloc::{collections::BTreeMap, string::String, vec::Vec};
use quorate_ring::{NodeId, NodeStatus};

/// How a node's CQL port answers; the worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PortState {
    /// The port is closed.
    Down,
    /// The port gives no answer in time.
    Timeout,
    /// The question couldn't be asked: nothing is known of the port.
    Error,
    /// The port answers, and accepts no login of ours.
    Unauthorised,
    /// The port answers later than is allowed.
    Slow,
    /// The port answers `OPTIONS` and a query.
    Up,
}

impl PortState {
    /// The word for people and programs.
    pub fn word(self) -> &'static str {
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

/// What one node told.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeHealth {
    /// Absent where CQL isn't asked.
    pub port: Option<PortState>,
    /// The first question that failed, and its cure.
    pub problem: Option<String>,
    /// The gauges that could be read.
    pub gauges: BTreeMap<Gauge, u64>,
    /// When the node's process began, in seconds since 1970: its gossip generation.
    pub started: Option<u64>,
    /// Cassandra's own scheduler of repairs is on.
    pub repairs_by_itself: bool,
}

/// What the nodes of a cluster told.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// The nodes that were asked.
    pub nodes: BTreeMap<NodeId, NodeHealth>,
    /// The views of the observers that answered.
    pub views: Vec<RingView>,
    /// Why the other observers didn't.
    pub silent: Vec<String>,
    /// The schema versions.
    pub schema: SchemaView,
}

impl Health {
    /// The observers that don't show a node as `UN`, with what they show.
    pub fn dissent(&self, node: NodeId) -> impl Iterator<Item = (NodeId, Option<NodeStatus>)> {
        let shown = self.views.iter().map(move |it| (it.observer, it.statuses.get(&node).copied()));
        shown.filter(|(_, status)| !status.is_some_and(NodeStatus::is_up_normal))
    }

    /// Whether a node answered all that it was asked, in time, and is `UN` for every observer.
    pub fn is_well(&self, node: NodeId) -> bool {
        let answers =
            |told: &NodeHealth| told.problem.is_none() && told.port != Some(PortState::Slow);
        let is_seen = self.views.len() > self.silent.len() && self.dissent(node).next().is_none();
        is_seen && self.nodes.get(&node).is_some_and(answers)
    }

    /// Whether each release has one schema version.
    pub fn schema_is_agreed(&self) -> bool {
        self.schema.counts().values().all(|count| *count <= 1)
    }

    /// Whether all nodes are well and agree on the schema.
    pub fn is_fine(&self) -> bool {
        self.schema_is_agreed() && self.nodes.keys().all(|node| self.is_well(*node))
    }
}
