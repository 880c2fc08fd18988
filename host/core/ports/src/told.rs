//! What nodes tell, through nodetool and over CQL alike.
use quorate_ring::{Address, HostId};
use std::collections::BTreeMap;

/// What a node tells of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnState {
    /// Who it is.
    pub host_id: HostId,
    /// Whether it accepts CQL clients.
    pub serving: bool,
    /// Its gossip generation (seconds since 1970): changes with every start of its process.
    pub generation: u64,
}

/// The schema versions as one node learnt them from all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchemaTold {
    /// Versions and who has them. Nodes that can't be reached are in none.
    pub versions: BTreeMap<String, Vec<Address>>,
    /// Releases and who runs them, as far as they are known.
    pub releases: BTreeMap<String, Vec<Address>>,
}
