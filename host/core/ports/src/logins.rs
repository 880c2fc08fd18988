//! Nodes that are logged in to.
use crate::{BoxFuture, Leases, Preflight, Transport, TransportError};

/// Logs in to nodes, by a client's configuration of its own.
pub trait Logins: Transport + Preflight + Leases {
    /// The name or address that a host is connected to, as that configuration has it, or what was
    /// given.
    ///
    /// # Errors
    /// What applies to the host there can't be honoured.
    fn host_name(&self, host: &str) -> Result<String, TransportError>;

    /// Opens the encrypted keys that these hosts take, so that nobody is asked later. A host that
    /// can't be reached is no matter of this.
    fn unlock<'a>(&'a self, hosts: &'a [String]) -> BoxFuture<'a, ()>;
}
