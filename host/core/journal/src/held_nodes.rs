//! Tracks which nodes are held, by what and since when, for the notices about them.
use quorate_ring::NodeId;
use quorate_schedule::{GateFailure, HoldReason};
use std::collections::BTreeMap;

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

/// The nodes of a job that are held.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holds {
    nodes: BTreeMap<NodeId, Hold>,
    /// The job starts no further node, because of the operator or for a cause that was reported
    /// otherwise. Nodes that wait for their start then need no notice.
    halted: bool,
}

impl Holds {
    /// Marks a node as held. A node that was held already keeps its earlier time.
    pub(crate) fn hold(&mut self, node: NodeId, cause: HoldCause, awaits_start: bool, at: u64) {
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
    /// journalled. Connection holds are dropped: the new process reports those itself.
    pub(crate) fn on_runner_started(&mut self, same_run: bool, at: u64) {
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
            if let Some(hold) = self.nodes.get_mut(node) {
                hold.is_notified = true;
            }
        }
    }

    /// Returns the held nodes that still need a notice, each with the start of its hold.
    pub(crate) fn unnotified(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let needs_notice =
            move |hold: &Hold| !(hold.is_notified || self.halted && hold.awaits_start);
        let unnotified = self.nodes.iter().filter(move |(_, hold)| needs_notice(hold));
        unnotified.map(|(node, hold)| (*node, hold.since))
    }

    /// Returns the nodes for which the job has waited since a time, or longer.
    pub(crate) fn held_since(&self, at: u64) -> impl Iterator<Item = NodeId> {
        let counts = move |hold: &Hold| hold.since <= at && !(self.halted && hold.awaits_start);
        self.nodes.iter().filter(move |(_, hold)| counts(hold)).map(|(node, _)| *node)
    }

    pub(crate) fn cause(&self, node: NodeId) -> Option<&HoldCause> {
        self.nodes.get(&node).map(|hold| &hold.cause)
    }
}
