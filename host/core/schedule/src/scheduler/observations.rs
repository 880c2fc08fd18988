//! This process's knowledge of the cluster beyond the journal, and whether a start may rely on it.
use super::{
    check_results::CheckResults, generations::Generations, liveness_signals::LivenessSignals,
    neighbour_gauges::NeighbourGauges, other_actions::OtherActions, readmissions::Readmissions,
    restart_watch::RestartWatch, round_age::RoundFreshness, round_history::RoundHistory,
    topology_updates::TopologyReads,
};
use crate::{HoldReason, Job, LivenessState, Suspicion, Transition};
use alloc::collections::BTreeMap;
use quorate_ring::{Liveness, NodeId, NodeMode, NodeStatus};

/// The parts that observe the cluster. Each keeps its state to itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Observations {
    pub(super) rounds: RoundFreshness,
    pub(super) history: RoundHistory,
    pub(super) topology: TopologyReads,
    pub(super) monitor: LivenessSignals,
    pub(super) generations: Generations,
    pub(super) gauges: NeighbourGauges,
    pub(super) checks: CheckResults,
    pub(super) other_actions: OtherActions,
    pub(super) restarts: RestartWatch,
}

impl Observations {
    /// Returns a hold unless there is a fresh round. That round must have been queried after the
    /// last node was released, or have released that node itself.
    pub(super) fn stale_round_hold(
        &self,
        job: &Job,
        readmissions: &Readmissions,
        now: u64,
    ) -> Option<HoldReason> {
        if let Some(error) = self.rounds.error() {
            return Some(HoldReason::RoundFailed(error.into()));
        }
        if let Some(reason) = self.topology.outdated_hold() {
            return Some(reason.clone());
        }
        let Some(queried_at) = self.rounds.queried_at() else {
            return Some(HoldReason::NoFreshRound);
        };
        if let Some(what) = self.monitor.liveness().alarm_since(queried_at) {
            return Some(HoldReason::Alarm(what.into()));
        }
        if let Some(reason) = self.restarts.hold(job) {
            return Some(reason);
        }
        let fresh =
            self.rounds.is_fresh(job, now - self.monitor.round_age_grace_ms(queried_at, now))
                && self.other_actions.trusts_round(queried_at)
                && readmissions.trusts_round(queried_at);
        (!fresh).then_some(HoldReason::NoFreshRound)
    }

    /// Returns the transition that puts nodes under suspicion, or ends suspicions that a round has
    /// overruled. Returns `None` if the suspects are the same.
    pub(super) fn update_suspects(
        &mut self,
        job: &Job,
        readmissions: &Readmissions,
    ) -> Option<Transition> {
        let nodes = self.suspects(job, readmissions, self.monitor.liveness())?;
        self.generations.forget_reopened(self.monitor.liveness());
        (nodes != job.state().suspects).then_some(Transition::Suspected { nodes })
    }

    /// Returns the nodes that these signals put under suspicion; `None` without a usable round.
    pub(super) fn suspects(
        &self,
        job: &Job,
        readmissions: &Readmissions,
        liveness: &LivenessState,
    ) -> Option<BTreeMap<NodeId, Suspicion>> {
        let queried_at = self.rounds.queried_at()?;
        let is_news = |(node, suspicion): &(NodeId, Suspicion)| {
            let by_job = job.nodes().get(node).is_some_and(|run| run.out);
            let is_out = by_job && !readmissions.awaiting().contains(node);
            // The guard relies on a joining node, whose port is normally closed.
            let joins = Some(NodeStatus { liveness: Liveness::Up, mode: NodeMode::Joining });
            let observed = job.not_up().get(node);
            let counts = observed
                .is_none_or(|observed| *observed == joins && *suspicion != Suspicion::Closed);
            !is_out && counts && !job.topology().gone.contains(node)
        };
        let occupied =
            self.other_actions.occupied().iter().map(|node| (*node, Suspicion::OtherJob));
        let marked = self.other_actions.marked().iter().map(|node| (*node, Suspicion::Maintenance));
        Some(liveness.suspects(queried_at).chain(occupied).chain(marked).filter(is_news).collect())
    }
}
