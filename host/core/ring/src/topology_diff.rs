//! Computes and applies differences between topologies.
use crate::{
    Address, ClusterName, InferredReplication, Keyspace, Node, NodeId, Partitioner,
    ReplicaMismatch, RingShape, TokenRing, Topology,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use serde::{Deserialize, Serialize};

/// The fields that differ in a later topology with the same node ids. The topology of a large
/// cluster is megabytes, nearly all of them tokens, and a schema change leaves the tokens
/// unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct TopologyDiff {
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<ClusterName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    partitioner: Option<Partitioner>,
    /// Nodes that are new or differ.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    nodes: BTreeMap<NodeId, Node>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gone: Option<BTreeSet<NodeId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_hosts: Option<BTreeSet<NodeId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    keyspaces: Option<Vec<Keyspace>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inferred: Option<Vec<InferredReplication>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_versions: Option<BTreeMap<String, Vec<Address>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ring: Option<TokenRing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    doubts: Option<Vec<ReplicaMismatch>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata_service: Option<Vec<NodeId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    strangers: Option<BTreeSet<Address>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shape: Option<RingShape>,
}

fn if_changed<T: Clone + PartialEq>(now: &T, earlier: &T) -> Option<T> {
    (now != earlier).then(|| now.clone())
}

fn set_if_some<T>(slot: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *slot = value;
    }
}

impl Topology {
    /// Returns the difference from `earlier`, whose node ids this topology keeps; see
    /// [`Topology::renumbered`].
    pub fn diff_from(&self, earlier: &Self) -> TopologyDiff {
        // Destructure, so that the compiler flags a new field that is missing here.
        let Self {
            cluster,
            partitioner,
            nodes,
            gone,
            new_hosts,
            keyspaces,
            inferred,
            schema_versions,
            ring,
            mismatches,
            metadata_service,
            gossip_only,
            shape,
        } = self;
        let numbered = (0..).map(NodeId).zip(nodes);
        let other = |(id, node): &(NodeId, &Node)| earlier.nodes.get(id.index()) != Some(*node);
        TopologyDiff {
            cluster: if_changed(cluster, &earlier.cluster),
            partitioner: if_changed(partitioner, &earlier.partitioner),
            nodes: numbered.filter(other).map(|(id, node)| (id, node.clone())).collect(),
            gone: if_changed(gone, &earlier.gone),
            new_hosts: if_changed(new_hosts, &earlier.new_hosts),
            keyspaces: if_changed(keyspaces, &earlier.keyspaces),
            inferred: if_changed(inferred, &earlier.inferred),
            schema_versions: if_changed(schema_versions, &earlier.schema_versions),
            ring: if_changed(ring, &earlier.ring),
            doubts: if_changed(mismatches, &earlier.mismatches),
            metadata_service: if_changed(metadata_service, &earlier.metadata_service),
            strangers: if_changed(gossip_only, &earlier.gossip_only),
            shape: if_changed(shape, &earlier.shape),
        }
    }

    /// Applies a diff that was computed against this topology.
    pub fn apply_diff(&mut self, diff: TopologyDiff) {
        // The numbers ascend, and new nodes come after all others.
        for (id, node) in diff.nodes {
            match self.nodes.get_mut(id.index()) {
                Some(slot) => *slot = node,
                None => self.nodes.push(node),
            }
        }
        set_if_some(&mut self.cluster, diff.cluster);
        set_if_some(&mut self.partitioner, diff.partitioner);
        set_if_some(&mut self.gone, diff.gone);
        set_if_some(&mut self.new_hosts, diff.new_hosts);
        set_if_some(&mut self.keyspaces, diff.keyspaces);
        set_if_some(&mut self.inferred, diff.inferred);
        set_if_some(&mut self.schema_versions, diff.schema_versions);
        set_if_some(&mut self.ring, diff.ring);
        set_if_some(&mut self.mismatches, diff.doubts);
        set_if_some(&mut self.metadata_service, diff.metadata_service);
        set_if_some(&mut self.gossip_only, diff.strangers);
        set_if_some(&mut self.shape, diff.shape);
    }
}
