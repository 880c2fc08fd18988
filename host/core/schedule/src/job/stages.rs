//! The progress of a job through its stages.
use super::Job;
use crate::{IllegalTransition, NodePhase, StagePolicy, StageRun, Transition};
use alloc::{collections::BTreeSet, string::String};
use quorate_contract::AfterFailure;
use quorate_ring::NodeId;

impl Job {
    /// The stages that have begun; none in a job without stages.
    pub fn stages(&self) -> &[StageRun] {
        &self.state.stages
    }

    /// The newest stage that has begun.
    pub fn stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len().checked_sub(1)?)
    }

    /// Returns `true` if the present stage says that the job cannot do without any of its nodes.
    pub fn needs_all_nodes(&self) -> bool {
        self.stage().is_some_and(|stage| stage.planned.needs_all_nodes)
    }

    /// The first stage that hasn't begun.
    pub fn next_stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len())
    }

    /// Whether the node is one of the present stage, and not merely left over from an earlier one.
    pub fn is_in_stage(&self, node: NodeId) -> bool {
        let selected = self.state.stages.last().is_none_or(|run| run.nodes.contains_key(&node));
        selected && self.state.nodes.contains_key(&node)
    }

    /// Returns how many targets are not in the present stage. Skipping one of its nodes does not
    /// change the number, so a replayed run gets the same value.
    pub fn left_out_of_stage(&self) -> u32 {
        let Some(run) = self.state.stages.last() else { return 0 };
        self.targets.len().saturating_sub(run.nodes.len()) as u32
    }

    /// Returns the node's position among the targets in the present stage, and their number. As
    /// for [`Self::left_out_of_stage`], a skip changes neither.
    pub fn place_in_stage(&self, node: NodeId) -> (u32, u32) {
        let (index, count) = match self.state.stages.last() {
            Some(run) => (run.nodes.range(..node).count(), run.nodes.len()),
            None => (self.targets.range(..node).count(), self.targets.len()),
        };
        (index as u32, count as u32)
    }

    /// Returns `true` if no later stage selects the node, because it was skipped by the operator or
    /// for being down.
    pub fn is_dropped(&self, node: NodeId) -> bool {
        self.state.dropped.contains(&node)
    }

    /// Returns `true` if `--retry-failed` applies to the node, should it have failed.
    pub fn may_retry(&self, node: NodeId) -> bool {
        self.is_in_stage(node) && !self.is_dropped(node)
    }

    /// The targets that later stages may select.
    pub fn targets_for_later_stages(&self) -> BTreeSet<NodeId> {
        let mut targets = self.remaining_targets();
        targets.retain(|id| self.policy.may_select_from(self.state.stages.len(), *id));
        targets
    }

    /// Returns the targets that are still part of the job, if it has a further stage.
    pub(super) fn remaining_targets(&self) -> BTreeSet<NodeId> {
        match self.next_stage() {
            Some(_) => (self.targets.difference(&self.state.dropped).copied())
                .filter(|id| !self.has_left_unplanned(*id))
                .collect(),
            None => BTreeSet::new(),
        }
    }

    /// Whether a stage is left, and no failure keeps it from beginning.
    pub fn has_pending_stage(&self) -> bool {
        self.next_stage().is_some() && !self.is_held_by_failure()
    }

    /// When the soak before the next stage is over, once the stage before it has ended. A failed
    /// health check begins it again.
    pub fn soaks_until(&self) -> Option<u64> {
        let soak = Some(self.next_stage()?.planned.soak_ms).filter(|ms| *ms > 0)?;
        let ended_at = self.state.stages.last()?.ended_at?;
        Some(ended_at.max(self.check_failed_at().unwrap_or(0)).saturating_add(soak))
    }

    pub(super) fn continues_after_failure(&self) -> bool {
        self.stage().is_some_and(|stage| stage.planned.after_failure == AfterFailure::GoOn)
    }

    pub(crate) fn is_held_by_failure(&self) -> bool {
        let holds = |node: NodeId| self.may_retry(node) && !self.has_left_unplanned(node);
        !self.continues_after_failure() && self.in_phase(NodePhase::Failed).any(holds)
    }

    /// Checks that a stage is part of the plan and runs only on targets. The journal may come from
    /// elsewhere.
    pub(super) fn check_stage(&self, transition: &Transition) -> Result<(), IllegalTransition> {
        let non_target = if let Transition::StageStarted { nodes } = transition {
            nodes.iter().find(|id| !self.targets.contains(id) || self.next_stage().is_none())
        } else if let Transition::StageReassigned { other, .. }
        | Transition::AfterRestart { node: other, .. }
        | Transition::Machine { node: other, .. } = transition
        {
            Some(other).filter(|id| !self.targets.contains(id))
        } else {
            None
        };
        let illegal = |node: &NodeId| IllegalTransition {
            transition: "stage-begun",
            node: *node,
            phase: None,
        };
        non_target.map(illegal).map_or(Ok(()), Err)
    }

    /// Applies the policy of a stage that has begun, for readers of the journal too. A stage
    /// without nodes changes nothing.
    pub(super) fn enter_stage(&mut self) {
        let Some(stage) = self.stage().filter(|_| self.state.has_unfinished_nodes()) else {
            return;
        };
        let is_free =
            !stage.affects_clients() && self.policy.stages.iter().any(StagePolicy::affects_clients);
        // `--stop-after` counts a node's last repair, its stop and its replacement as one start.
        let is_last_repair = stage.planned.claims
            && self.next_stage().is_some_and(StagePolicy::stops_for_replacement);
        let is_free = is_free || is_last_repair || stage.stops_for_replacement();
        (self.state.starts_are_free, self.state.risks_data) = (is_free, stage.planned.risks_data);
        self.policy.enter_stage(self.state.stages.len() - 1);
        self.scheduling = None;
    }

    /// Returns the index of the next stage that has a soak.
    pub(super) fn next_soak_index(&self) -> Result<usize, String> {
        let soaks = |index: &usize| self.policy.stages[*index].planned.soak_ms > 0;
        let index = (self.state.stages.len()..self.policy.stages.len()).find(soaks);
        index.ok_or_else(|| "no remaining stage has a soak".into())
    }
}
