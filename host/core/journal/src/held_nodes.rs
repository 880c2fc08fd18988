//! Tracks which nodes are held, by what and since when, for the notices about them.
use crate::StreamState;
use quorate_ring::NodeId;
use quorate_schedule::{GateFailure, HoldReason};
use std::collections::{BTreeMap, BTreeSet};

/// Something that holds a node until the operator acts or the cluster changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldCause {
    /// The node is not started, or its command may not continue.
    Reason(HoldReason),
    /// The node is not confirmed.
    Gate(GateFailure),
    /// In the middle of its command, the node is unreachable or its output cannot be stored. Holds
    /// the message that reported it.
    Connection(String),
    /// The node was told to reboot, and is not back.
    Reboot,
    /// The streams of the node's run have stalled. Holds the description of the stall.
    Stall(String),
}

/// A node that is held.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Hold {
    cause: HoldCause,
    since: u64,
    /// A notice has reported the hold.
    is_notified: bool,
    /// The node waits for its start: nothing of the job runs there.
    awaits_start: bool,
}

impl Hold {
    /// Returns when the hold needs a notice. A stall has had its own waiting time.
    fn due_at(&self, after_ms: u64) -> u64 {
        let is_stall = matches!(self.cause, HoldCause::Stall(_));
        self.since.saturating_add(if is_stall { 0 } else { after_ms })
    }
}

/// The nodes of a job that are held.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holds {
    nodes: BTreeMap<NodeId, Hold>,
    /// The nodes whose run streams. They may fail their gates for days, which needs no notice.
    streaming: BTreeSet<NodeId>,
    /// The stalls among them. A stall hides the node's other hold.
    stalls: BTreeMap<NodeId, Hold>,
    /// The job starts no further node, because of the operator or for a cause that was reported
    /// otherwise. Nodes that wait for their start then need no notice.
    halted: bool,
}

impl Holds {
    /// Marks a node as held. A node that was held already keeps its earlier time.
    pub(crate) fn hold(&mut self, node: NodeId, cause: HoldCause, awaits_start: bool, at: u64) {
        if self.streaming.contains(&node) {
            // The time at a gate was excused, so it does not count for another cause.
            self.free_if(node, |cause| matches!(cause, HoldCause::Gate(_)));
        }
        let new = Hold { cause: cause.clone(), since: at, is_notified: false, awaits_start };
        let hold = self.nodes.entry(node).or_insert(new);
        // A reboot is expected to break the connection.
        if !(hold.cause == HoldCause::Reboot && matches!(cause, HoldCause::Connection(_))) {
            (hold.cause, hold.awaits_start) = (cause, awaits_start);
        }
    }

    pub(crate) fn free(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    /// Sets the state of a node's streams. The wait for its gates begins when the streams end.
    pub(crate) fn set_streams(&mut self, node: NodeId, state: &StreamState, at: u64) {
        self.stalls.remove(&node);
        if let StreamState::Stalled(text) = state {
            let cause = HoldCause::Stall(text.clone());
            let stall = Hold { cause, since: at, is_notified: false, awaits_start: false };
            self.stalls.insert(node, stall);
        }
        if *state != StreamState::Idle {
            self.streaming.insert(node);
        } else if self.streaming.remove(&node)
            && let Some(hold) = self.nodes.get_mut(&node)
            && matches!(hold.cause, HoldCause::Gate(_))
        {
            (hold.since, hold.is_notified) = (at, false);
        }
    }

    pub(crate) fn retain_streams(&mut self, is_kept: impl Fn(NodeId) -> bool, at: u64) {
        for node in Vec::from_iter(self.streaming.iter().copied().filter(|node| !is_kept(*node))) {
            self.set_streams(node, &StreamState::Idle, at);
        }
    }

    /// Ends a hold that a broken connection caused.
    pub(crate) fn on_reached(&mut self, node: NodeId) {
        self.free_if(node, |cause| matches!(cause, HoldCause::Connection(_)));
    }

    /// Ends a hold that a broken connection or a reboot caused.
    pub(crate) fn on_action_ended(&mut self, node: NodeId) {
        self.free_if(node, |cause| matches!(cause, HoldCause::Connection(_) | HoldCause::Reboot));
    }

    fn free_if(&mut self, node: NodeId, applies: impl Fn(&HoldCause) -> bool) {
        if self.nodes.get(&node).is_some_and(|hold| applies(&hold.cause)) {
            self.free(node);
        }
    }

    /// Handles a new process running the job. Holds persist, since only their changes are
    /// journalled. Connection holds and streams are dropped: the new process reports those itself.
    pub(crate) fn on_runner_started(&mut self, same_run: bool, at: u64) {
        self.retain_streams(|_| false, at);
        self.nodes.retain(|_, hold| !matches!(hold.cause, HoldCause::Connection(_)));
        for hold in self.nodes.values_mut() {
            // The clock may have been set back.
            hold.since = hold.since.min(at);
            if !same_run {
                // The operator who continued the job has seen its holds.
                (hold.since, hold.is_notified) = (at, false);
            }
        }
    }

    /// Sets whether the job starts no further node. When starts resume, the holds of waiting nodes
    /// are timed afresh: the operator who resumed the job has seen them.
    pub(crate) fn halted(&mut self, is_halted: bool, at: u64) {
        if std::mem::replace(&mut self.halted, is_halted) && !is_halted {
            for hold in self.nodes.values_mut().filter(|hold| hold.awaits_start) {
                (hold.since, hold.is_notified) = (at, false);
            }
        }
    }

    /// Marks these nodes as reported by a notice.
    pub(crate) fn mark_notified(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            if let Some(hold) = self.stalls.get_mut(node).or(self.nodes.get_mut(node)) {
                hold.is_notified = true;
            }
        }
    }

    /// Returns the holds that the operator must learn of if they last, stalls first.
    fn reportable(&self) -> impl Iterator<Item = (&NodeId, &Hold)> {
        let is_excused = move |node: &NodeId, hold: &Hold| {
            self.halted && hold.awaits_start
                || self.stalls.contains_key(node)
                || self.streaming.contains(node) && matches!(hold.cause, HoldCause::Gate(_))
        };
        let others = self.nodes.iter().filter(move |(node, hold)| !is_excused(node, hold));
        self.stalls.iter().chain(others)
    }

    /// Returns the held nodes that still need a notice, each with the time when that is due.
    pub(crate) fn unnotified(&self, after_ms: u64) -> impl Iterator<Item = (NodeId, u64)> {
        let unnotified = self.reportable().filter(|(_, hold)| !hold.is_notified);
        unnotified.map(move |(node, hold)| (*node, hold.due_at(after_ms)))
    }

    /// Returns the nodes whose notice is due or was sent.
    pub(crate) fn overdue(&self, after_ms: u64, now: u64) -> impl Iterator<Item = NodeId> {
        let overdue = self.reportable().filter(move |(_, hold)| hold.due_at(after_ms) <= now);
        overdue.map(|(node, _)| *node)
    }

    pub(crate) fn cause(&self, node: NodeId) -> Option<&HoldCause> {
        self.stalls.get(&node).or(self.nodes.get(&node)).map(|hold| &hold.cause)
    }
}
