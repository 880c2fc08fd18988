//! The connection between a run and the driver: messages to it, and its news for the run.
use quorate_ring::NodeId;
use quorate_schedule::{Event, GateFailure, Outcome};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};
use tokio::sync::{mpsc::UnboundedSender, oneshot, watch};

/// What a node's run tells the loop.
pub(crate) enum Note {
    /// Something for the job.
    Event(Event),
    /// The command of this attempt ended; `unknown`: it isn't known what it did.
    Ended { node: NodeId, attempt: u32, outcome: Outcome, unknown: bool },
    /// Wake this run when the node is healthy.
    Healthy(NodeId, oneshot::Sender<()>),
    /// Tell this run which gate of the node failed last.
    WhichGate(NodeId, oneshot::Sender<Option<GateFailure>>),
    /// Wake this run when the guard lets it touch the node again.
    GoOn(NodeId, oneshot::Sender<()>),
    /// The check with this number has found actions of other jobs on these nodes.
    OtherActions(u32, BTreeSet<NodeId>),
    /// Wake this run when it has these replicas.
    Claims(NodeId, BTreeSet<NodeId>, oneshot::Sender<()>),
    /// Tell this run the arguments that people have changed.
    Tunables(oneshot::Sender<BTreeMap<String, Value>>),
    /// This run can't go on, and why, as a code and in words: end it.
    CutShort(NodeId, &'static str, String),
    /// The journal can't be written any more.
    Broken(quorate_ports::StoreError),
}

/// A run's end of the channels to the driver.
#[derive(Clone)]
pub(crate) struct DriverLink {
    pub(crate) notes: UnboundedSender<Note>,
    /// Changes when a node comes under suspicion. Never marked as seen.
    pub(crate) suspects: watch::Receiver<Vec<NodeId>>,
    /// See [`quorate_schedule::Job::must_ask`].
    pub(crate) must_ask: watch::Receiver<BTreeSet<NodeId>>,
    /// The number of times that this machine has been suspended.
    pub(crate) slept: Arc<AtomicU32>,
}

impl DriverLink {
    /// Sends a message. If the driver is gone, so is the job, and the message is dropped.
    pub(super) fn send(&self, note: Note) {
        let _ = self.notes.send(note);
    }

    pub(super) fn event(&self, event: Event) {
        self.send(Note::Event(event));
    }

    /// Sends a message upon which the driver cancels the run, and waits for that.
    pub(super) async fn end_run(&self, note: Note) -> ! {
        self.send(note);
        std::future::pending().await
    }

    /// Returns `true` if a node has come under suspicion since the run began.
    pub(super) fn has_new_suspect(&self) -> bool {
        self.suspects.borrow().has_changed()
    }

    /// Returns `true` if an outage began after this node's run was allowed, and the guard objects.
    pub(super) fn must_ask(&self, node: NodeId) -> bool {
        self.must_ask.borrow().contains(&node)
    }

    /// Returns the number of suspends so far. A suspend voids every earlier admission.
    pub(super) fn suspends(&self) -> u32 {
        self.slept.load(Ordering::Relaxed)
    }
}
