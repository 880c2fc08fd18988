//! Runs that wait between two actions until the guard admits them again, and how the guard counts
//! their nodes meanwhile.
use crate::{ClearedBy, Guard, HoldReason, Job, NodePhase, OutCause, Outages};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::NodeId;

/// The runs that have asked for readmission.
#[derive(Clone, Debug, Default)]
pub(super) struct Readmissions {
    /// Nodes whose interrupted command waits for readmission.
    awaiting: BTreeSet<NodeId>,
    /// When each node was readmitted.
    readmitted_at: BTreeMap<NodeId, u64>,
    /// Runs that the job may leave as they are, for as long as they await readmission.
    safe_to_interrupt: BTreeSet<NodeId>,
    /// For each node that is down, how many rounds in a row have shown that.
    rounds_down: BTreeMap<NodeId, u8>,
    /// When a run last found Cassandra running on a node that is shown as down.
    returned_at: u64,
}

impl Readmissions {
    /// Notes that a run asks for readmission. If its node is shown as down, it may have come back
    /// since that round, which therefore admits nothing any more.
    pub(super) fn request(&mut self, node: NodeId, is_down: bool, now: u64) {
        self.awaiting.insert(node);
        self.safe_to_interrupt.remove(&node);
        self.rounds_down.remove(&node);
        if is_down {
            self.returned_at = now;
        }
    }

    pub(super) fn withdraw(&mut self, node: NodeId) {
        self.awaiting.remove(&node);
    }

    pub(super) fn readmit(&mut self, node: NodeId, now: u64) {
        self.awaiting.remove(&node);
        self.readmitted_at.insert(node, now);
    }

    pub(super) fn note_safe_to_interrupt(&mut self, node: NodeId) {
        self.safe_to_interrupt.insert(node);
    }

    /// Counts a round in which every observer showed these nodes as down.
    pub(super) fn count_down_round(&mut self, down: &BTreeSet<NodeId>, queried_at: u64) {
        self.rounds_down.retain(|node, _| down.contains(node));
        // An older round does not know that a node has come back.
        if queried_at >= self.returned_at {
            for node in down {
                let rounds = self.rounds_down.entry(*node).or_default();
                *rounds = rounds.saturating_add(1);
            }
        }
    }

    pub(super) fn awaiting(&self) -> &BTreeSet<NodeId> {
        &self.awaiting
    }

    pub(super) fn readmitted_at(&self, node: NodeId) -> Option<u64> {
        self.readmitted_at.get(&node).copied()
    }

    /// Returns `true` if a round queried at `queried_at` shows every node that is known to be back.
    pub(super) fn trusts_round(&self, queried_at: u64) -> bool {
        queried_at >= self.returned_at
    }

    /// Returns the nodes that await readmission and are serving meanwhile.
    pub(super) fn serving(&self, job: &Job) -> impl Iterator<Item = NodeId> {
        let up = self.awaiting.iter().copied().filter(|id| !job.not_up().contains_key(id));
        up.filter(|id| !job.state().suspects.contains_key(id))
    }

    /// Returns `true` if the node has a running command and does not count as down. One view may be
    /// wrong or old, and the command would then stop a node that serves. So the node is exempt from
    /// the guard and the lease only after two rounds in a row since it asked for readmission.
    pub(super) fn may_still_serve(&self, job: &Job, node: NodeId) -> bool {
        let is_down = self.awaiting.contains(&node)
            && self.rounds_down.get(&node).is_some_and(|rounds| *rounds >= 2);
        job.phase(node) == Some(NodePhase::Running) && !is_down
    }

    /// Returns `true` if the node's run awaits readmission, and may be left as it is.
    pub(super) fn may_interrupt(&self, node: NodeId) -> bool {
        self.awaiting.contains(&node) && self.safe_to_interrupt.contains(&node)
    }

    /// Returns the runs that only this job's other nodes block, and that it may interrupt.
    pub(super) fn blocked_by_job(
        &self,
        job: &Job,
        holds: &BTreeMap<NodeId, HoldReason>,
    ) -> BTreeSet<NodeId> {
        let is_blocked = |id: &NodeId| {
            self.safe_to_interrupt.contains(id)
                && holds.get(id).is_some_and(|reason| reason.cleared_by() == ClearedBy::ThisJob)
        };
        self.serving(job).filter(is_blocked).collect()
    }

    /// Makes `outages` count the nodes that are out now.
    pub(super) fn refresh_outages(&self, job: &Job, guard: &Guard, outages: &mut Outages) {
        let mut out = job.out_by_job();
        // A node that restarted with a new host id owns ranges under that id, without their data.
        let others = out
            .iter()
            .filter_map(|(id, cause)| Some((job.topology().successor_of(*id)?, cause.clone())));
        out.extend(others.collect::<Vec<_>>());
        for (node, suspicion) in &job.state().suspects {
            out.entry(*node).or_insert(OutCause::Suspected(*suspicion));
        }
        let down = job.down().iter().copied().filter(|id| !self.may_still_serve(job, *id));
        outages.update(guard, job.not_up(), &down.collect(), out);
        outages.changes_started = job.started_changes();
    }

    /// Refreshes `outages`, without the nodes that are up and await readmission. If those counted
    /// as out, two of them would wait for each other for ever.
    pub(super) fn refresh_outages_for_readmission(
        &self,
        job: &Job,
        guard: &Guard,
        outages: &mut Outages,
    ) {
        self.refresh_outages(job, guard, outages);
        self.serving(job).for_each(|node| outages.mark_back(guard, node));
    }
}
