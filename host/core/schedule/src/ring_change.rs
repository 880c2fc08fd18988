//! Changes of the ring that a job makes: a node joins, leaves, is replaced or is removed.
//!
//! The guard decides whether a change may start. `replication` checks the ring that it leaves
//! behind, and `completion` decides whether it is done.
mod completion;
mod receivers;
mod replication;
mod violation;

pub(crate) use completion::check_stop;
pub use violation::ChangeViolation;

use alloc::{collections::BTreeSet, vec::Vec};
use quorate_contract::{ChangeKind, Stage};
use quorate_ring::{KeyspaceName, NodeId, NodeMode, NodeStatus, Topology};
use serde::{Deserialize, Serialize};

/// A stage's [`quorate_contract::RingChange`], with its keys resolved to nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct StageChange {
    /// The kind of change.
    pub kind: ChangeKind,
    /// The nodes that the stage names, in the order in which they run. Empty if it names none.
    pub order: Vec<NodeId>,
    /// The dead node that is replaced or removed.
    pub dead: Option<NodeId>,
    /// Other dead nodes, which do not hold the change.
    pub also_dead: BTreeSet<NodeId>,
    /// Keyspaces whose ranges need no live replica.
    pub accept_loss: BTreeSet<KeyspaceName>,
    /// Keyspaces that the removal of a dead node may leave with fewer nodes than replicas.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub accept_fewer_replicas: BTreeSet<KeyspaceName>,
    /// The change may add or remove a rack.
    pub allow_rack_change: bool,
    /// The change adds or removes whole data centers.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub whole_data_center: bool,
}

impl StageChange {
    /// Resolves the change of a stage. Returns `None` if the stage makes none.
    ///
    /// # Errors
    /// The first error of `find_node`, which is called with each key.
    pub fn resolve<E>(
        stage: &Stage,
        find_node: impl Fn(&str) -> Result<NodeId, E>,
    ) -> Result<Option<Self>, E> {
        let Some(change) = &stage.change else { return Ok(None) };
        let keys = stage.select.keys.iter().flatten();
        Ok(Some(Self {
            kind: change.kind,
            order: keys.map(|key| find_node(key)).collect::<Result<_, _>>()?,
            dead: change.dead.as_deref().map(&find_node).transpose()?,
            also_dead: change
                .also_dead
                .iter()
                .map(|key| find_node(key))
                .collect::<Result<_, _>>()?,
            accept_loss: change.accept_loss.iter().map(KeyspaceName::new).collect(),
            accept_fewer_replicas: stage
                .accept_fewer_replicas
                .iter()
                .map(KeyspaceName::new)
                .collect(),
            allow_rack_change: change.allow_rack_change,
            whole_data_center: change.whole_data_center,
        }))
    }

    /// Returns `true` if a run may stop a node that serves, so that the quorum check applies too.
    pub fn stops_live_node(&self) -> bool {
        self.kind == ChangeKind::Stop || self.kind == ChangeKind::Replace && self.dead.is_none()
    }

    /// Returns `true` if the change takes a node out of service for good, and puts none in.
    pub fn is_departure(&self) -> bool {
        matches!(self.kind, ChangeKind::Leave | ChangeKind::Stop) || self.has_coordinator()
    }

    /// Returns `true` if the run's node only directs the change, and stays as it is.
    pub fn has_coordinator(&self) -> bool {
        matches!(self.kind, ChangeKind::Remove | ChangeKind::Assassinate)
    }

    /// Returns `true` if the run on `node` brings a new host into the ring.
    pub fn adds(&self, node: NodeId) -> bool {
        self.kind == ChangeKind::Join
            || self.kind == ChangeKind::Replace && self.dead.is_some_and(|dead| dead != node)
    }

    /// Returns `true` if the change expects the node to be dead.
    pub fn is_named_dead(&self, node: NodeId) -> bool {
        self.dead == Some(node) || self.also_dead.contains(&node)
    }

    /// Returns the node that the run on `node` takes out of the ring without a successor.
    pub fn departing_node(&self, node: NodeId) -> Option<NodeId> {
        match self.kind {
            ChangeKind::Leave => Some(node),
            ChangeKind::Remove | ChangeKind::Assassinate => self.dead,
            ChangeKind::Join | ChangeKind::Replace | ChangeKind::Stop => None,
        }
    }

    /// Makes the new hosts of this change members without tokens, to predict later stages.
    pub(crate) fn assume_joined(&self, topology: &mut Topology) {
        for id in self.order.iter().filter(|id| self.adds(**id)) {
            topology.gone.remove(id);
            topology.nodes[id.index()].status = NodeStatus::UP_NORMAL;
        }
    }

    /// Returns those of `nodes` that run, in their order. A node that is leaving already goes
    /// first, because it holds all others.
    pub(crate) fn ordered(&self, topology: &Topology, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let mut left = nodes.clone();
        let mut order: Vec<NodeId> = match self.order.is_empty() {
            true => left.into_iter().collect(),
            false => self.order.iter().copied().filter(|id| left.remove(id)).collect(),
        };
        order.sort_by_key(|id| topology.node(*id).status.mode != NodeMode::Leaving);
        order
    }
}
