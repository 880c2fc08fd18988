//! How a job yields to other jobs. Without the cluster lease it starts nothing, but running
//! commands finish. A node that another job has fenced is retried later.
use super::{Job, NodePhase};
use crate::{HoldReason, LeaseState, MissingLease, StopCause, Transition};
use alloc::string::String;
use quorate_ring::NodeId;

/// The delay before a node that another job has fenced is retried.
const FENCED_RETRY_MS: u64 = 60_000;

impl Job {
    /// Makes all further starts depend on the lease.
    pub fn require_lease(&mut self) {
        self.lease = Some(LeaseState::Missing(MissingLease::Requesting));
    }

    /// Requeues a node that was about to start, because another job works on it.
    pub(super) fn on_fenced(&mut self, node: NodeId, by: String, now: u64) {
        if self.phase(node) == Some(NodePhase::Running) {
            self.requeue(node, now);
            let reason = HoldReason::Fenced { by, until: now.saturating_add(FENCED_RETRY_MS) };
            self.record(Transition::Held { node, reason }, now);
        }
    }

    /// Returns a hold while a fenced node is not due for a retry.
    pub(super) fn fence_hold(&self, node: NodeId, now: u64) -> Option<HoldReason> {
        match self.state.nodes.get(&node)?.held.as_ref()? {
            // If the clock was set back, do not hold the node for that much longer.
            reason @ HoldReason::Fenced { until, .. }
                if now < *until && *until <= now + FENCED_RETRY_MS =>
            {
                Some(reason.clone())
            }
            _ => None,
        }
    }

    /// Applies a new lease state. A stolen lease is lost for the rest of this run.
    pub(super) fn on_lease_state(&mut self, state: LeaseState, now: u64) {
        if let LeaseState::Stolen(by) = &state {
            self.stop(StopCause::LeaseStolen(by.clone()), now);
        }
        if self.idle.is_idle {
            return self.require_lease();
        }
        if let LeaseState::Held { queried_at, .. } = state {
            if queried_at < self.idle.ended_at {
                return;
            }
            // Another job may have come and gone unnoticed, and restarted any node.
            if core::mem::take(&mut self.idle.has_released) {
                self.external_outages.distrust_rounds_before(now);
                self.generations.clear();
            }
        }
        // A round from before the other job yielded may not show what that job had started.
        let waited = |lease: &Option<LeaseState>| {
            matches!(
                lease,
                Some(LeaseState::Missing(MissingLease::NoticePeriod(_) | MissingLease::Held(_)))
            )
        };
        if waited(&self.lease) && matches!(state, LeaseState::Held { .. }) {
            self.newest_round = None;
        }
        self.lease = Some(state);
    }

    /// Returns a hold if the job needs the lease and is not known to have it now.
    pub(super) fn lease_hold(&self, now: u64) -> Option<HoldReason> {
        if self.topology.ids().next().is_none() || self.has_stopped_cluster() {
            return None;
        }
        let missing = match self.lease.as_ref()? {
            state if state.allows_starts(now) && !self.exceeds_borrowed_lease() => return None,
            LeaseState::Held { .. } => MissingLease::Requesting,
            // The next lease state will show that the notice period is over.
            LeaseState::Missing(MissingLease::NoticePeriod(until)) if *until <= now => {
                MissingLease::Requesting
            }
            LeaseState::Missing(missing) => missing.clone(),
            // The theft has stopped the job already.
            LeaseState::Stolen(by) => MissingLease::Held(by.clone()),
        };
        Some(HoldReason::NoLease(missing))
    }
}
