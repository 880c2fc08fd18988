//! Changes that the guard did not know when it allowed a run: nodes that go down later, a down node
//! that comes back, and a new topology.
use super::{observations::Observations, readmissions::Readmissions};
use crate::{Job, NodePhase, Verdict, job::SchedulingState, may_start};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::{Liveness, NodeId, NodeMode, NodeStatus};

/// The runs whose admission may no longer hold.
#[derive(Clone, Debug, Default)]
pub(super) struct AffectedRuns {
    /// The outages that the job did not cause, at the last event. `None` before the first round.
    known: Option<BTreeSet<NodeId>>,
    /// Running nodes that an outage or a new topology affected after the guard allowed them, or
    /// that ask again.
    affected: BTreeSet<NodeId>,
    /// Those of them that the guard would not allow now.
    needs_readmission: BTreeSet<NodeId>,
    /// Running nodes that were allowed because they were down.
    admitted_down: BTreeSet<NodeId>,
}

impl AffectedRuns {
    pub(super) fn needs_readmission(&self) -> &BTreeSet<NodeId> {
        &self.needs_readmission
    }

    pub(super) fn admitted_down(&self) -> &BTreeSet<NodeId> {
        &self.admitted_down
    }

    /// Notes that the guard has allowed the node's run with all that is known now.
    pub(super) fn readmit(&mut self, node: NodeId, is_down: bool) {
        self.affected.remove(&node);
        self.needs_readmission.remove(&node);
        self.note_admission(node, is_down);
    }

    /// Notes whether the node was down when its run was allowed.
    pub(super) fn note_admission(&mut self, node: NodeId, is_down: bool) {
        match is_down {
            true => self.admitted_down.insert(node),
            false => self.admitted_down.remove(&node),
        };
    }

    /// Makes these runs ask before their next action. Lasts until the next event.
    pub(super) fn require_readmission(&mut self, nodes: &BTreeSet<NodeId>) {
        self.needs_readmission.extend(nodes);
    }

    pub(super) fn note_readmission_request(&mut self, node: NodeId) {
        self.affected.insert(node);
    }

    /// Marks the runs that only the old topology allowed. A running node may now share a range with
    /// a node that was already out, or with another running node.
    pub(super) fn note_new_topology(&mut self, job: &Job, refused: BTreeSet<NodeId>) {
        // A node that its own command removes from the ring would never be allowed again.
        let serves = |id: &NodeId| {
            !job.topology().gone.contains(id) && job.topology().node(*id).status.is_up_normal()
        };
        self.affected.extend(refused.into_iter().filter(serves));
    }

    /// Asks the guard again for every run that a new outage affects. Comes before the starts of
    /// the same event, which the guard decides with that outage known.
    pub(super) fn recheck(
        &mut self,
        job: &mut Job,
        observed: &Observations,
        readmissions: &Readmissions,
    ) {
        let new = self.new_outages(job, observed, readmissions);
        let (nodes, guards) = (job.nodes(), job.policy().is_guarded());
        let runs = |id: &NodeId| nodes.get(id).is_some_and(|run| run.phase == NodePhase::Running);
        self.affected.retain(|id| guards && runs(id));
        self.admitted_down.retain(|id| guards && runs(id));
        self.needs_readmission.clear();
        if !guards || new.is_empty() && self.affected.is_empty() {
            return;
        }
        job.with_scheduling(|job, SchedulingState { guard, outages, .. }| {
            readmissions.refresh_outages(job, guard, outages);
            let center = |id: NodeId| &job.topology().node(id).data_center;
            let is_affected = |node: &NodeId| {
                let mut others = new.iter().filter(|other| *other != node);
                others.any(|other| {
                    // `--max-out` counts the whole data center.
                    center(*other) == center(*node)
                        || guard.neighbourhood(*node).any(|id| id == *other)
                })
            };
            let affected: Vec<NodeId> =
                job.in_phase(NodePhase::Running).filter(is_affected).collect();
            self.affected.extend(affected);
            let is_held =
                |id: &NodeId| may_start(job.topology(), guard, outages, *id) != Verdict::Admit;
            self.needs_readmission = self.affected.iter().copied().filter(is_held).collect();
        });
    }

    /// Returns the nodes that have become out or suspect since the last event. The job's own nodes
    /// are no news: the guard counted them at their start. It does not count those that are held.
    fn new_outages(
        &mut self,
        job: &Job,
        observed: &Observations,
        readmissions: &Readmissions,
    ) -> Vec<NodeId> {
        if observed.rounds.queried_at().is_none() && self.known.is_none() {
            return Vec::new();
        }
        let is_counted = |id: &NodeId| {
            job.nodes().get(id).is_some_and(|run| run.out) && !readmissions.awaiting().contains(id)
        };
        let joins = Some(NodeStatus { liveness: Liveness::Up, mode: NodeMode::Joining });
        let not_up = job.not_up().iter().filter(|(_, status)| **status != joins);
        let shown = not_up.map(|(id, _)| id).chain(job.state().suspects.keys());
        let out: BTreeSet<NodeId> = shown.copied().filter(|id| !is_counted(id)).collect();
        let new = out.difference(self.known.as_ref().unwrap_or(&out)).copied().collect();
        self.known = Some(out);
        new
    }

    /// Returns the runs that wait between two actions because of a new outage. Their nodes are up.
    pub(super) fn held_by_outage(&self, readmissions: &Readmissions) -> BTreeSet<NodeId> {
        readmissions.awaiting() & &self.needs_readmission
    }
}

/// Returns the running nodes that the guard would allow now.
pub(super) fn allowed_runs(job: &mut Job, readmissions: &Readmissions) -> BTreeSet<NodeId> {
    if !job.policy().is_guarded() || job.count_in_phase(NodePhase::Running) == 0 {
        return BTreeSet::new();
    }
    job.with_scheduling(|job, SchedulingState { guard, outages, .. }| {
        readmissions.refresh_outages_for_readmission(job, guard, outages);
        let is_allowed =
            |id: &NodeId| may_start(job.topology(), guard, outages, *id) == Verdict::Admit;
        job.in_phase(NodePhase::Running).filter(is_allowed).collect()
    })
}
