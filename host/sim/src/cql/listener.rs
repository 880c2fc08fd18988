//! Accepts connections to the CQL ports, from a tunnel or a listener.
use std::net::Ipv4Addr;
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
        let address: Ipv4Addr = host.parse().ok()?;
        let is_named = |node: &usize| is_localhost || self.world.machines[*node].address == address;
        let node = std::iter::once(from).chain(0..self.world.machines.len()).find(is_named)?;
        let binds_loopback = self.world.read_cluster(|cluster, _| {
            let state = cluster.node(node);
            state.binds_cql_to_loopback() || state.rpc_address() == Some("0.0.0.0")
        });
        let accepts = match self.world.with_ports(|ports| ports.faults[node]) {
            Some(CqlPortFault::LocalhostOnly) => is_localhost,
            Some(CqlPortFault::RejectsPeers) => !is_localhost && node == from,
            _ => !is_localhost || binds_loopback,
        };
        let source = (!is_localhost).then_some(self.world.machines[from].address);
        if accepts { self.connect(node, source) } else { None }
    }

    /// Connects from `source`, or else over loopback. Returns `None` if the port is closed.
    fn connect(&self, node: usize, source: Option<Ipv4Addr>) -> Option<ServerConnection> {
        let world = &self.world;
        let is_tracked = world.version_of(node) == SimRelease::V3_11_17;
        // The cluster stays locked, so that the node can't die between the check and the
        // registration.
        let channels = world.with_cluster(|cluster, _| {
            let state = cluster.node(node);
            let serves =
                if source.is_some() { state.serves_network() } else { state.serves_clients() };
            let source = source.unwrap_or(Ipv4Addr::LOCALHOST);
            (serves && world.spec.cql.is_some())
                .then(|| world.with_ports(|ports| ports.connect(node, source, is_tracked)))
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
            if let Some(connection) = self.connect(node, Some(Ipv4Addr::LOCALHOST)) {
                // A failure costs only speed.
                let _ = stream.set_nodelay(true);
                tokio::spawn(connection.serve(stream));
            }
        }
    }
}
