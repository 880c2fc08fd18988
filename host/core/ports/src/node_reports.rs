//! Data that nodes report in the same form through nodetool and over CQL.
use quorate_ring::{Address, HostId};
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
}

/// The schema versions as one node learnt them from all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchemaReport {
    /// The nodes on each schema version. Unreachable nodes are omitted.
    pub versions: BTreeMap<String, Vec<Address>>,
    /// The nodes on each release, as far as known.
    pub releases: BTreeMap<String, Vec<Address>>,
}
