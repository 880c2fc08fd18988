//! Requests that speak CQL as an application does: `cql` and `stress`. No job is created.

pub(crate) mod coordinators;
pub(crate) mod output;
pub(crate) mod statements;
pub(crate) mod stress;
mod stress_keyspace;
mod stress_sessions;
