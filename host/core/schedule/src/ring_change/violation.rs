//! The reasons why a change of the ring may not start.
use crate::OutCause;
use alloc::{format, string::String};
use quorate_ring::{DataCenter, KeyspaceName, NodeId, NodeMode, Topology};
use serde::{Deserialize, Serialize};

/// Returns `true` for the keyspaces that hold only traces and repair history. Their default factors
/// exceed the size of small clusters.
pub(super) fn is_expendable(keyspace: &KeyspaceName) -> bool {
    ["system_traces", "system_distributed"].contains(&keyspace.as_str())
}

/// A part of the rule for topology changes that does not hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", rename_all_fields = "kebab-case")]
pub enum ChangeViolation {
    /// The job's change on this node comes first, or is not finished.
    After(NodeId),
    /// This node joins, leaves or moves.
    OtherChange(NodeId, NodeMode),
    /// A node that is not named as dead is out.
    NodeOut {
        /// The node.
        node: NodeId,
        /// Why it is out.
        cause: OutCause,
        /// The operator could name it as dead too.
        can_be_named: bool,
    },
    /// Some observer does not show the dead node as down.
    NotDown(NodeId),
    /// The live nodes have this many schema versions.
    SchemaVersions(u32),
    /// The live nodes run at least these two releases.
    MixedReleases(String, String),
    /// A node runs this release, whose ring is managed by the cluster metadata service.
    UnsupportedRelease(String),
    /// Every observer shows the node that is named as dead as up.
    DeadIsUp(NodeId),
    /// The node that is to be replaced has left the ring.
    NothingToReplace(NodeId),
    /// The ring has a node at this node's address, and the job did not start it.
    AddressInUse(NodeId),
    /// The data center of this new host has no node.
    UnknownDataCenter(NodeId),
    /// The replacement is not in the rack of the dead node.
    WrongRack {
        /// The replacement.
        node: NodeId,
        /// The dead node.
        dead: NodeId,
    },
    /// Fewer nodes than a keyspace's replication factor would be left.
    BelowFactor {
        /// The keyspace.
        keyspace: KeyspaceName,
        /// The data center, or `None` for the whole cluster.
        data_center: Option<DataCenter>,
        /// The replication factor.
        factor: u32,
        /// The number of nodes that would be left.
        nodes_left: u32,
        /// The departing node is dead. If it was stopped cleanly, Cassandra alters no keyspace.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        is_dead: bool,
    },
    /// The keyspace has replicas in a data center that is being removed.
    StillReplicated(KeyspaceName, DataCenter),
    /// This new host would be the first node of its rack, and hold every range of the keyspace.
    NewRack(NodeId, KeyspaceName),
    /// This node is the last of its rack, and the keyspace would have more replicas than racks.
    LastOfRack(NodeId, KeyspaceName),
    /// Some range of the keyspace has no live replica besides this node.
    NoSource(NodeId, KeyspaceName),
    /// Like `NoSource`, in a keyspace with several replicas. A replacement would fail to start.
    CannotBootstrap(NodeId, KeyspaceName),
}

impl ChangeViolation {
    /// Returns `true` if waiting does not help, so that the job stops.
    pub fn is_permanent(&self) -> bool {
        !matches!(
            self,
            Self::After(_)
                | Self::OtherChange(..)
                | Self::NodeOut { .. }
                | Self::NotDown(_)
                | Self::SchemaVersions(_)
        )
    }

    /// Describes the violation for the operator, with what to do about it.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: &NodeId| topology.node(*id).address;
        let rack = |id: &NodeId| {
            let node = topology.node(*id);
            format!("rack {} of {}", node.rack, node.data_center)
        };
        match self {
            Self::After(node) => {
                format!("one topology change at a time: {} must finish first", name(node))
            }
            Self::OtherChange(node, mode) => {
                let verb = match mode {
                    NodeMode::Joining => "joining",
                    NodeMode::Leaving => "leaving",
                    NodeMode::Moving => "moving",
                    NodeMode::Normal | NodeMode::Stopped | NodeMode::Unknown => "changing",
                };
                format!("{} is {verb}: that topology change must finish first", name(node))
            }
            Self::NodeOut { node, cause, can_be_named } => {
                let (node, state) = (name(node), cause.text());
                let hint = can_be_named.then(|| format!(" (if it is dead: --also-dead {node})"));
                let hint = hint.unwrap_or_default();
                format!("{node} {state}, and a topology change needs it up{hint}")
            }
            Self::NotDown(node) => format!("not all polled nodes show {} as down", name(node)),
            Self::SchemaVersions(count) => {
                format!("the nodes have {count} schema versions, and a topology change needs one")
            }
            Self::MixedReleases(one, other) => {
                format!("the nodes run Cassandra {one} and {other}: finish the upgrade first")
            }
            Self::UnsupportedRelease(release) => format!(
                "Cassandra {release} changes its ring through the cluster metadata service; \
                 quorate supports topology changes up to Cassandra 5.0"
            ),
            Self::DeadIsUp(node) => format!(
                "{0} is up, and only a dead node can be replaced or removed; to take it out of \
                 the cluster, run `quorate shrink --node {0}`",
                name(node)
            ),
            Self::NothingToReplace(node) => format!(
                "{} has left the ring and cannot be replaced; add a node with `quorate grow`",
                name(node)
            ),
            Self::AddressInUse(node) => format!(
                "the ring has a node at {} that this job did not start: find out who started it",
                name(node)
            ),
            Self::UnknownDataCenter(node) => format!(
                "{} would join data center {}, which the cluster does not have: check its dc=",
                name(node),
                topology.node(*node).data_center
            ),
            Self::WrongRack { node, .. } | Self::NewRack(node, _)
                if !topology.gone.contains(node)
                    && topology.node(*node).status.mode == NodeMode::Joining =>
            {
                format!(
                    "{} is joining in the wrong rack, {}: stop its Cassandra now, or it will finish",
                    name(node),
                    rack(node)
                )
            }
            Self::WrongRack { node, dead } => format!(
                "{} is in {}, but a replacement of {} must be in {}",
                name(node),
                rack(node),
                name(dead),
                rack(dead)
            ),
            Self::BelowFactor { keyspace, data_center, factor, nodes_left, is_dead } => {
                let place = data_center.as_ref().map(|dc| format!(" in {dc}")).unwrap_or_default();
                let nodes = if *nodes_left == 1 { "node" } else { "nodes" };
                let fix = match is_dead {
                    true => format!("replace the node, or add --accept-fewer-replicas {keyspace}"),
                    false => format!(
                        "add a node, or lower the factor with `quorate replication set --factor \
                         {keyspace}={}{}`",
                        nodes_left.max(&1),
                        data_center.as_ref().map(|dc| format!(" --dc {dc}")).unwrap_or_default()
                    ),
                };
                format!(
                    "keyspace {keyspace} has replication factor {factor}{place}, but {nodes_left} \
                     {nodes} would be left: {fix}"
                )
            }
            Self::StillReplicated(keyspace, center) => format!(
                "keyspace {keyspace} still has replicas in {center}: make sure that another data \
                 center has its data, then remove {center} from its replication"
            ),
            Self::NewRack(node, keyspace) => format!(
                "{} would be the first node in {}, and would get all data of keyspace \
                 {keyspace}: check its rack=, or pass --allow-rack-change",
                name(node),
                rack(node)
            ),
            Self::LastOfRack(node, keyspace) => format!(
                "without {}, {} is empty, and keyspace {keyspace} has more replicas than racks: \
                 add a node there first, or pass --allow-rack-change",
                name(node),
                rack(node)
            ),
            Self::CannotBootstrap(node, keyspace) => format!(
                "Cassandra cannot replace {}, because a range of keyspace {keyspace} has no other \
                 live replica: {}",
                name(node),
                bootstrap_fix(topology, *node, keyspace)
            ),
            Self::NoSource(node, keyspace) => {
                // A change of the factor needs all nodes.
                let fix = match topology.node(*node).status.is_up_normal() {
                    true => format!(
                        "Raise its factor with `quorate replication set --factor {keyspace}=N`"
                    ),
                    false => "Start that node if you can".into(),
                };
                format!(
                    "some data of keyspace {keyspace} on {} has no other live replica, and would \
                     be lost. {fix} (to accept the loss: --accept-loss {keyspace})",
                    name(node)
                )
            }
        }
    }
}

/// Describes the ways out of [`ChangeViolation::CannotBootstrap`]. A higher factor makes an empty
/// replica the source, which suits only data that may be lost.
fn bootstrap_fix(topology: &Topology, node: NodeId, keyspace: &KeyspaceName) -> String {
    let removal = "remove the dead nodes with `quorate remove-node`, and then use `quorate grow`";
    let is_out = |id: &NodeId| *id == node || !topology.node(*id).status.is_up_normal();
    match is_expendable(keyspace) {
        true => format!(
            "run `ALTER KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', \
             'replication_factor': {}}}`. If Cassandra refuses that, {removal}",
            topology.ids().filter(is_out).count() + 1
        ),
        false => format!("start one of its replicas, or {removal}"),
    }
}
