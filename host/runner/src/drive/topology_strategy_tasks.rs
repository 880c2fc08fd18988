//! Background tasks of the driver: reading the topology again, and asking the strategy's component
//! for a proposal.
use super::Driver;
use crate::{
    discover::rediscover,
    drive::strategy_input::{proposal_groups, strategy_view},
    host_calls::{DriverMessage, log},
};
use quorate_journal::Record;
use quorate_ring::NodeId;
use quorate_schedule::JobEvent;
use tokio::task::JoinSet;

impl Driver {
    /// Runs `work` concurrently and sends its event to the loop. The work is dropped when the loop
    /// ends, because watchers of the job wait until all senders of events are gone.
    pub(super) fn spawn_background(&self, work: impl Future<Output = JobEvent> + Send + 'static) {
        let messages = self.messages.clone();
        tokio::spawn(async move {
            tokio::select! {
                event = work => drop(messages.send(DriverMessage::Event(event))),
                () = messages.closed() => {}
            }
        });
    }

    pub(super) fn read_topology(&self, nodes: &[NodeId]) {
        let (cluster, journal) = (self.deps.cluster.clone(), self.journal.clone());
        let given = self.scheduler.job().policy().guarantee.replications.clone();
        let (locator, nodes) = (self.locator.clone(), nodes.to_vec());
        // A separate task turns a panic into an error. Dropping the set aborts the task.
        let mut read = JoinSet::new();
        read.spawn(async move { rediscover(&*cluster, &locator, &nodes, &given).await });
        self.spawn_background(async move {
            match read.join_next().await {
                Some(Ok(Ok(discovery))) => {
                    for text in discovery.notes {
                        journal.write_later(Record::Warning { text });
                    }
                    JobEvent::TopologyRead(discovery.topology.into())
                }
                Some(Ok(Err(why))) => JobEvent::TopologyReadFailed(why),
                Some(Err(panic)) => JobEvent::TopologyReadFailed(panic.to_string()),
                None => JobEvent::TopologyReadFailed("the read was aborted".into()),
            }
        });
    }

    pub(super) fn request_proposal(&mut self) {
        let slack = self.scheduler.slack();
        let view =
            strategy_view(&self.definition, &self.locator.targets(), self.scheduler.job(), &slack);
        let (strategy, journal) = (self.deps.strategy.clone(), self.journal.clone());
        self.spawn_background(async move {
            let answer = match strategy {
                Some(strategy) => {
                    let answer = strategy.propose(view).await;
                    for (level, text) in answer.lines {
                        journal.write_later(log(None, level, text));
                    }
                    answer.proposal.map_err(|e| e.to_string())
                }
                None => Err("the strategy plugin is not loaded".into()),
            };
            JobEvent::Proposed(answer.map(proposal_groups))
        });
    }
}
