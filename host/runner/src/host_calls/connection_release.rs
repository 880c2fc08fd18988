//! Closes a node's connection after its last use by the job.
use crate::locate::locator::NodeLocator;
use quorate_ports::Transport;
use quorate_ring::NodeId;
use std::sync::Arc;

/// Releases a node's connection when it is dropped. A run shares it with the tasks that remove its
/// files from the node, which would otherwise have to log in again.
pub(crate) struct ConnectionRelease {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) locator: Arc<NodeLocator>,
    pub(crate) node: NodeId,
}

impl Drop for ConnectionRelease {
    fn drop(&mut self) {
        self.transport.release_connection(&self.locator.targets()[self.node.index()]);
    }
}
