//! Ends the programs of actions that were lost, or whose command was killed.
use super::{access::NodeAccess, call_log::CallLog, handed_on::HandedOn, other};
use quorate_journal::{ActionClose, PastAction, Record};
use quorate_ports::{CallError, ClusterFault, NodeHost};
use std::sync::Arc;

/// Terminates the unended actions of a node.
pub(super) struct ActionTerminator {
    pub(super) access: Arc<NodeAccess>,
    pub(super) log: Arc<CallLog>,
    pub(super) handed_on: Arc<HandedOn>,
}

impl ActionTerminator {
    /// Ends what still runs of a command that was ended itself. What became of the node, in words.
    ///
    /// # Errors
    /// It can't be made sure that nothing runs any more.
    pub(super) async fn kill(&self, observes: bool) -> Result<&'static str, CallError> {
        let target =
            self.access.target().await.map_err(|error| other("moved", error.to_string()))?;
        self.end_lost(&target).await?;
        if !observes {
            return Ok("");
        }
        Ok(match self.access.cluster.own(&target).await {
            Ok(own) if own.serving => "; Cassandra runs there",
            Ok(_) => {
                "; Cassandra runs there and accepts no clients: where it was drained, or is being \
                 drained, it has to be restarted"
            }
            Err(error) if error.fault == ClusterFault::Stopped => {
                "; Cassandra is stopped there, and nobody starts it"
            }
            Err(error) if error.fault == ClusterFault::Starting => "; Cassandra is starting there",
            Err(_) => "; whether Cassandra runs there can't be told",
        })
    }

    /// Ends what still runs of earlier attempts, and writes that down.
    pub(super) async fn end_lost(&self, target: &NodeHost) -> Result<(), CallError> {
        let lost = self.handed_on.unended();
        for past in &lost {
            let ended = self.access.insist(|| self.access.transport.end(target, past)).await;
            ended.map_err(|error| {
                let what = format!("it can't be made sure that {} has ended: {error}", past.id);
                other("transport", what)
            })?;
        }
        let ended = |past: PastAction| {
            let (action, close) = (past.id, ActionClose::Ended);
            Record::Finished { action, node: self.access.node, close }
        };
        self.log.write(lost.into_iter().map(ended).collect()).await?;
        self.handed_on.all_ended();
        Ok(())
    }
}
