//! Requests that speak CQL as an application does: `cql` and `stress`, which are no jobs, and the
//! statements of a job's command.

mod consent;
pub(crate) mod coordinators;
pub(crate) mod job_statements;
pub(crate) mod output;
mod schema_agreement;
pub(crate) mod statements;
pub(crate) mod stress;
mod stress_keyspace;
mod stress_sessions;
