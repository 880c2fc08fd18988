//! Terminates the programs of actions that were lost, or whose command was killed.
use super::{
    call_error, call_log::CallLog, node_access::NodeAccess, unsettled_actions::UnsettledActions,
};
use quorate_journal::{ActionClose, PastAction, Record};
use quorate_ports::{CallError, ClusterErrorKind, NodeHost};
use std::sync::Arc;

/// Terminates the leftover actions of a node.
pub(super) struct ActionTerminator {
    pub(super) access: Arc<NodeAccess>,
    pub(super) log: Arc<CallLog>,
    pub(super) handed_on: Arc<UnsettledActions>,
}

impl ActionTerminator {
    /// Terminates what still runs of a killed command. Returns a phrase on the state of the node's
    /// Cassandra.
    ///
    /// # Errors
    /// It cannot be ensured that nothing runs any more.
    pub(super) async fn kill(&self, observes: bool) -> Result<&'static str, CallError> {
        let target =
            self.access.target().await.map_err(|error| call_error("moved", error.to_string()))?;
        self.terminate_leftovers(&target).await?;
        if !observes {
            return Ok("");
        }
        Ok(match self.access.cluster.own_state(&target).await {
            Ok(own) if own.serving => "; Cassandra is running on the node",
            Ok(_) => {
                "; Cassandra is running on the node but accepts no clients: if it was drained or \
                 is draining, restart it"
            }
            Err(error) if error.kind == ClusterErrorKind::Stopped => {
                "; Cassandra is stopped on the node, and quorate will not start it"
            }
            Err(error) if error.kind == ClusterErrorKind::Starting => {
                "; Cassandra is starting on the node"
            }
            Err(_) => "; cannot tell if Cassandra is running on the node",
        })
    }

    /// Terminates the leftover actions on the node, and journals that.
    pub(super) async fn terminate_leftovers(&self, target: &NodeHost) -> Result<(), CallError> {
        let lost = self.handed_on.leftover();
        for past in &lost {
            let ended = self
                .access
                .retry_until_reached(|| self.access.transport.kill_action(target, past))
                .await;
            ended.map_err(|error| {
                let what =
                    format!("cannot verify that remote command {} has ended: {error}", past.id);
                call_error("transport", what)
            })?;
        }
        let ended = |past: PastAction| {
            let (action, close) = (past.id, ActionClose::Terminated);
            Record::Finished { action, node: self.access.node, close }
        };
        self.log.write(lost.into_iter().map(ended).collect()).await?;
        self.handed_on.all_ended();
        Ok(())
    }
}
