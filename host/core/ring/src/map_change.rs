//! A later map of a cluster, as what differs from the one before it.
use crate::{
    Address, ClusterName, Doubt, Inferred, Keyspace, Node, NodeId, Partitioner, RingShape,
    TokenRing, Topology,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use serde::{Deserialize, Serialize};

/// What differs in a later map with the same numbers of nodes, part by part. A map of a large
/// cluster is megabytes, nearly all of them tokens, and a change of the schema leaves the tokens as
/// they are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct MapChange {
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
    keyspaces: Option<Vec<Keyspace>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inferred: Option<Vec<Inferred>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_versions: Option<BTreeMap<String, Vec<Address>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ring: Option<TokenRing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    doubts: Option<Vec<Doubt>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata_service: Option<Vec<NodeId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    strangers: Option<BTreeSet<Address>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shape: Option<RingShape>,
}

fn differing<T: Clone + PartialEq>(now: &T, earlier: &T) -> Option<T> {
    (now != earlier).then(|| now.clone())
}

fn put<T>(place: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *place = value;
    }
}

impl Topology {
    /// What differs since an earlier map whose numbers this one keeps, see
    /// [`Topology::renumbered`].
    pub fn since(&self, earlier: &Self) -> MapChange {
        // Whoever adds a part to a map is told by the compiler to add it here.
        let Self {
            cluster,
            partitioner,
            nodes,
            gone,
            keyspaces,
            inferred,
            schema_versions,
            ring,
            doubts,
            metadata_service,
            strangers,
            shape,
        } = self;
        let numbered = (0..).map(NodeId).zip(nodes);
        let other = |(id, node): &(NodeId, &Node)| earlier.nodes.get(id.index()) != Some(*node);
        MapChange {
            cluster: differing(cluster, &earlier.cluster),
            partitioner: differing(partitioner, &earlier.partitioner),
            nodes: numbered.filter(other).map(|(id, node)| (id, node.clone())).collect(),
            gone: differing(gone, &earlier.gone),
            keyspaces: differing(keyspaces, &earlier.keyspaces),
            inferred: differing(inferred, &earlier.inferred),
            schema_versions: differing(schema_versions, &earlier.schema_versions),
            ring: differing(ring, &earlier.ring),
            doubts: differing(doubts, &earlier.doubts),
            metadata_service: differing(metadata_service, &earlier.metadata_service),
            strangers: differing(strangers, &earlier.strangers),
            shape: differing(shape, &earlier.shape),
        }
    }

    /// Turns this map, which the change was made from, into the later one.
    pub fn follow(&mut self, change: MapChange) {
        // The numbers ascend, and new nodes come after all others.
        for (id, node) in change.nodes {
            match self.nodes.get_mut(id.index()) {
                Some(place) => *place = node,
                None => self.nodes.push(node),
            }
        }
        put(&mut self.cluster, change.cluster);
        put(&mut self.partitioner, change.partitioner);
        put(&mut self.gone, change.gone);
        put(&mut self.keyspaces, change.keyspaces);
        put(&mut self.inferred, change.inferred);
        put(&mut self.schema_versions, change.schema_versions);
        put(&mut self.ring, change.ring);
        put(&mut self.doubts, change.doubts);
        put(&mut self.metadata_service, change.metadata_service);
        put(&mut self.strangers, change.strangers);
        put(&mut self.shape, change.shape);
    }
}
