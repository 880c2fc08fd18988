//! Accepts connections to a node's RMI registry and to its second port.
use std::collections::HashMap;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::connection::JmxConnection;
use super::port_state::REGISTRY_PORT;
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
        let port = u16::try_from(port).ok()?;
        let registries = self.world.with_access(from, |access| {
            access.jmx.tunnels += usize::from(port == REGISTRY_PORT);
            access.jmx.registries(from)
        });
        let is_local = matches!(host, "127.0.0.1" | "localhost")
            || self.nodes_by_address.get(host) == Some(&from);
        // The cluster stays locked, so that the node cannot die before the registration.
        self.world.read_cluster(|cluster, now| {
            let second_port = |node: usize| {
                32_768 + ((cluster.node(node).generation * 7_919 + node as u64) % 28_229) as u16
            };
            let (registry, node) = registries
                .into_iter()
                .find(|(registry, node)| port == *registry || port == second_port(*node))?;
            (is_local && cluster.node(node).management_port_open(now)).then(|| {
                let connection = JmxConnection {
                    world: Arc::clone(&self.world),
                    nodes_by_address: Arc::clone(&self.nodes_by_address),
                    node,
                    is_registry: port == registry,
                    second_port: second_port(node),
                    server_object: cluster.node(node).generation,
                };
                (connection, self.world.with_access(node, |access| access.jmx.connect()))
            })
        })
    }
}
