//! The data that one node reports about its cluster, over nodetool or CQL. A topology is built from
//! it.
use crate::{
    Address, ClusterName, DataCenter, HostId, Keyspace, NodeMode, NodeStatus, Rack, Token,
};
use alloc::{collections::BTreeMap, string::String, vec::Vec};

/// A member of the ring as one node shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingMember {
    /// Its status as the observer shows it.
    pub status: NodeStatus,
    /// Broadcast address.
    pub address: Address,
    /// Absent where the node is about to join.
    pub host_id: Option<HostId>,
    /// Its data center.
    pub data_center: DataCenter,
    /// Its rack.
    pub rack: Rack,
    /// The number of tokens. `None` if the only token is printed instead.
    pub token_count: Option<u32>,
    /// The only token.
    pub token: Option<String>,
}

/// The output of `describecluster`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterDescription {
    /// The cluster's name.
    pub name: ClusterName,
    /// The partitioner's simple class name: `Murmur3Partitioner`.
    pub partitioner: String,
    /// Schema versions and who has them.
    pub schema_versions: BTreeMap<String, Vec<Address>>,
    /// Nodes that didn't report their schema version.
    pub unreachable: Vec<Address>,
    /// How many nodes with tokens each data center has.
    pub data_centers: BTreeMap<DataCenter, u32>,
    /// Release versions and who runs them; nodes whose version isn't known are left out.
    pub versions: BTreeMap<String, Vec<Address>>,
    /// Every keyspace, local ones included, in the order printed.
    pub keyspaces: Vec<Keyspace>,
}

/// One token and its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnedToken {
    /// The owner's broadcast address; a port is dropped.
    pub address: Address,
    /// What the owner does in the ring: the tokens of a joining node aren't its own yet.
    pub mode: NodeMode,
    /// The token.
    pub token: Token,
}

/// One token range of one keyspace and the nodes that hold it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeReplicas {
    /// Exclusive start, as printed.
    pub start: String,
    /// Inclusive end, as printed.
    pub end: String,
    /// The replicas' addresses in the order printed.
    pub endpoints: Vec<Address>,
}

/// The output of `describering`: a keyspace's ranges and the locations of their replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DescribedRing {
    /// The ranges in the order printed.
    pub ranges: Vec<RangeReplicas>,
    /// Data center and rack of every endpoint whose names can be parsed unambiguously. For a node
    /// that is being replaced, this is the only source.
    pub locations: BTreeMap<Address, (DataCenter, Rack)>,
}
