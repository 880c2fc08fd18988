//! Ends the programs of actions that were lost, or whose command was killed.
use super::{NodeCalls, other};
use quorate_journal::{ActionClose, PastAction, Record};
use quorate_ports::{CallError, ClusterFault, NodeHost};

impl NodeCalls {
    /// Ends what still runs of earlier attempts, where this one did nothing that would have ended
    /// it.
    pub(crate) async fn end_earlier(&self) {
        let is_left = self.handed_on.unended().iter().any(|past| past.id.attempt < self.attempt);
        if is_left
            && self.may_go_on().await.is_ok()
            && let Ok(target) = self.target().await
        {
            // Where it can't be ended, the node stays lost.
            let _ = self.end_lost(&target).await;
        }
    }

    /// Ends what still runs of a command that was ended itself. What became of the node, in words.
    ///
    /// # Errors
    /// It can't be made sure that nothing runs any more.
    pub(crate) async fn kill(&self) -> Result<&'static str, CallError> {
        self.state.touch();
        let target = self.target().await.map_err(|error| other("moved", error.to_string()))?;
        self.end_lost(&target).await?;
        if !self.observes {
            return Ok("");
        }
        Ok(match self.cluster.own(&target).await {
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
            let ended = self.insist(|| self.transport.end(target, past)).await;
            ended.map_err(|error| {
                let what = format!("it can't be made sure that {} has ended: {error}", past.id);
                other("transport", what)
            })?;
        }
        let ended = |past: PastAction| {
            let (action, close) = (past.id, ActionClose::Ended);
            Record::Finished { action, node: self.node, close }
        };
        self.write(lost.into_iter().map(ended).collect()).await?;
        self.handed_on.all_ended();
        Ok(())
    }
}
