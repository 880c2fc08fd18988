//! A job's use of the cluster lease. Without it the job starts nothing, but commands finish.
//!
//! A job that only waits gives its lease back, so that another can start or replace a dead node.
//! That is safe while nothing of the job is at work. Unless the ring shows every outage that the
//! job knows of, the lease stays reserved. Each way back to work needs the lease, and a round from
//! after it was acquired.
use super::{
    activity::{Activity, LONG_WAIT_MS, hidden_outages},
    observations::Observations,
    readmissions::Readmissions,
};
use crate::{
    HoldReason, Job, LeaseNeed, LeaseState, MissingLease, NodePhase, Reservation,
    lease_reservation::replaced_node,
};
use alloc::collections::BTreeSet;
use quorate_ring::NodeId;

/// How long a dead node blocks the job before the lease is given back.
const RELEASE_AFTER_MS: u64 = 10_000;

/// The ways in which a newly held lease outdates earlier observations.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LeaseGap {
    /// The job had given the lease back. Another job may have come and gone unnoticed, and
    /// restarted any node.
    pub(super) was_released: bool,
    /// The job had waited for another one. An earlier round may not show what that job started.
    pub(super) has_waited: bool,
}

/// The state of the lease, and whether the job only waits and so needs none.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaseUse {
    /// `None` if the job runs without a lease.
    state: Option<LeaseState>,
    is_idle: bool,
    /// The job may hold the lease beside the reservations of other jobs.
    is_borrowing: bool,
    /// When it last stopped being idle or borrowing. A lease from before that does not count.
    ended_at: u64,
    /// The job has not held the lease since it was last idle.
    has_released: bool,
    /// Since when the job has done nothing, while a node may be dead.
    blocked_since: Option<u64>,
    /// Runs that waited for health without the lease, and have not asked for readmission since.
    unadmitted: BTreeSet<NodeId>,
}

impl LeaseUse {
    pub(super) fn is_idle(&self) -> bool {
        self.is_idle
    }

    pub(super) fn unadmitted(&self) -> &BTreeSet<NodeId> {
        &self.unadmitted
    }

    /// Makes all further starts depend on the lease.
    pub(super) fn require(&mut self) {
        self.state = Some(LeaseState::Missing(MissingLease::Requesting));
    }

    /// Limits the lease to dead nodes, because another job has reserved it.
    pub(super) fn begin_borrowing(&mut self) {
        self.is_borrowing = true;
    }

    /// Gives the borrowed lease back, and asks for one of the job's own.
    pub(super) fn end_borrowing(&mut self, now: u64) {
        self.require();
        (self.is_borrowing, self.has_released, self.ended_at) = (false, true, now);
    }

    /// Applies a new state of the lease.
    pub(super) fn update(&mut self, state: LeaseState) -> LeaseGap {
        let mut gap = LeaseGap::default();
        if self.is_idle {
            self.require();
            return gap;
        }
        if let LeaseState::Held { queried_at, .. } = state {
            if queried_at < self.ended_at {
                return gap;
            }
            gap.was_released = core::mem::take(&mut self.has_released);
            gap.has_waited = matches!(
                self.state,
                Some(LeaseState::Missing(MissingLease::NoticePeriod(_) | MissingLease::Held(_)))
            );
        }
        self.state = Some(state);
        gap
    }

    /// Returns a hold if the job needs the lease and is not known to have it now.
    pub(super) fn hold(
        &self,
        job: &Job,
        observed: &Observations,
        readmissions: &Readmissions,
        now: u64,
    ) -> Option<HoldReason> {
        if job.topology().ids().next().is_none() || job.has_stopped_cluster() {
            return None;
        }
        let missing = match self.state.as_ref()? {
            state
                if state.allows_starts(now)
                    && !self.exceeds_borrowed(job, observed, readmissions) =>
            {
                return None;
            }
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

    /// Returns the way in which the job has to hold the lease now.
    pub(super) fn need(&self, job: &Job) -> LeaseNeed {
        if !self.is_idle {
            return if self.is_borrowing { LeaseNeed::Borrowed } else { LeaseNeed::Exclusive };
        }
        let incomplete_nodes: BTreeSet<_> = hidden_outages(job)
            .filter(|(_, run)| run.lacks_data || run.phase == NodePhase::Running)
            .map(|(node, _)| job.topology().node(*node).address.0)
            .collect();
        // A node that has only failed must not block other jobs until the next window.
        let is_parked = job.window_hold().is_some() && incomplete_nodes.is_empty();
        if is_parked || hidden_outages(job).next().is_none() {
            return LeaseNeed::Released;
        }
        LeaseNeed::Reserved(Reservation { incomplete_nodes })
    }

    /// Returns `true` if the lease is borrowed, and a node that had to be dead has come back.
    pub(super) fn exceeds_borrowed(
        &self,
        job: &Job,
        observed: &Observations,
        readmissions: &Readmissions,
    ) -> bool {
        if !self.is_borrowing || !job.policy().observes() || observed.rounds.queried_at().is_none()
        {
            return false;
        }
        let is_back = |node: NodeId| !job.down().contains(&node);
        let mut waiting = job.in_phase(NodePhase::Waiting);
        match &job.policy().change {
            // The replacement could stream from that node, which may lack data.
            Some(change) if replaced_node(Some(change)).is_some() => {
                let is_outside =
                    |node: &NodeId| job.topology().gone.contains(node) || job.down().contains(node);
                let may_join =
                    waiting.next().is_some() || readmissions.awaiting().iter().any(is_outside);
                may_join && change.also_dead.iter().copied().any(is_back)
            }
            Some(_) | None => waiting.chain(readmissions.awaiting().iter().copied()).any(is_back),
        }
    }

    /// Drops the lease while the job only waits. Must run after the holds are decided.
    pub(super) fn update_idle_state(&mut self, activity: &Activity<'_>, now: u64) {
        let Activity { job, watchlist, readmissions, holds, .. } = *activity;
        let rests = activity.is_resting();
        let has_waiters = !holds.is_empty() || job.active_nodes().next().is_some();
        let is_blocked = rests && has_waiters && activity.may_have_dead_node();
        self.blocked_since = is_blocked.then(|| self.blocked_since.unwrap_or(now));

        let is_suspended = job.active_nodes().all(|node| activity.is_claim_suspended(node));
        let soaks = job.soaks_until().is_some_and(|until| now < until);
        // A stage of claims has no rounds, so it cannot see that the cause is a dead node.
        let fails_check = job.active_nodes().any(|node| activity.is_held_by_failed_check(node));
        // The job has just told the operator to start those nodes, which needs the lease.
        let has_named_nodes = !activity.observed.history.down_observers().is_empty();
        let delay_ms = if has_named_nodes { 0 } else { RELEASE_AFTER_MS };
        let yields = rests && is_suspended && (job.paused().is_some() || soaks || fails_check)
            || is_blocked
                && (self.is_idle || activity.is_blocked_for(self.blocked_since, delay_ms, now));
        let is_idle = is_suspended && job.window_hold().is_some() || yields && self.state.is_some();
        if is_idle && self.state.is_some() {
            self.require();
            self.has_released = true;
            self.unadmitted.extend(watchlist.health_waiters());
        }
        if core::mem::replace(&mut self.is_idle, is_idle) && !is_idle {
            self.ended_at = now;
        }
        self.unadmitted.retain(|node| {
            job.nodes().get(node).is_some_and(|run| run.phase == NodePhase::Running)
                && !readmissions.awaiting().contains(node)
        });
    }

    /// Returns `true` if a cancelled job has waited long enough for nodes that a dead one blocks.
    pub(super) fn is_cancel_blocked(&self, activity: &Activity<'_>, now: u64) -> bool {
        let job = activity.job;
        job.cancelled().is_some()
            && job.active_nodes().next().is_some()
            && hidden_outages(job).next().is_none()
            && activity.is_blocked_for(self.blocked_since, LONG_WAIT_MS, now)
    }
}
