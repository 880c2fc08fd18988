//! Data that nodes report in the same form through nodetool, JMX and CQL.
use quorate_ring::{Address, ClusterName, ExpectedNode, HostId, NodeMatch};
use std::collections::BTreeMap;

/// The state that a node reports about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnState {
    /// The node's host id.
    pub host_id: HostId,
    /// Whether it accepts CQL clients.
    pub serving: bool,
    /// Its gossip generation (seconds since 1970): changes with every start of its process.
    pub generation: u64,
    /// Its tokens. Read only if the host id is a counter, which identifies no node by itself.
    pub tokens: Vec<String>,
    /// Its cluster's name. Read only if the host id is a counter, and not by nodetool.
    pub cluster: Option<ClusterName>,
}

impl OwnState {
    /// Compares the node that reported this state with the one that should have answered.
    pub fn compare_with(&self, expected: &ExpectedNode) -> NodeMatch {
        expected.compare(&self.host_id, self.cluster.as_ref(), &self.tokens)
    }
}

/// The schema versions as one node learnt them from all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchemaReport {
    /// The nodes on each schema version. Unreachable nodes are omitted.
    pub versions: BTreeMap<String, Vec<Address>>,
    /// The nodes on each release, as far as known.
    pub releases: BTreeMap<String, Vec<Address>>,
    /// The members of the cluster metadata service; `None` if they were not read.
    pub metadata_members: Option<Vec<Address>>,
    /// The cluster's name. CQL does not report it.
    pub cluster: Option<ClusterName>,
}
