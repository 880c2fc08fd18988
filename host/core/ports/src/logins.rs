//! The port for transports that log in to nodes.
use crate::{BoxFuture, Leases, Preflight, Transport, TransportError};

/// A transport that logs in to nodes, using its own client configuration.
pub trait LoginTransport: Transport + Preflight + Leases {
    /// Returns the name or address to connect to for `host`: the configured one, or else `host`
    /// itself.
    ///
    /// # Errors
    /// The configuration for the host cannot be honoured.
    fn host_name(&self, host: &str) -> Result<String, TransportError>;

    /// Unlocks the encrypted keys for these hosts, so that no prompt is needed later. Ignores
    /// unreachable hosts.
    fn unlock_keys<'a>(&'a self, hosts: &'a [String]) -> BoxFuture<'a, ()>;
}
