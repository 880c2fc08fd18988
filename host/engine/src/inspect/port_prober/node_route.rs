//! The nodes that are probed, and the addresses at which their CQL ports may listen.
use quorate_ports::{CqlError, CqlErrorKind};
use std::sync::Arc;

/// A node whose CQL port can be probed.
#[derive(Clone, Debug)]
pub struct ProbeTarget {
    /// Its address in gossip.
    pub address: String,
    /// Its host id.
    pub host_id: String,
    /// Its data center; `None` until the ring was read.
    pub data_center: Option<String>,
    /// Its rack; `None` until the ring was read.
    pub rack: Option<String>,
    /// The node is joining, leaving or moving.
    pub is_changing: bool,
    pub(super) route: Arc<NodeRoute>,
}

/// The ways to one node's CQL port.
#[derive(Debug)]
pub(super) struct NodeRoute {
    /// The SSH destination.
    pub(super) host: String,
    /// The name or address that SSH connects to.
    pub(super) host_name: String,
    /// The host map has the node, so its own addresses may belong to other machines here.
    pub(super) is_mapped: bool,
    /// The client address if it is known, and the gossip address. Never empty.
    pub(super) addresses: Vec<String>,
    pub(super) port: u16,
    /// Names that are accepted in the node's certificate.
    pub(super) tls_names: Vec<String>,
    /// The cluster has reported the client address.
    pub(super) is_advertised: bool,
    /// The client address is a loopback address, at which any other machine would reach itself.
    pub(super) is_local_only: bool,
    /// Gossip showed the node as `UN` when the ring was last read.
    pub(super) is_up: bool,
}

impl NodeRoute {
    /// Returns the names to try from this machine; none if the port cannot be reached from here.
    pub(super) fn direct_names(&self) -> &[String] {
        match (self.is_mapped, self.is_local_only) {
            (true, _) => std::slice::from_ref(&self.host_name),
            (false, true) => &[],
            (false, false) => &self.addresses,
        }
    }
}

/// Returns `true` if the port is closed or does not respond.
pub(super) fn is_silence(error: &CqlError) -> bool {
    matches!(error.kind, CqlErrorKind::Closed | CqlErrorKind::Unresponsive)
}
