//! The cluster as one observer shows it.
use crate::{
    Address, ClusterName, DataCenter, HostId, InferredReplication, Keyspace, KeyspaceName,
    Liveness, Node, NodeId, NodeMode, NodeStatus, Partitioner, Rack, ReplicaMismatch, Replication,
    RingShape, Token, TokenRing,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use serde::{Deserialize, Serialize};

/// Nodes, keyspaces, and the tokens from which follows who replicates with whom.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    /// The cluster's name.
    pub cluster: ClusterName,
    /// How keys become tokens.
    pub partitioner: Partitioner,
    /// The nodes, indexed by [`NodeId`]. In the first topology they are sorted by data center, rack
    /// and address. A later one keeps the indexes and appends; see [`Topology::renumbered`].
    pub nodes: Vec<Node>,
    /// Nodes that the ring does not list: an earlier topology had them, or they are new hosts.
    pub gone: BTreeSet<NodeId>,
    /// Hosts that a job adds to the ring, until they have joined. They are recognised by their
    /// address, since a host that starts its join again gets another host id.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub new_hosts: BTreeSet<NodeId>,
    /// Every keyspace that the observer lists, guarded or not.
    pub keyspaces: Vec<Keyspace>,
    /// Keyspaces whose replication was inferred from their ranges, because no node reported it.
    #[serde(default)]
    pub inferred: Vec<InferredReplication>,
    /// Schema versions and who has them; unreachable nodes are not listed.
    pub schema_versions: BTreeMap<String, Vec<Address>>,
    /// Who owns which token.
    pub ring: TokenRing,
    /// Ranges for which `describering` disagrees with the tokens.
    #[serde(rename = "doubts")]
    pub mismatches: Vec<ReplicaMismatch>,
    /// The members of the cluster metadata service; none before Cassandra 6.
    pub metadata_service: Vec<NodeId>,
    /// Nodes that `describecluster` names and `status` doesn't list: about to join, or left and
    /// lingering in gossip for a few days. They hold no range.
    #[serde(rename = "strangers")]
    pub gossip_only: BTreeSet<Address>,
    /// The rows of `status` that this was made from.
    pub shape: RingShape,
}

/// The reason why the pending replicas of a data center cannot be computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnknownPendingCause {
    /// The node moves; its new token isn't shown.
    Moving(NodeId),
    /// The node has no token, or none that is shown.
    Tokenless(NodeId),
}

/// A contradiction between a cluster's answers. They are read one after the other, so if the
/// cluster changed in between, reading them again helps.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopologyError {
    /// Two rows have one address.
    #[error("nodetool status lists the address {0} twice")]
    DuplicateAddress(Address),
    /// Two rows have one host id.
    #[error("nodetool status lists the host id {0} twice")]
    DuplicateHostId(HostId),
    /// Dead nodes are being replaced, and which node replaces which can't be told.
    #[error(
        "{0} is being replaced, and it is not known by which joining node: wait until the \
         replacement has finished"
    )]
    AmbiguousReplacement(Address),
    /// `describecluster` names a node twice in one section.
    #[error("nodetool describecluster lists {address} twice in its {section}")]
    ListedTwice {
        /// `schema versions`, `unreachable nodes` or `database versions`.
        section: &'static str,
        /// The address.
        address: Address,
    },
    /// `status` and `describecluster` count different numbers of nodes.
    #[error(
        "nodetool status lists {rows} nodes in data center {data_center}, but describecluster \
         counts {counted}: nodes are joining or leaving, or the output was truncated"
    )]
    NodeCount {
        /// The data center.
        data_center: DataCenter,
        /// Rows of `status`.
        rows: u32,
        /// What `describecluster` counts.
        counted: u32,
    },
    /// Ranges were given for a keyspace that `describecluster` shows otherwise, or not at all.
    #[error(
        "the ranges of keyspace {0} do not match nodetool describecluster: the schema is changing"
    )]
    KeyspaceMismatch(KeyspaceName),
    /// The ranges of a keyspace aren't placed as a strategy whose placement is known would place
    /// them.
    #[error(
        "cannot infer the replication of keyspace {0}: its ranges fit neither \
         NetworkTopologyStrategy nor SimpleStrategy, or the ring is changing"
    )]
    UnknownReplication(KeyspaceName),
    /// The operator gave a replication factor that does not match the keyspace's ranges.
    #[error(
        "--rf {keyspace}: nodetool describering shows {shown} replica{} of a range{}",
        if *.shown == 1 { "" } else { "s" },
        .data_center.as_ref().map(|dc| alloc::format!(" in {dc}")).unwrap_or_default()
    )]
    GivenFactorMismatch {
        /// The keyspace.
        keyspace: KeyspaceName,
        /// Where it differs; none: over all data centers.
        data_center: Option<DataCenter>,
        /// How many replicas there are.
        shown: u32,
    },
    /// The operator gave a replication that differs from the one that the cluster reports.
    #[error("--rf {keyspace}: the cluster reports a different replication ({reported})")]
    GivenReplicationMismatch {
        /// The keyspace.
        keyspace: KeyspaceName,
        /// As the cluster says it.
        reported: Replication,
    },
    /// The partitioner isn't one of those whose tokens are understood.
    #[error(
        "unsupported partitioner {0}: quorate supports Murmur3Partitioner, RandomPartitioner and \
         ByteOrderedPartitioner"
    )]
    UnknownPartitioner(String),
    /// `ring` names a node that `status` doesn't list.
    #[error("nodetool ring lists {0}, but nodetool status does not: the ring is changing")]
    UnknownOwner(Address),
    /// `cms describe` names a node that `status` doesn't list.
    #[error("nodetool cms describe lists {0}, but nodetool status does not: the ring is changing")]
    UnknownMetadataMember(Address),
    /// `ring` and `status` count different numbers of tokens of a node.
    #[error(
        "nodetool status counts {counted} token{} of {address}, but nodetool ring lists {listed}: \
         the ring is changing, or the output was truncated",
        if *.counted == 1 { "" } else { "s" }
    )]
    TokenCount {
        /// The node.
        address: Address,
        /// What `status` says.
        counted: u32,
        /// What `ring` lists.
        listed: u32,
    },
    /// A token has two owners.
    #[error("nodetool ring lists the token {0} twice")]
    DuplicateToken(Token),
    /// `describering` names a node that `status` doesn't list.
    #[error("nodetool describering {keyspace} lists {endpoint}, but nodetool status does not")]
    UnknownEndpoint {
        /// The keyspace asked for.
        keyspace: KeyspaceName,
        /// The address that no row of `status` has.
        endpoint: Address,
    },
    /// `describering` shows a range whose end is no node's token.
    #[error(
        "nodetool describering {keyspace} shows a range that ends at {end}, which is not a token \
         of the ring: the ring is changing"
    )]
    UnknownRange {
        /// The keyspace asked for.
        keyspace: KeyspaceName,
        /// The range's end, as printed.
        end: String,
    },
}

impl Topology {
    /// Returns the topology of a cluster that has no node yet.
    pub fn empty(cluster: ClusterName) -> Self {
        Self {
            cluster,
            partitioner: Partitioner::Murmur3,
            nodes: Vec::new(),
            gone: BTreeSet::new(),
            new_hosts: BTreeSet::new(),
            keyspaces: Vec::new(),
            inferred: Vec::new(),
            schema_versions: BTreeMap::new(),
            ring: TokenRing::default(),
            mismatches: Vec::new(),
            metadata_service: Vec::new(),
            gossip_only: BTreeSet::new(),
            shape: RingShape::default(),
        }
    }

    /// Sorts rows into the order of [`Topology::nodes`] and checks that they are distinct.
    pub fn order_nodes(mut nodes: Vec<Node>) -> Result<Vec<Node>, TopologyError> {
        nodes.sort_by(|a, b| {
            (&a.data_center, &a.rack, a.address).cmp(&(&b.data_center, &b.rack, b.address))
        });
        let mut addresses = BTreeMap::new();
        let mut hosts = BTreeMap::new();
        for node in &nodes {
            if addresses.insert(node.address, ()).is_some() {
                return Err(TopologyError::DuplicateAddress(node.address));
            }
            if let Some(host) = &node.host_id
                && hosts.insert(host.clone(), ()).is_some()
            {
                return Err(TopologyError::DuplicateHostId(host.clone()));
            }
        }
        Ok(nodes)
    }

    /// The node with this number.
    ///
    /// # Panics
    /// If the number belongs to another topology.
    pub fn node(&self, id: NodeId) -> &Node {
        &self.nodes[id.index()]
    }

    /// Every member's number, ascending. Nodes that are gone are left out.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + Clone {
        (0..self.nodes.len() as u32).map(NodeId).filter(|id| !self.gone.contains(id))
    }

    /// Returns the member that now has the address of a gone node, under another host id.
    pub fn successor_of(&self, gone: NodeId) -> Option<NodeId> {
        let address = self.gone.contains(&gone).then(|| self.node(gone).address)?;
        self.ids().find(|id| self.node(*id).address == address)
    }

    /// Returns all members' ids, sorted by data center, rack and address.
    pub fn sorted_ids(&self) -> Vec<NodeId> {
        self.sorted(self.ids())
    }

    /// Sorts nodes, which need not be members, by data center, rack and address.
    pub fn sorted(&self, ids: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
        let mut ids = Vec::from_iter(ids);
        ids.sort_by_key(|id| {
            let node = self.node(*id);
            (&node.data_center, &node.rack, node.address)
        });
        ids
    }

    /// Adds a host that is to join the ring. It is no member until a later topology lists it.
    pub fn add_new_host(
        &mut self,
        address: Address,
        data_center: DataCenter,
        rack: Rack,
    ) -> NodeId {
        let id = NodeId(self.nodes.len() as u32);
        let status = NodeStatus { liveness: Liveness::Unknown, mode: NodeMode::Unknown };
        self.nodes.push(Node { host_id: None, address, data_center, rack, status, version: None });
        self.gone.insert(id);
        self.new_hosts.insert(id);
        id
    }

    /// Returns the member or the new host at an address.
    pub fn member_or_new_host(&self, address: Address) -> Option<NodeId> {
        self.by_address(address).or_else(|| self.new_host_at(address))
    }

    fn new_host_at(&self, address: Address) -> Option<NodeId> {
        self.new_hosts.iter().copied().find(|id| self.node(*id).address == address)
    }

    /// The member at an address.
    pub fn by_address(&self, address: Address) -> Option<NodeId> {
        self.ids().find(|id| self.node(*id).address == address)
    }

    /// The member with a host id.
    pub fn by_host_id(&self, host_id: &HostId) -> Option<NodeId> {
        self.ids().find(|id| self.node(*id).host_id.as_ref() == Some(host_id))
    }

    /// The data centers, each once, in order.
    pub fn data_centers(&self) -> Vec<&DataCenter> {
        let mut names: Vec<_> = self.ids().map(|id| &self.node(id).data_center).collect();
        // Neighbours mostly have the same data center, which leaves little to sort.
        names.dedup();
        BTreeSet::from_iter(names).into_iter().collect()
    }

    /// Finds a node that makes the pending replicas unknown, in one data center or in any.
    pub fn unknown_pending_cause(
        &self,
        data_center: Option<&DataCenter>,
    ) -> Option<UnknownPendingCause> {
        let owners = self.ring.owners();
        self.ids()
            .filter(|id| data_center.is_none_or(|dc| self.node(*id).data_center == *dc))
            .find_map(|id| {
                let replaced = self.ring.replaced().iter().any(|r| r.dead == id);
                match self.node(id).status.mode {
                    NodeMode::Moving => Some(UnknownPendingCause::Moving(id)),
                    _ if !replaced && !owners.contains(&id) => {
                        Some(UnknownPendingCause::Tokenless(id))
                    }
                    _ => None,
                }
            })
    }

    /// Returns the nodes whose address differs from that in `earlier`, which must use the same node
    /// ids.
    pub fn readdressed_since(&self, earlier: &Self) -> impl Iterator<Item = NodeId> {
        self.ids().filter(|id| {
            let before = earlier.nodes.get(id.index());
            before.is_some_and(|before| before.address != self.node(*id).address)
        })
    }

    /// Returns this topology with the node ids of `earlier`. A node is matched by its host id, or
    /// by its address if it has none or is a new host. Other nodes are appended. Missing nodes stay
    /// and are marked as gone.
    pub fn renumbered(mut self, earlier: &Self) -> Self {
        let key = |node: &Node| match &node.host_id {
            Some(host) => Ok(host.clone()),
            None => Err(node.address),
        };
        let known: BTreeMap<_, NodeId> =
            (0..).map(NodeId).zip(&earlier.nodes).map(|(id, node)| (key(node), id)).collect();
        let shown: BTreeSet<_> =
            self.nodes.iter().filter_map(|node| node.host_id.clone()).collect();
        // A dead node that is being replaced has only an address, in one of the two topologies. A
        // node that had the address and is now shown elsewhere is a different node.
        let by_address = |node: &Node| {
            let same = |id: &NodeId| {
                let known = earlier.node(*id);
                let elsewhere = known.host_id.as_ref().is_some_and(|id| shown.contains(id));
                let nameless = node.host_id.is_none() || known.host_id.is_none();
                known.address == node.address && nameless && !elsewhere
            };
            earlier.ids().find(same)
        };
        let mut nodes = earlier.nodes.clone();
        let mut gone: BTreeSet<NodeId> = (0..nodes.len() as u32).map(NodeId).collect();
        let mut numbers = Vec::with_capacity(self.nodes.len());
        for mut node in core::mem::take(&mut self.nodes) {
            let id = known.get(&key(&node)).copied().or_else(|| by_address(&node));
            let id = id.or_else(|| earlier.new_host_at(node.address));
            let id = id.unwrap_or(NodeId(nodes.len() as u32));
            match nodes.get_mut(id.index()) {
                Some(slot) => {
                    // Where the replacement is given up, it is shown with its host id again.
                    node.host_id = node.host_id.or_else(|| slot.host_id.take());
                    *slot = node;
                }
                None => nodes.push(node),
            }
            gone.remove(&id);
            numbers.push(id);
        }
        let number = |id: &mut NodeId| *id = numbers[id.index()];
        self.ring.renumber(number);
        self.mismatches.iter_mut().for_each(|mismatch| mismatch.renumber(number));
        self.metadata_service.iter_mut().for_each(number);
        let is_new =
            |id: &NodeId| gone.contains(id) || nodes[id.index()].status.mode == NodeMode::Joining;
        let new_hosts = earlier.new_hosts.iter().copied().filter(is_new).collect();
        Self { nodes, gone, new_hosts, ..self }
    }
}
