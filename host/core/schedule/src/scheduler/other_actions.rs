//! Nodes on which an action of another job still runs, or on which an operator works.
use crate::{Guard, Job};
use alloc::collections::BTreeSet;
use quorate_ring::NodeId;

/// The result of the checks for other jobs' actions.
#[derive(Clone, Debug, Default)]
pub(super) struct OtherActions {
    /// Nodes on which an action of another job runs.
    occupied: BTreeSet<NodeId>,
    /// The nodes are being checked for such actions.
    is_checking: bool,
    /// Nodes in maintenance.
    marked: BTreeSet<NodeId>,
    /// The maintenance marks are being read.
    awaits_marks: bool,
    /// When such an action was last seen to have ended.
    freed_at: u64,
}

impl OtherActions {
    pub(super) fn occupied(&self) -> &BTreeSet<NodeId> {
        &self.occupied
    }

    pub(super) fn marked(&self) -> &BTreeSet<NodeId> {
        &self.marked
    }

    pub(super) fn await_marks(&mut self) {
        self.awaits_marks = true;
    }

    pub(super) fn set_marked(&mut self, nodes: BTreeSet<NodeId>) {
        (self.marked, self.awaits_marks) = (nodes, false);
    }

    /// Begins a check, and returns the nodes to check.
    pub(super) fn begin_check(&mut self, job: &Job) -> BTreeSet<NodeId> {
        self.is_checking = true;
        let mut scheduling = None;
        let guard = match job.scheduling() {
            Some(scheduling) => &scheduling.guard,
            None => scheduling.insert(Guard::new(job.topology(), job.policy())),
        };
        let mut is_near = alloc::vec![false; job.topology().nodes.len()];
        for node in job.targets().iter().flat_map(|target| guard.neighbourhood(*target)) {
            is_near[node.index()] = true;
        }
        job.topology().ids().filter(|id| is_near[id.index()]).collect()
    }

    pub(super) fn end_check(&mut self, nodes: BTreeSet<NodeId>, now: u64) {
        // The last thing that an action did may have been to stop its node.
        if !self.occupied.is_subset(&nodes) {
            self.freed_at = now;
        }
        (self.occupied, self.is_checking) = (nodes, false);
    }

    /// Notes that another job may have been at work until now.
    pub(super) fn distrust_rounds_before(&mut self, now: u64) {
        self.freed_at = now;
    }

    /// Returns `true` if a round queried at `queried_at` shows all that other jobs' actions did.
    pub(super) fn trusts_round(&self, queried_at: u64) -> bool {
        !self.is_checking && !self.awaits_marks && queried_at >= self.freed_at
    }
}
