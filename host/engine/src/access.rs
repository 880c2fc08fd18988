//! Access to nodes: opens the SSH, nodetool, JMX and CQL adapters as a spec says, and reads their
//! passwords.

pub(crate) mod cql_options;
pub(crate) mod jmx_options;
pub(crate) mod job_credentials;
pub(crate) mod nodetool_jmx_options;
pub(crate) mod open_adapters;
mod other_homes;
pub(crate) mod passwords;
mod secret_sources;
pub(crate) mod ssh_dialer;
pub(crate) mod stored_spec;
