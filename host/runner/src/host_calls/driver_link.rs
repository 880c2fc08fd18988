//! The channels between a run and the driver: messages to the driver, and the state it publishes.
use super::token_ranges::PrimaryRanges;
use crate::{machine_directory::MachineStatus, repair_progress::StageNodes};
use quorate_contract::RunResult;
use quorate_ring::NodeId;
use quorate_schedule::{GateFailure, JobEvent, Outcome};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};
use tokio::sync::{mpsc::UnboundedSender, oneshot, watch};

/// A message from a run or a background task to the driver's loop.
pub(crate) enum DriverMessage {
    /// An event for the job.
    Event(JobEvent),
    /// The command of this attempt ended. `unknown` is set if its effect on the node is not known.
    RunEnded {
        node: NodeId,
        attempt: u32,
        outcome: Outcome,
        unknown: bool,
        result: Option<RunResult>,
    },
    /// Wake this run when the node is healthy.
    WaitHealthy(NodeId, oneshot::Sender<()>),
    /// Send this run the node's last gate failure.
    QueryFailedGate(NodeId, oneshot::Sender<Option<GateFailure>>),
    /// Wake this run when the guard lets it touch the node again.
    Readmit(NodeId, oneshot::Sender<()>),
    /// The check with this number has found actions of other jobs on these nodes.
    OtherActions(u32, BTreeSet<NodeId>),
    /// The check with this number has found these nodes in maintenance.
    Marked(u32, BTreeSet<NodeId>),
    /// Wake this run when it has these replicas.
    ClaimReplicas(NodeId, BTreeSet<NodeId>, oneshot::Sender<()>),
    /// Send this run the arguments that operators have changed.
    QueryTunables(oneshot::Sender<BTreeMap<String, Value>>),
    /// Send this run the nodes of the stage, and the ranges of the newest topology.
    QueryStage(oneshot::Sender<(StageNodes, Arc<PrimaryRanges>)>),
    /// Send this run what the job knows of the node's machine.
    QueryMachine(NodeId, oneshot::Sender<MachineStatus>),
    /// End this run, which cannot continue. Holds an error code and a message.
    AbortRun(NodeId, &'static str, String),
    /// The journal can't be written any more.
    JournalFailed(quorate_ports::StoreError),
}

/// A run's end of the channels to the driver.
#[derive(Clone)]
pub(crate) struct DriverLink {
    pub(crate) notes: UnboundedSender<DriverMessage>,
    /// Changes when a node comes under suspicion. Never marked as seen.
    pub(crate) suspects: watch::Receiver<Vec<NodeId>>,
    /// See [`quorate_schedule::Scheduler::needs_readmission`].
    pub(crate) must_ask: watch::Receiver<BTreeSet<NodeId>>,
    /// See [`quorate_schedule::Scheduler::admitted_while_down`].
    pub(crate) admitted_down: watch::Receiver<BTreeSet<NodeId>>,
    /// The number of times that this machine has been suspended.
    pub(crate) slept: Arc<AtomicU32>,
}

impl DriverLink {
    /// Sends a message. If the driver is gone, so is the job, and the message is dropped.
    pub(super) fn send(&self, note: DriverMessage) {
        let _ = self.notes.send(note);
    }

    pub(super) fn event(&self, event: JobEvent) {
        self.send(DriverMessage::Event(event));
    }

    /// Sends a message that makes the driver cancel the run, and waits for the cancellation.
    pub(super) async fn end_run(&self, note: DriverMessage) -> ! {
        self.send(note);
        std::future::pending().await
    }

    /// Returns `true` if a new outage forbids the run's first action. The guard is asked again only
    /// for outages near the node, so a run that depends on the whole ring yields to any suspect.
    pub(super) fn is_start_revoked(&self, node: NodeId, needs_whole_ring: bool) -> bool {
        self.must_ask(node) || needs_whole_ring && self.suspects.borrow().has_changed()
    }

    /// Returns `true` if an outage began after this node's run was allowed, and the guard objects.
    pub(super) fn must_ask(&self, node: NodeId) -> bool {
        self.must_ask.borrow().contains(&node)
    }

    /// Returns `true` if the guard allowed this node's run only because the node was down.
    pub(super) fn was_admitted_down(&self, node: NodeId) -> bool {
        self.admitted_down.borrow().contains(&node)
    }

    /// Returns the number of suspends so far. A suspend voids every earlier admission.
    pub(super) fn suspends(&self) -> u32 {
        self.slept.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::mpsc::unbounded_channel;

    #[test]
    fn tolerated_suspect_revokes_only_starts_that_need_the_whole_ring() {
        let suspects = watch::Sender::new(Vec::new());
        let must_ask = watch::Sender::new(BTreeSet::new());
        let link = DriverLink {
            notes: unbounded_channel().0,
            suspects: suspects.subscribe(),
            must_ask: must_ask.subscribe(),
            admitted_down: watch::channel(BTreeSet::new()).1,
            slept: Arc::default(),
        };
        let revoked =
            || [false, true].map(|whole_ring| link.is_start_revoked(NodeId(0), whole_ring));
        assert_eq!(revoked(), [false, false]);
        suspects.send_replace(vec![NodeId(1)]);
        assert_eq!(revoked(), [false, true]);
        must_ask.send_replace(BTreeSet::from([NodeId(0)]));
        assert_eq!(revoked(), [true, true]);
    }
}
