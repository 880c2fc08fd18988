//! The cluster metadata service of Cassandra 6. A majority of its members must be up for any change
//! of the schema or the ring.
use crate::{Address, Keyspace, Replication, Topology, TopologyError};

/// The keyspace that the service stores.
pub const METADATA_KEYSPACE: &str = "system_cluster_metadata";

impl Topology {
    /// Returns `true` if the cluster has the service's keyspace.
    pub fn has_metadata_service(&self) -> bool {
        let is_meta = |keyspace: &Keyspace| matches!(keyspace.replication, Replication::Meta(_));
        self.keyspaces.iter().any(is_meta)
    }

    /// Sets the members of the service.
    ///
    /// # Errors
    /// An address is no node's.
    pub fn set_metadata_members(&mut self, members: &[Address]) -> Result<(), TopologyError> {
        let node = |address: &Address| {
            self.by_address(*address).ok_or(TopologyError::UnknownMetadataMember(*address))
        };
        self.metadata_service = members.iter().map(node).collect::<Result<_, _>>()?;
        Ok(())
    }
}
