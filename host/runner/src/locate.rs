//! Finds the host at which each node is reached, also after its address has changed.

pub(crate) mod find_host;
pub(crate) mod locator;
pub(crate) mod moved_nodes;
