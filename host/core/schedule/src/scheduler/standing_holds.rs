//! Recognises when another selection would hold the same nodes for the same reasons.
//!
//! A selection asks the guard about every waiting node, and most events of a large job change
//! nothing for those. A selection that is skipped starts no node.
use super::{lease_use::LeaseUse, observations::Observations, readmissions::Readmissions};
use crate::{ClearedBy, HoldReason, Job};
use alloc::collections::BTreeMap;
use quorate_ring::NodeId;

/// The holds of all nodes, which can change without an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CommonHolds {
    round: Option<HoldReason>,
    lease: Option<HoldReason>,
    suspension: Option<HoldReason>,
}

impl CommonHolds {
    /// Returns `None` while an interrupted run or a down target may go before the others.
    pub(super) fn read(
        job: &Job,
        observed: &Observations,
        readmissions: &Readmissions,
        lease: &LeaseUse,
        now: u64,
    ) -> Option<Self> {
        let has_down_target = job.state().down_first.iter().flatten().any(|id| job.is_waiting(*id));
        (readmissions.awaiting().is_empty() && !has_down_target).then(|| Self {
            round: observed.stale_round_hold(job, readmissions, now),
            lease: lease.hold(job, observed, readmissions, now),
            suspension: job.suspension_hold(),
        })
    }
}

/// The common holds at the last selection; `None` if anything else has changed since.
#[derive(Clone, Debug, Default)]
pub(super) struct StandingHolds(Option<CommonHolds>);

impl StandingHolds {
    pub(super) fn outdate(&mut self) {
        self.0 = None;
    }

    /// Returns `true` if `holds` still apply. Otherwise the caller must select again.
    pub(super) fn renew(
        &mut self,
        common: Option<CommonHolds>,
        holds: &BTreeMap<NodeId, HoldReason>,
    ) -> bool {
        let is_unchanged = common.is_some() && common == self.0;
        self.0 = common;
        is_unchanged && holds.values().all(needs_transition_or_round)
    }
}

fn needs_transition_or_round(reason: &HoldReason) -> bool {
    matches!(
        reason,
        HoldReason::ReplicaSet(_) | HoldReason::MaxOut { .. } | HoldReason::NoFreshRound
    ) || reason.cleared_by() == ClearedBy::ThisJob
}
