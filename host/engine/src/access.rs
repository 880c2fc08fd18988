//! Access to nodes: opens the SSH, nodetool and CQL adapters as a spec says, and reads their
//! passwords.

pub(crate) mod adapters;
pub(crate) mod cql;
pub(crate) mod nodetool_call;
pub(crate) mod passwords;
pub(crate) mod stored_spec;
