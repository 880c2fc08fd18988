//! Watches the processes of nodes whose command has ended, and that do not come up. A command that
//! still runs has its own watch, in `wait_conditions`.
use super::Driver;
use crate::{
    host_calls::DriverMessage,
    observe::{
        process_evidence::Expectation,
        process_watch::{ProcessProbe, ProcessWatch},
    },
};
use quorate_journal::ExecutionSite;
use quorate_ring::NodeId;
use quorate_schedule::{Gate, GateFailure, Impact, JobEvent, NodePhase, Outcome};
use std::collections::BTreeMap;
use tokio::task::JoinSet;

/// The task of each watched node. It ends when its set is dropped.
pub(super) type ProcessWatches = BTreeMap<NodeId, (Expectation, JoinSet<()>)>;

impl Driver {
    /// Creates a watch. `after_stop` applies if the stage may stop or start Cassandra.
    pub(super) fn process_watch(&self, node: NodeId, after_stop: Expectation) -> ProcessWatch {
        let policy = self.scheduler.job().policy();
        let stays_up = policy.impact == Impact::Load && policy.change.is_none();
        let expectation = if stays_up { Expectation::Running } else { after_stop };
        let runs_on_node = self.definition.execution_site == ExecutionSite::Node;
        let departure = policy.change.as_ref().filter(|change| change.is_departure());
        let probe = ProcessProbe {
            node,
            locator: self.locator.clone(),
            cluster: self.deps.cluster.clone(),
            transport: runs_on_node.then(|| self.deps.transport.clone()),
            conf_dir: self.definition.conf_dir().map(str::to_owned),
            departs: departure.is_some_and(|change| !change.has_coordinator()),
            needs_clients: policy.all_gates().any(|gate| gate == Gate::Serving),
        };
        let started_at = self.scheduler.job().nodes().get(&node).and_then(|run| run.started_at);
        let started_at = started_at.unwrap_or_else(|| self.now());
        ProcessWatch::new(probe, self.journal.clone(), expectation, started_at)
    }

    /// Starts and ends the watches, so that they match the job's state.
    pub(super) fn update_process_watches(&mut self) {
        if self.scheduler.job().policy().stops_for_maintenance() {
            return self.process_watches.clear();
        }
        let expectation = match self.scheduler.job().cancelled() {
            Some(_) => Expectation::Running,
            None => Expectation::StartsLater,
        };
        let nodes = self.scheduler.job().nodes();
        let confirming =
            |node: &NodeId| nodes.get(node).filter(|run| run.phase == NodePhase::Confirming);
        self.process_watches
            .retain(|node, (expected, _)| *expected == expectation && confirming(node).is_some());
        for node in self.scheduler.watched() {
            let Some(run) = confirming(&node) else { continue };
            let may_be_down = run.gate.as_ref().is_some_and(GateFailure::may_be_down);
            let may_be_closed = run.gate == Some(GateFailure::NotServing);
            if !(may_be_down || may_be_closed) || self.process_watches.contains_key(&node) {
                continue;
            }
            let (mut watch, mut task) = (self.process_watch(node, expectation), JoinSet::new());
            let (messages, attempt) = (self.messages.clone(), run.attempt);
            task.spawn(async move {
                let (code, cause) = watch.until_failed(!watch.departs()).await;
                let message = format!("after the command, {cause}");
                let failure = Outcome::failed(code, message);
                let event = JobEvent::CassandraEnded { node, attempt, failure };
                // The loop may be gone after a detach.
                let _ = messages.send(DriverMessage::Event(event));
            });
            self.process_watches.insert(node, (expectation, task));
        }
    }
}
