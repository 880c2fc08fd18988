//! Judges whether a job is at work or only waits, and which of its outages the ring does not show.
use super::{
    change_rules::INVISIBLE_JOIN_MS, confirmation::Watchlist, observations::Observations,
    readmissions::Readmissions,
};
use crate::{ClearedBy, GateFailure, HoldReason, Job, NodePhase, NodeRun, Suspicion};
use alloc::collections::BTreeMap;
use quorate_ring::NodeId;

/// How long a dead node may block a cancelled job. A shorter pause between nodes keeps the lease.
pub(super) const LONG_WAIT_MS: u64 = 60_000;

/// The parts that show what the job is doing. Changes none of them.
pub(super) struct Activity<'a> {
    pub(super) job: &'a Job,
    pub(super) observed: &'a Observations,
    pub(super) watchlist: &'a Watchlist,
    pub(super) readmissions: &'a Readmissions,
    pub(super) holds: &'a BTreeMap<NodeId, HoldReason>,
}

impl Activity<'_> {
    /// Returns `true` if the job has been blocked for so long, and no answer is about to free it.
    pub(super) fn is_blocked_for(
        &self,
        blocked_since: Option<u64>,
        span_ms: u64,
        now: u64,
    ) -> bool {
        let soon = Some(now + LONG_WAIT_MS);
        let passes =
            |reason: &HoldReason| matches!(reason.cleared_by(), ClearedBy::Time(at) if at < soon);
        // The ring must show a change that the job has begun.
        let may_change = self.job.policy().change.is_some() && !self.job.out_nodes().is_empty();
        let span_ms = if may_change { span_ms.max(INVISIBLE_JOIN_MS) } else { span_ms };
        blocked_since.is_some_and(|since| now >= since + span_ms)
            && !self.observed.topology.is_reading()
            && !self.holds.values().any(passes)
    }

    /// Returns `true` if the job does nothing, and could do nothing with the lease.
    pub(super) fn is_resting(&self) -> bool {
        let waits = |node: NodeId| {
            // In a small cluster, one dead node beside the job's own leaves too few observers.
            let awaits_round = self.observed.rounds.error().is_some()
                && self.watchlist.contains(node)
                && (self.watchlist.health_waiters().contains(&node)
                    || self.job.phase(node) == Some(NodePhase::Confirming));
            awaits_round || self.readmissions.may_interrupt(node) || self.is_claim_suspended(node)
        };
        let wants_lease = |reason: &HoldReason| {
            matches!(reason, HoldReason::NoLease(_) | HoldReason::Fenced { .. })
        };
        self.job.active_nodes().all(waits) && !self.holds.values().any(wants_lease)
    }

    pub(super) fn is_claim_suspended(&self, node: NodeId) -> bool {
        matches!(self.holds.get(&node), Some(HoldReason::Window(_) | HoldReason::Paused(_)))
            || self.is_held_by_failed_check(node)
    }

    pub(super) fn is_held_by_failed_check(&self, node: NodeId) -> bool {
        matches!(self.holds.get(&node), Some(HoldReason::Check(problem)) if problem.is_failure())
    }

    pub(super) fn may_have_dead_node(&self) -> bool {
        !self.job.down().is_empty()
            || self.observed.rounds.error().is_some()
            || self.job.state().suspects.values().any(|suspicion| *suspicion != Suspicion::OtherJob)
            || self.job.nodes().values().any(|run| run.out && is_silent(run))
    }
}

pub(super) fn hidden_outages(job: &Job) -> impl Iterator<Item = (&NodeId, &NodeRun)> {
    job.nodes().iter().filter(|(node, run)| has_hidden_outage(job, **node, run))
}

/// Returns `true` if another job could count the node as a live replica, though it may be none.
fn has_hidden_outage(job: &Job, node: NodeId, run: &NodeRun) -> bool {
    if !run.out || job.topology().gone.contains(&node) {
        return false;
    }
    match run.phase {
        _ if run.lacks_data => true,
        NodePhase::Running => job.state().risks_data,
        NodePhase::Confirming => false,
        NodePhase::Waiting | NodePhase::Failed | NodePhase::Done | NodePhase::Skipped => {
            // A failed round or a closed CQL port does not show another job that it is down.
            !job.not_up().contains_key(&node)
        }
    }
}

fn is_silent(run: &NodeRun) -> bool {
    run.gate.as_ref().is_some_and(GateFailure::may_be_down)
}
