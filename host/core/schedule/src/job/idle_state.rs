//! Decides when a job gives its lease back, so that another job can start or replace a dead node.
//!
//! That is safe while nothing of the job is at work. Unless the ring shows every outage that the
//! job knows of, the lease stays reserved. Each way back to work needs the lease, and a round from
//! after it was acquired.
use super::{Job, NodePhase, NodeRun, ring_changes::INVISIBLE_JOIN_MS};
use crate::{
    ClearedBy, GateFailure, HoldReason, LeaseNeed, Reservation, StopCause, Suspicion,
    lease_reservation::replaced_node,
};
use alloc::collections::BTreeSet;
use quorate_ring::NodeId;

/// How long a dead node blocks the job before the lease is given back.
const RELEASE_AFTER_MS: u64 = 10_000;

/// How long a dead node may block a cancelled job. A shorter pause between nodes keeps the lease.
const LONG_WAIT_MS: u64 = 60_000;

/// Whether the job only waits, and so needs no lease.
#[derive(Clone, Debug, Default)]
pub(super) struct IdleState {
    pub(super) is_idle: bool,
    /// The job may hold the lease beside the reservations of other jobs.
    is_borrowing: bool,
    /// When it last stopped being idle or borrowing. A lease from before that does not count.
    pub(super) ended_at: u64,
    /// The job has not held the lease since it was last idle.
    pub(super) has_released: bool,
    /// Since when the job has done nothing, while a node may be dead.
    blocked_since: Option<u64>,
    /// Runs that waited for health without the lease, and have not asked for readmission since.
    unadmitted: BTreeSet<NodeId>,
}

impl Job {
    /// Returns `true` while the job only waits: for its window, the operator, the end of a soak, or
    /// a dead node. Its lease is given back meanwhile.
    pub fn is_idle(&self) -> bool {
        self.idle.is_idle
    }

    /// Limits the lease to dead nodes, because another job has reserved it.
    pub fn borrow_lease(&mut self) {
        self.idle.is_borrowing = true;
    }

    /// Returns the way in which the job has to hold the lease now.
    pub fn lease_need(&self) -> LeaseNeed {
        if !self.idle.is_idle {
            return if self.idle.is_borrowing { LeaseNeed::Borrowed } else { LeaseNeed::Exclusive };
        }
        let incomplete_nodes: BTreeSet<_> = (self.hidden_outages())
            .filter(|(_, run)| run.lacks_data || run.phase == NodePhase::Running)
            .map(|(node, _)| self.topology.node(*node).address.0)
            .collect();
        // A node that has only failed must not block other jobs until the next window.
        let is_parked = self.window_hold().is_some() && incomplete_nodes.is_empty();
        if is_parked || self.hidden_outages().next().is_none() {
            return LeaseNeed::Released;
        }
        LeaseNeed::Reserved(Reservation { incomplete_nodes })
    }

    /// Returns `true` if the lease is borrowed, and a node that had to be dead has come back.
    pub(super) fn exceeds_borrowed_lease(&self) -> bool {
        if !self.idle.is_borrowing || !self.policy.observes() || self.newest_round.is_none() {
            return false;
        }
        let is_back = |node: NodeId| !self.state.down.contains(&node);
        let mut waiting = self.in_phase(NodePhase::Waiting);
        match &self.policy.change {
            // The replacement could stream from that node, which may lack data.
            Some(change) if replaced_node(Some(change)).is_some() => {
                let is_outside = |node: &NodeId| {
                    self.topology.gone.contains(node) || self.state.down.contains(node)
                };
                let may_join =
                    waiting.next().is_some() || self.awaiting_readmission.iter().any(is_outside);
                may_join && change.also_dead.iter().copied().any(is_back)
            }
            Some(_) | None => waiting.chain(self.awaiting_readmission.iter().copied()).any(is_back),
        }
    }

    /// Drops the lease while the job only waits. Must run after the holds are decided.
    pub(super) fn update_idle_state(&mut self, now: u64) {
        if self.exceeds_borrowed_lease()
            && self.active_nodes().all(|node| self.awaiting_readmission.contains(&node))
        {
            // With a reservation of its own, the job and its lender would wait for each other.
            if self.hidden_outages().next().is_some() {
                self.stop(StopCause::Stuck, now);
            }
            self.require_lease();
            (self.idle.is_borrowing, self.idle.has_released, self.idle.ended_at) =
                (false, true, now);
        }
        let rests = self.is_resting();
        let has_waiters = !self.holds.is_empty() || self.active_nodes().next().is_some();
        let is_blocked = rests && has_waiters && self.may_have_dead_node();
        self.idle.blocked_since = is_blocked.then(|| self.idle.blocked_since.unwrap_or(now));

        let is_suspended = self.active_nodes().all(|node| self.is_claim_suspended(node));
        let soaks = self.soaks_until().is_some_and(|until| now < until);
        let yields = rests && is_suspended && (self.state.paused.is_some() || soaks)
            || is_blocked && (self.idle.is_idle || self.is_blocked_for(RELEASE_AFTER_MS, now));
        let is_idle =
            is_suspended && self.window_hold().is_some() || yields && self.lease.is_some();
        if is_idle && self.lease.is_some() {
            self.require_lease();
            self.idle.has_released = true;
            self.idle.unadmitted.extend(&self.health_waiters);
        }
        if core::mem::replace(&mut self.idle.is_idle, is_idle) && !is_idle {
            self.idle.ended_at = now;
        }
        self.idle.unadmitted.retain(|node| {
            self.state.nodes.get(node).is_some_and(|run| run.phase == NodePhase::Running)
                && !self.awaiting_readmission.contains(node)
        });
        self.external_outages.require_readmission(&self.idle.unadmitted);
    }

    /// Returns `true` if a cancelled job has waited long enough for nodes that a dead one blocks.
    pub(super) fn is_cancel_blocked(&self, now: u64) -> bool {
        self.state.cancelled.is_some()
            && self.active_nodes().next().is_some()
            && self.hidden_outages().next().is_none()
            && self.is_blocked_for(LONG_WAIT_MS, now)
    }

    /// Returns `true` if the job has been blocked for so long, and no answer is about to free it.
    fn is_blocked_for(&self, span_ms: u64, now: u64) -> bool {
        let soon = Some(now + LONG_WAIT_MS);
        let passes =
            |reason: &HoldReason| matches!(reason.cleared_by(), ClearedBy::Time(at) if at < soon);
        // The ring must show a change that the job has begun.
        let may_change = self.policy.change.is_some() && !self.out_nodes().is_empty();
        let span_ms = if may_change { span_ms.max(INVISIBLE_JOIN_MS) } else { span_ms };
        self.idle.blocked_since.is_some_and(|since| now >= since + span_ms)
            && !self.reading_topology
            && !self.holds.values().any(passes)
    }

    /// Returns `true` if the job does nothing, and could do nothing with the lease.
    fn is_resting(&self) -> bool {
        let waits = |node: NodeId| {
            // In a small cluster, one dead node beside the job's own leaves too few observers.
            let awaits_round = self.round_error.is_some()
                && self.watched.contains_key(&node)
                && (self.health_waiters.contains(&node)
                    || self.phase(node) == Some(NodePhase::Confirming));
            awaits_round || self.may_interrupt(node) || self.is_claim_suspended(node)
        };
        let wants_lease = |reason: &HoldReason| {
            matches!(reason, HoldReason::NoLease(_) | HoldReason::Fenced { .. })
        };
        self.active_nodes().all(waits) && !self.holds.values().any(wants_lease)
    }

    fn hidden_outages(&self) -> impl Iterator<Item = (&NodeId, &NodeRun)> {
        self.state.nodes.iter().filter(|(node, run)| self.has_hidden_outage(**node, run))
    }

    fn is_claim_suspended(&self, node: NodeId) -> bool {
        matches!(self.holds.get(&node), Some(HoldReason::Window(_) | HoldReason::Paused(_)))
    }

    /// Returns `true` if another job could count the node as a live replica, though it may be none.
    fn has_hidden_outage(&self, node: NodeId, run: &NodeRun) -> bool {
        if !run.out || self.topology.gone.contains(&node) {
            return false;
        }
        match run.phase {
            _ if run.lacks_data => true,
            NodePhase::Running => self.state.risks_data,
            NodePhase::Confirming => false,
            NodePhase::Waiting | NodePhase::Failed | NodePhase::Done | NodePhase::Skipped => {
                // A failed round or a closed CQL port does not show another job that it is down.
                !self.state.not_up.contains_key(&node)
            }
        }
    }

    fn may_have_dead_node(&self) -> bool {
        !self.state.down.is_empty()
            || self.round_error.is_some()
            || self.state.suspects.values().any(|suspicion| *suspicion != Suspicion::OtherJob)
            || self.state.nodes.values().any(|run| run.out && is_silent(run))
    }
}

fn is_silent(run: &NodeRun) -> bool {
    run.gate.as_ref().is_some_and(GateFailure::may_be_down)
}
