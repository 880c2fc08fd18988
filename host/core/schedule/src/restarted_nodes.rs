//! Applies the fate of restarted nodes to a job.
//!
//! A bad change may show only after the confirmation, as too small a heap does. Such a node fails
//! although its command is done, so its recovery needs no retry.
use crate::{
    Job, NodePhase, NodeRun, Outcome, RestartState, Transition, restart_state::RestartedNode,
    state::JobState,
};
use quorate_ring::NodeId;

impl NodeRun {
    /// Returns `true` if the node's command is done, and the node has failed afterwards.
    pub fn has_failed_after_restart(&self) -> bool {
        let is_own = |code: &str| code == RestartState::FAILURE_CODE;
        matches!(&self.outcome, Some(Outcome::Failed { code, .. }) if is_own(code))
    }
}

impl JobState {
    pub(crate) fn apply_restart_state(&mut self, node: NodeId, state: RestartState, at: u64) {
        let new = RestartedNode { state, up_at: at, is_counted: false, outcome: None };
        let mut known = self.restarted.remove(&node).unwrap_or_else(|| new.clone());
        let Some(failure) = state.failure() else {
            self.undo_failure(node, known.outcome);
            self.restarted.extend((state != RestartState::Released).then_some((node, new)));
            return;
        };
        self.failed += u32::from(!known.is_counted);
        // The present stage may not know the node, or may still have work for it.
        let done = || NodeRun { phase: NodePhase::Done, ..NodeRun::default() };
        let run = self.nodes.entry(node).or_insert_with(done);
        if run.phase == NodePhase::Done {
            known.outcome = run.outcome.take();
        }
        if run.phase == NodePhase::Done || run.has_failed_after_restart() {
            (run.phase, run.counts_as_failure) = (NodePhase::Failed, true);
            run.outcome = Some(Outcome::failed(RestartState::FAILURE_CODE, failure));
        }
        self.restarted.insert(node, RestartedNode { state, is_counted: true, ..known });
    }

    fn undo_failure(&mut self, node: NodeId, outcome: Option<Outcome>) {
        let Some(run) = self.nodes.get_mut(&node).filter(|run| run.has_failed_after_restart())
        else {
            return;
        };
        (run.phase, run.outcome) = (NodePhase::Done, outcome);
        match self.stages.last_mut().map(|stage| stage.nodes.get_mut(&node)) {
            Some(Some(phase)) => *phase = NodePhase::Done,
            Some(None) => drop(self.nodes.remove(&node)),
            None => {}
        }
    }
}

impl Job {
    /// Returns the nodes that have failed after their restart, each with its state.
    pub fn failures_after_restart(&self) -> impl Iterator<Item = (NodeId, RestartState)> {
        let states = self.state().restarted.iter().map(|(node, known)| (*node, known.state));
        states.filter(|(_, state)| state.failure().is_some())
    }

    /// Returns the node that this transition, just applied, has made available again.
    pub fn returned_node(&self, transition: &Transition) -> Option<NodeId> {
        let (Transition::Confirmed { node } | Transition::Requeued { node }) = transition else {
            return None;
        };
        self.nodes().get(node).is_none_or(|run| !run.out).then_some(*node)
    }

    /// Returns `true` if only a poll can tell whether the restarted nodes are up.
    pub fn awaits_poll_of_restarted_nodes(&self) -> bool {
        self.end().is_none() && !self.state().restarted.is_empty()
            || self.failures_after_restart().next().is_some()
    }
}
