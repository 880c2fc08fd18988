//! Accepts connections to the CQL ports, from a tunnel or a listener.
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::connection_io::ServerConnection;
use super::handshake_and_dispatch::ServerSession;
use super::port_faults::CqlPortFault;
use super::tls;
use crate::SimError;
use crate::shared_state::World;
use crate::sim_spec::SimRelease;

/// The CQL server of all nodes.
#[derive(Clone)]
pub(crate) struct CqlServer {
    world: Arc<World>,
    tls: Option<TlsAcceptor>,
}

impl CqlServer {
    pub(crate) fn new(world: Arc<World>) -> Result<Self, SimError> {
        let wanted = world.spec.cql.as_ref().and_then(|cql| cql.tls.as_ref());
        let tls = wanted
            .map(tls::acceptor)
            .transpose()
            .map_err(|error| SimError::Spec(format!("TLS for CQL can't be set up: {error}")))?;
        Ok(Self { world, tls })
    }

    /// Connects from the node `from` to the CQL port at `host`; `None` if that is refused.
    pub(crate) fn connect_from(&self, from: usize, host: &str) -> Option<ServerConnection> {
        let is_localhost = host == "127.0.0.1";
        let named = self.world.machines.iter().position(|it| it.address.to_string() == host);
        let node = if is_localhost { from } else { named? };
        let accepts = match self.world.with_ports(|ports| ports.faults[node]) {
            Some(CqlPortFault::LocalhostOnly) => is_localhost,
            Some(CqlPortFault::RejectsPeers) => !is_localhost && node == from,
            _ => !is_localhost,
        };
        if accepts { self.connect(node) } else { None }
    }

    /// A new connection; `None` where the node's port is closed.
    fn connect(&self, node: usize) -> Option<ServerConnection> {
        let world = &self.world;
        let is_tracked = world.version_of(node) == SimRelease::V3_11_17;
        // The cluster stays locked, so that the node can't die between the check and the
        // registration.
        let channels = world.with_cluster(|cluster, _| {
            let serves = world.spec.cql.is_some() && cluster.node(node).serves_clients();
            serves.then(|| world.with_ports(|ports| ports.connect(node, is_tracked)))
        })?;
        let session = ServerSession::new(Arc::clone(world), node, channels.id);
        Some(ServerConnection { session, channels, tls: self.tls.clone() })
    }

    /// Accepts a node's direct connections until the task is ended.
    pub(crate) async fn listen(self, node: usize, listener: TcpListener) {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // The process is out of file descriptors, most likely.
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            if let Some(connection) = self.connect(node) {
                // A failure costs only speed.
                let _ = stream.set_nodelay(true);
                tokio::spawn(connection.serve(stream));
            }
        }
    }
}
