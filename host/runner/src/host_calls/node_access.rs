//! Reaches a run's node: finds it if it has moved, and waits for it in the middle of its command.
use super::{connection_release::ConnectionRelease, login_slot::LoginSlot, state::RunState};
use crate::{action_io::output_storage::RunOutputs, locate::locator::NodeLocator};
use quorate_ports::{
    BootId, BoxFuture, Clock, Cluster, ClusterError, NodeHost, NodetoolCheck, ReadyNode, Transport,
    TransportError,
};
use quorate_ring::{ExpectedNode, NodeId};
use std::{sync::Arc, time::Duration};

/// How long to wait for a node that is unreachable in the middle of its command.
pub(super) const RECONNECT_TIMEOUT_MS: u64 = 600_000;

/// The pause between two attempts to reach the node.
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// A run's node, and the ports through which it is reached.
pub(crate) struct NodeAccess {
    pub(crate) node: NodeId,
    pub(crate) locator: Arc<NodeLocator>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) clock: Arc<dyn Clock>,
    /// The node's stored outputs.
    pub(crate) outputs: Arc<RunOutputs>,
    /// Actions run on the operator's machine, not on the node.
    pub(crate) is_local: bool,
    /// The run's state, which decides how long to wait for an unreachable node.
    pub(crate) state: Arc<RunState>,
    /// The run's turn to log in.
    pub(crate) login_slot: LoginSlot,
    /// Set if the job needs no connection to the node after this run.
    pub(crate) release: Option<Arc<ConnectionRelease>>,
}

impl NodeAccess {
    /// Returns `true` if the node's time limit has passed.
    pub(super) fn is_timed_out(&self) -> bool {
        self.state.deadline().is_some_and(|deadline| deadline <= self.clock.now())
    }

    /// Returns the time until the node's time limit passes, or `None` if there is no limit.
    pub(super) fn remaining_ms(&self) -> Option<u64> {
        self.state.deadline().map(|at| at.saturating_sub(self.clock.now()).max(1))
    }

    /// Returns the node's current host. A node that has moved must have proved its identity, so
    /// that nothing runs on another node in its place. After an interruption its Cassandra may be
    /// stopped and report no host id; the boot id then serves as proof, since no two machines share
    /// one.
    pub(super) async fn target(&self) -> Result<NodeHost, ClusterError> {
        // For local actions, the boot id is that of this machine.
        let unknown = |_: &BootId| !self.is_local && !self.locator.is_verified(self.node);
        if let Some(boot) = self.state.boot_before().filter(unknown) {
            let target = self.locator.target(self.node);
            if self.connect(&target).await.is_ok_and(|ready| *ready.boot() == boot) {
                self.locator.mark_verified(self.node);
            }
        }
        self.locator.locate(self.node).await
    }

    /// Like `target`, but retries for a while in the middle of an interrupted command, since nobody
    /// else would start the node.
    pub(super) async fn relocate_target(&self) -> Result<NodeHost, ClusterError> {
        let until = self.clock.now().saturating_add(RECONNECT_TIMEOUT_MS);
        loop {
            let target = self.target().await;
            let waits = self.state.boot_before().is_some() && !self.is_timed_out();
            if target.is_ok() || !waits || self.clock.now() >= until {
                return target;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the node that an action's nodetool must reach. `None` if the node may have another
    /// host id by now: the run changes the ring, or the node was not up in the latest topology.
    pub(super) fn expected_node(&self, changes_ring: bool) -> Option<ExpectedNode> {
        let topology = self.locator.topology();
        let node = topology.node(self.node);
        let is_up = node.status.is_up_normal() && !topology.gone.contains(&self.node);
        let host_id = node.host_id.clone().filter(|_| is_up && !changes_ring)?;
        Some(ExpectedNode::new(host_id, topology.cluster.clone(), None))
    }

    /// Fails if nodetool may reach another Cassandra on this host. Comes before each use of
    /// nodetool in a run, and sends nothing once the host has passed.
    pub(super) async fn check_nodetool(
        &self,
        host: &NodeHost,
        expected: Option<ExpectedNode>,
    ) -> Result<(), ClusterError> {
        // Without JMX, the job's polls go where its actions go.
        let Some(jmx) = self.cluster.jmx().filter(|_| !self.is_local) else { return Ok(()) };
        jmx.check_nodetool(host, NodetoolCheck::Target(expected.as_ref())).await
    }

    /// Opens the connection for an action. In the middle of a command, waits for a node that is
    /// briefly unreachable: its Cassandra may be stopped, and nobody else would start it.
    pub(super) async fn connect<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> Result<Box<dyn ReadyNode + 'a>, TransportError> {
        self.retry_until_reached(|| self.transport.prepare_action(target)).await
    }

    /// Retries an operation on connection errors, if the node is in the middle of its command.
    pub(super) async fn retry_until_reached<'a, T>(
        &self,
        once: impl Fn() -> BoxFuture<'a, Result<T, TransportError>>,
    ) -> Result<T, TransportError> {
        let began = self.clock.now();
        let mut reported = false;
        loop {
            let tried = once().await;
            self.login_slot.free();
            let Err(error) = &tried else { return tried };
            let waited = self.clock.now().saturating_sub(began);
            // A node that has lost its directory service also refuses logins for a while.
            if !error.kind.may_be_booting()
                || !self.state.may_be_touched()
                || waited > RECONNECT_TIMEOUT_MS
                || self.is_timed_out()
            {
                return tried;
            }
            if !std::mem::replace(&mut reported, true) {
                self.outputs.report_stalled(format!(
                    "{error}; retrying (the command is in progress on this node)"
                ));
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
