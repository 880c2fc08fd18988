//! Computes nodetool's answers from the MBeans of one node, on a session that is already open.
pub(crate) mod beans;
pub(crate) mod gauges;
mod host_ids;
pub(crate) mod json;
pub(crate) mod own_state;
pub(crate) mod ring;
pub(crate) mod ring_cache;
pub(crate) mod schema;
pub(crate) mod streams;
pub(crate) mod topology;
