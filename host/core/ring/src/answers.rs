//! What one node tells of its cluster, whoever asks it and how: a map is made of these.
use crate::{Address, ClusterName, DataCenter, HostId, Keyspace, Mode, NodeStatus, Rack, Token};
use alloc::{collections::BTreeMap, string::String, vec::Vec};

/// A member of the ring as one node shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// How it is shown.
    pub status: NodeStatus,
    /// Broadcast address.
    pub address: Address,
    /// Absent where the node is about to join.
    pub host_id: Option<HostId>,
    /// Its data center.
    pub data_center: DataCenter,
    /// Its rack.
    pub rack: Rack,
    /// How many tokens; `None` where the only one is told itself.
    pub tokens: Option<u32>,
    /// The only token.
    pub token: Option<String>,
}

/// What `describecluster` tells.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterDescription {
    /// The cluster's name.
    pub name: ClusterName,
    /// The partitioner's simple class name: `Murmur3Partitioner`.
    pub partitioner: String,
    /// Schema versions and who has them.
    pub schema_versions: BTreeMap<String, Vec<Address>>,
    /// Nodes that didn't tell their schema version.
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
    pub mode: Mode,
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

/// The ranges of a keyspace, and where their replicas stand.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Described {
    /// The ranges in the order printed.
    pub ranges: Vec<RangeReplicas>,
    /// Data center and rack of every endpoint, where their names can be told apart: of a node that
    /// is being replaced they are shown nowhere else.
    pub places: BTreeMap<Address, (DataCenter, Rack)>,
}
