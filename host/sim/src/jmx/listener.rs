//! Accepts connections to a node's RMI registry and to its second port.
use std::collections::HashMap;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::connection::JmxConnection;
use super::port_state::{JmxFault, REGISTRY_PORT};
use crate::shared_state::World;

/// The JMX servers of all nodes.
pub(crate) struct JmxServer {
    world: Arc<World>,
    nodes_by_address: Arc<HashMap<String, usize>>,
}

impl JmxServer {
    pub(crate) fn new(world: Arc<World>) -> Self {
        let addresses = world.machines.iter().map(|machine| machine.address.to_string());
        Self { nodes_by_address: Arc::new(addresses.zip(0..).collect()), world }
    }

    /// Connects from a node to a port of its own machine; `None` if that is refused. The receiver
    /// completes when the connection must end.
    pub(crate) fn connect_from(
        &self,
        from: usize,
        host: &str,
        port: u32,
    ) -> Option<(JmxConnection, oneshot::Receiver<()>)> {
        let is_registry = port == u32::from(REGISTRY_PORT);
        let fault = self.world.with_access(from, |access| {
            access.jmx.tunnels += usize::from(is_registry);
            access.jmx.fault
        });
        let node = match fault {
            Some(JmxFault::Closed) => return None,
            Some(JmxFault::OtherCassandra(other)) => other,
            _ => from,
        };
        let is_local = matches!(host, "127.0.0.1" | "localhost")
            || self.nodes_by_address.get(host) == Some(&from);
        // The cluster stays locked, so that the node cannot die before the registration.
        self.world.read_cluster(|cluster, now| {
            let generation = cluster.node(node).generation;
            let second_port = 32_768 + (generation * 7_919 % 28_229) as u16;
            let listens = is_local && (is_registry || port == u32::from(second_port));
            (listens && cluster.node(node).management_port_open(now)).then(|| {
                let connection = JmxConnection {
                    world: Arc::clone(&self.world),
                    nodes_by_address: Arc::clone(&self.nodes_by_address),
                    node,
                    is_registry,
                    second_port,
                    server_object: generation,
                };
                (connection, self.world.with_access(node, |access| access.jmx.connect()))
            })
        })
    }
}
