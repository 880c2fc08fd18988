//! Finds, identifies and keeps the JMX session of each node, and decides when nodetool must answer.
mod connector;
mod failure;
mod host_record;
mod identity;
mod login_gate;
pub(crate) mod nodetool_check;
pub(crate) mod router;
mod session_pool;
