//! The job's side of stages that change the ring: their order, their stops and their confirmation.
use super::Job;
use crate::{GateFailure, HoldReason, NodePhase, NodeRun, Outcome, Round, StageChange, StopCause};
use alloc::{collections::BTreeSet, format, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// Returns the members of the ring, and the nodes that the job brings into it or takes out. They
    /// are sorted by data center, rack and address.
    pub fn sorted_nodes(&self) -> Vec<NodeId> {
        let outside = self.topology.gone.iter().copied().filter(|id| !self.has_left_unplanned(*id));
        self.topology.sorted(self.topology.ids().chain(outside))
    }

    /// Returns `true` if the ring does not list the node, and the job's plan does not expect that.
    pub(super) fn has_left_unplanned(&self, node: NodeId) -> bool {
        self.topology.gone.contains(&node) && !self.policy.changes_membership_of(node)
    }

    /// Returns the present stage's change if it takes a node out of the ring. The observers alone
    /// confirm such a change.
    pub(super) fn departure(&self) -> Option<&StageChange> {
        self.policy.change.as_ref().filter(|change| change.is_departure())
    }

    /// Returns `true` if the present stage's departure decides when the node is confirmed.
    pub(super) fn awaits_departure(&self, node: NodeId) -> bool {
        self.departure().is_some() && self.is_in_stage(node)
    }

    /// Returns the nodes on which the present stage may have begun its change.
    pub(super) fn started_changes(&self) -> BTreeSet<NodeId> {
        match self.policy.change {
            Some(_) => &self.out_nodes() | &self.state.retried,
            None => BTreeSet::new(),
        }
    }

    /// Returns `true` if the present stage still needs a node that the ring does not list: the node
    /// is about to join, or its own run has taken it out.
    pub(super) fn is_absent_by_plan(&self, node: NodeId, run: &NodeRun) -> bool {
        let is_abandoned =
            self.is_dropped(node) || matches!(run.outcome, Some(Outcome::Skipped(_)));
        self.policy.change.as_ref().is_some_and(|change| match change.departing_node(node) {
            Some(departing) => departing == node && self.started_changes().contains(&node),
            None => self.topology.new_hosts.contains(&node) && !is_abandoned,
        })
    }

    /// Returns the node whose turn it is to change the ring: one that is out, or else the first
    /// that waits.
    pub(super) fn next_to_change(&self, waiting: &[NodeId]) -> Option<NodeId> {
        self.policy.change.as_ref()?;
        let retried = || waiting.iter().copied().find(|id| self.state.nodes[id].out);
        self.active_nodes().next().or_else(retried).or(waiting.first().copied())
    }

    /// Stops the job after a change that failed or was given up, whatever `--max-failures` allows.
    /// Cassandra may still carry it out, before any observer shows that.
    pub(super) fn stop_after_failed_change(&mut self, now: u64) {
        if self.policy.change.is_none() || self.state.stopping.is_some() {
            return;
        }
        let is_recent =
            |id: NodeId| self.state.nodes[&id].ended_at >= Some(self.state.run_started_at);
        let failed = (self.in_phase(NodePhase::Failed).filter(|id| self.is_in_stage(*id)))
            .find(|id| !self.is_dropped(*id) || is_recent(*id));
        if let Some(node) = failed {
            let address = self.topology.node(node).address;
            let text = format!("the topology change on {address} did not finish");
            self.stop(StopCause::ChangeRefused(text), now);
        }
    }

    /// Stops the job if a fresh round shows that the next change cannot start, however long it
    /// waits.
    pub(super) fn stop_if_change_is_refused(&mut self, now: u64) {
        if self.policy.change.is_none() || self.stale_round_hold(now).is_some() {
            return;
        }
        let refusal = self.holds.values().find_map(|reason| {
            let HoldReason::RingChange(violation) = reason else { return None };
            violation.is_permanent().then(|| violation.text(&self.topology))
        });
        if let Some(text) = refusal {
            self.stop(StopCause::ChangeRefused(text), now);
        }
    }

    /// Checks that the change of the run on `node` is done. `health` is the result of its gates.
    pub(super) fn check_change(
        &self,
        round: &Round,
        node: NodeId,
        health: Result<(), GateFailure>,
    ) -> Result<(), GateFailure> {
        let change = self.policy.change.as_ref().filter(|_| self.is_in_stage(node));
        let (Some(change), Some(before)) = (change, &self.first_topology) else { return health };
        let run = &self.state.nodes[&node];
        let is_abandoned = matches!(run.phase, NodePhase::Failed | NodePhase::Waiting)
            || matches!(run.outcome, Some(Outcome::Skipped(_)));
        match change.is_departure() {
            true => change.check_departure(&self.topology, round, node, is_abandoned),
            false => {
                health.and_then(|()| change.check_arrival(before, &self.topology, round, node))
            }
        }
    }
}
