//! Finds the host at which each node is reached, also after its address has changed.

pub(crate) mod gossip_addresses;
pub(crate) mod host_id_search;
pub(crate) mod locator;
pub(crate) mod node_identity;
