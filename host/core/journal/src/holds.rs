//! Which nodes are held, by what, and since when, as far as that is worth telling.
use quorate_ring::NodeId;
use quorate_schedule::{GateFailure, Reason};
use std::collections::BTreeMap;

/// What holds a node until somebody does something about it, or the cluster changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeldBy {
    /// It isn't started, or its command may not go on.
    Reason(Reason),
    /// It isn't confirmed.
    Gate(GateFailure),
    /// In the middle of its command it isn't reached, or what it prints can't be kept here: the
    /// line that said so.
    Connection(String),
    /// It was told to go down, and isn't back.
    Reboot,
}

/// A node that is held.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Hold {
    by: HeldBy,
    since: u64,
    /// A notice names it.
    is_told: bool,
    /// It waits for its start: nothing of the job is under way there.
    waits: bool,
}

/// The nodes of a job that are held.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holds {
    nodes: BTreeMap<NodeId, Hold>,
    /// No further node is started, because of a person or of what was told otherwise: that a node
    /// waits for its start is no news then.
    stands: bool,
}

impl Holds {
    /// A node is held. Where it was before, it is so since then.
    pub(crate) fn hold(&mut self, node: NodeId, by: HeldBy, waits: bool, at: u64) {
        let new = Hold { by: by.clone(), since: at, is_told: false, waits };
        let hold = self.nodes.entry(node).or_insert(new);
        // The connection to a node that is to go down has to break.
        if !(hold.by == HeldBy::Reboot && matches!(by, HeldBy::Connection(_))) {
            (hold.by, hold.waits) = (by, waits);
        }
    }

    pub(crate) fn free(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    /// The node is reached.
    pub(crate) fn reached(&mut self, node: NodeId) {
        self.free_from(node, |by| matches!(by, HeldBy::Connection(_)));
    }

    /// The node's action has ended.
    pub(crate) fn ended(&mut self, node: NodeId) {
        self.free_from(node, |by| matches!(by, HeldBy::Connection(_) | HeldBy::Reboot));
    }

    fn free_from(&mut self, node: NodeId, is_over: impl Fn(&HeldBy) -> bool) {
        if self.nodes.get(&node).is_some_and(|hold| is_over(&hold.by)) {
            self.free(node);
        }
    }

    /// Another process has the job. Of what still holds only changes are written down; but whether
    /// it reaches a node it says itself.
    pub(crate) fn taken_up(&mut self, same_run: bool, at: u64) {
        self.nodes.retain(|_, hold| !matches!(hold.by, HeldBy::Connection(_)));
        for hold in self.nodes.values_mut() {
            // The clock may have been set back.
            hold.since = hold.since.min(at);
            if !same_run {
                // Whoever took it up has seen what holds.
                (hold.since, hold.is_told) = (at, false);
            }
        }
    }

    /// Whether the job starts no further node. Once it does again, whoever waits for that does so
    /// from then on: who had it go on has seen why.
    pub(crate) fn stands(&mut self, stands: bool, at: u64) {
        if std::mem::replace(&mut self.stands, stands) && !stands {
            for hold in self.nodes.values_mut().filter(|hold| hold.waits) {
                (hold.since, hold.is_told) = (at, false);
            }
        }
    }

    /// A notice names these.
    pub(crate) fn told(&mut self, nodes: &[NodeId]) {
        for node in nodes {
            if let Some(hold) = self.nodes.get_mut(node) {
                hold.is_told = true;
            }
        }
    }

    /// Those that no notice names and that are worth one, and since when they are held.
    pub(crate) fn untold(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let is_news = move |hold: &Hold| !(hold.is_told || self.stands && hold.waits);
        let untold = self.nodes.iter().filter(move |(_, hold)| is_news(hold));
        untold.map(|(node, hold)| (*node, hold.since))
    }

    pub(crate) fn by(&self, node: NodeId) -> Option<&HeldBy> {
        self.nodes.get(&node).map(|hold| &hold.by)
    }
}
