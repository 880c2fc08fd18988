//! Reaches a run's node: finds it if it has moved, and waits for it in the middle of its command.
use super::state::RunState;
use crate::{kept_outputs::Kept, whereabouts::Whereabouts};
use quorate_ports::{
    Boot, BoxFuture, Clock, Cluster, ClusterError, FaultKind, NodeHost, ReadyNode, Transport,
    TransportError,
};
use quorate_ring::NodeId;
use std::{sync::Arc, time::Duration};

/// How long a node is waited for that isn't reached in the middle of its command, in milliseconds.
const PATIENCE_MS: u64 = 600_000;

/// The pause between two attempts to reach it.
const PAUSE: Duration = Duration::from_secs(5);

/// A run's node, and the ports through which it is reached.
pub(crate) struct NodeAccess {
    pub(crate) node: NodeId,
    pub(crate) whereabouts: Arc<Whereabouts>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) clock: Arc<dyn Clock>,
    /// The node's stored outputs.
    pub(crate) kept: Arc<Kept>,
    /// Actions run on the operator's machine, not on the node.
    pub(crate) is_local: bool,
    /// Decides for how long an unreachable node is waited for.
    pub(crate) state: Arc<RunState>,
}

impl NodeAccess {
    /// Returns `true` if the node's time is over.
    pub(super) fn is_over(&self) -> bool {
        self.state.deadline().is_some_and(|deadline| deadline <= self.clock.now())
    }

    /// What is left of the node's time, in milliseconds.
    pub(super) fn left(&self) -> Option<u64> {
        self.state.deadline().map(|at| at.saturating_sub(self.clock.now()).max(1))
    }

    /// The node where it is now. One that has moved must have told who it is: nothing runs on
    /// another in its place. The Cassandra of a node whose command was cut off may be stopped and
    /// tell nothing, but the machine tells its boot, and no two machines have the same.
    pub(super) async fn target(&self) -> Result<NodeHost, ClusterError> {
        // Where actions run here, the boot is that of this machine.
        let unknown = |_: &Boot| !self.is_local && !self.whereabouts.is_known(self.node);
        if let Some(boot) = self.state.boot_before().filter(unknown) {
            let target = self.whereabouts.target(self.node);
            if self.ready(&target).await.is_ok_and(|ready| *ready.boot() == boot) {
                self.whereabouts.recognized(self.node);
            }
        }
        self.whereabouts.reach(self.node).await
    }

    /// The same; in the middle of its command, where nobody else would start the node, that is
    /// tried for a while.
    pub(super) async fn target_again(&self) -> Result<NodeHost, ClusterError> {
        let until = self.clock.now().saturating_add(PATIENCE_MS);
        loop {
            let target = self.target().await;
            let waits = self.state.boot_before().is_some() && !self.is_over();
            if target.is_ok() || !waits || self.clock.now() >= until {
                return target;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Opens the way for an action. In the middle of a command a node that isn't reached for a
    /// moment is waited for: it may be stopped, and nobody else would start it.
    pub(super) async fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> Result<Box<dyn ReadyNode + 'a>, TransportError> {
        self.insist(|| self.transport.ready(target)).await
    }

    /// Tries again what the way to the node hinders, where the node is in the middle of its
    /// command.
    pub(super) async fn insist<'a, T>(
        &self,
        once: impl Fn() -> BoxFuture<'a, Result<T, TransportError>>,
    ) -> Result<T, TransportError> {
        let began = self.clock.now();
        let mut told = false;
        loop {
            let tried = once().await;
            let Err(error) = &tried else { return tried };
            // A node that boots, or has lost its directory service, lets nobody in for a while.
            let passes = matches!(
                error.kind,
                FaultKind::Unreachable
                    | FaultKind::Disconnected
                    | FaultKind::TimedOut
                    | FaultKind::Authentication
            );
            let waited = self.clock.now().saturating_sub(began);
            if !passes || !self.state.may_be_touched() || waited > PATIENCE_MS || self.is_over() {
                return tried;
            }
            if !std::mem::replace(&mut told, true) {
                self.kept.waits(format!("{error}; trying again, in the middle of its command"));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}
