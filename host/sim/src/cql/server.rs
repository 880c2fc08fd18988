//! Where connections to the CQL ports begin: in a tunnel, or on a listener.
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::connection::Connection;
use super::session::Session;
use super::tls;
use crate::SimError;
use crate::spec::Version;
use crate::world::World;

/// The CQL server of all nodes.
#[derive(Clone)]
pub(crate) struct Server {
    world: Arc<World>,
    tls: Option<TlsAcceptor>,
}

impl Server {
    pub(crate) fn new(world: Arc<World>) -> Result<Self, SimError> {
        let wanted = world.spec.cql.as_ref().and_then(|cql| cql.tls.as_ref());
        let tls = wanted
            .map(tls::acceptor)
            .transpose()
            .map_err(|error| SimError::Spec(format!("TLS for CQL can't be set up: {error}")))?;
        Ok(Self { world, tls })
    }

    /// A new connection; `None` where the node's port is closed.
    pub(crate) fn connect(&self, node: usize) -> Option<Connection> {
        let world = &self.world;
        let is_tracked = world.version_of(node) == Version::V3_11_17;
        // The cluster stays locked, so that the node can't die between the look and the entry.
        let line = world.with(|cluster, _| {
            let serves = world.spec.cql.is_some() && cluster.node(node).serves_clients();
            serves.then(|| world.with_ports(|ports| ports.connect(node, is_tracked)))
        })?;
        let session = Session::new(Arc::clone(world), node, line.id);
        Some(Connection { session, line, tls: self.tls.clone() })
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
