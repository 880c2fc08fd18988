//! Admission: decides which waiting nodes start now, and why the others wait.
use super::{
    change_rules::next_to_change, lease_use::LeaseUse, neighbour_gauges::journalled_busy_hold,
    observations::Observations, readmissions::Readmissions, unexpected_outages::AffectedRuns,
};
use crate::{
    ChangeViolation, ClearedBy, HoldReason, Job, NodePhase, OutCause, StopCause, Strategy, Verdict,
    job::SchedulingState, may_start, strategies::Occupancy,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::{Liveness, NodeId, RingDispute};

/// The delay before a node that another job has fenced is retried.
pub(super) const FENCED_RETRY_MS: u64 = 60_000;

/// The nodes that start, and the reasons why the others wait.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) admitted: Vec<NodeId>,
    pub(super) holds: BTreeMap<NodeId, HoldReason>,
}

/// The purpose of a [`Selection`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SelectionPurpose {
    /// Start the admitted nodes. Needs a fresh round.
    Starting,
    /// Predict which nodes would start if a fresh round showed the same as the last one.
    Predicting,
    /// Explain what holds each node on its own, ignoring other nodes that might start.
    Explaining,
}

/// The parts that decide about a start. Changes none of them.
pub(super) struct Admission<'a> {
    pub(super) observed: &'a Observations,
    pub(super) readmissions: &'a Readmissions,
    pub(super) affected: &'a AffectedRuns,
    pub(super) lease: &'a LeaseUse,
}

impl Admission<'_> {
    /// Selects the nodes that start now, and gives a reason for each of the others.
    pub(super) fn select(&self, job: &mut Job, now: u64, purpose: SelectionPurpose) -> Selection {
        if job.nodes().is_empty() {
            return Selection::default();
        }
        job.with_scheduling(|job, scheduling| self.select_with(job, scheduling, now, purpose))
    }

    fn select_with(
        &self,
        job: &Job,
        scheduling: &mut SchedulingState,
        now: u64,
        purpose: SelectionPurpose,
    ) -> Selection {
        let fresh = purpose == SelectionPurpose::Starting;
        let SchedulingState { guard, outages, separated, order } = scheduling;
        self.readmissions.refresh_outages(job, guard, outages);
        let order = job.preferred_order(order);
        let waiting: Vec<_> = order.into_iter().filter(|id| job.is_waiting(*id)).collect();
        let observes = job.policy().observes();
        // The first down target, and the one that runs now, if any: each goes alone.
        let down = observes.then(|| self.first_down_target(job, &waiting, now)).flatten();
        let turn = next_to_change(job, &waiting);
        let mut occupancy = Occupancy::new(
            job.topology(),
            job.policy(),
            guard,
            job.nodes(),
            job.proposal(),
            separated,
            now,
        );
        let mut selection = Selection::default();
        let stale = if observes && fresh {
            self.observed.stale_round_hold(job, self.readmissions, now)
        } else {
            None
        };
        // The journal's view of the cluster is as old as the previous run.
        let unseen = stale.clone().filter(|_| job.state().down_first.is_none());
        // A round cannot help a job without the lease, so none is made while another job holds it.
        // While the lease is being requested, the round proceeds.
        let lease =
            if fresh { self.lease.hold(job, self.observed, self.readmissions, now) } else { None };
        let unsure = lease.clone().filter(|reason| reason.cleared_by() == ClearedBy::Time(None));
        let lease = lease.filter(|_| unsure.is_none());
        let check = match purpose {
            SelectionPurpose::Starting => self.observed.checks.problem(job, now),
            SelectionPurpose::Explaining => job.check_problem().cloned(),
            SelectionPurpose::Predicting => None,
        };
        let mut started = job.state().started as usize;
        let mut holds = Vec::with_capacity(waiting.len());
        // The journal has the present hold only of each data center's first node.
        let mut journalled = BTreeMap::new();
        for node in waiting {
            // An interrupted node that awaits readmission waits for any node that its own command
            // may still take down. That node goes first, or they would wait for each other.
            let goes_first =
                !self.readmissions.awaiting().is_empty() && job.nodes()[&node].stays_out;
            let awaiting = || self.readmissions.serving(job).filter(|_| goes_first);
            awaiting().for_each(|id| outages.mark_back(guard, id));
            let round_hold = match purpose {
                SelectionPurpose::Explaining => *journalled
                    .entry(&job.topology().node(node).data_center)
                    .or_insert(job.nodes()[&node].held.as_ref()),
                SelectionPurpose::Starting | SelectionPurpose::Predicting => stale.as_ref(),
            };
            let guarded = || match may_start(job.topology(), guard, outages, node) {
                Verdict::Admit => None,
                Verdict::Hold(reason) => Some(unless_rounds_fail(reason, round_hold)),
            };
            let unblocks = selection.admitted.is_empty() && self.goes_before_held_runs(job, node);
            let held = match limit_hold(job, node, started, down, &occupancy) {
                _ if turn.is_some() && turn != Some(node) => {
                    let after = turn.map(ChangeViolation::After).map(HoldReason::RingChange);
                    stop_hold(job, started).or(after)
                }
                // Of the other limits, only the pause after the previous change is left.
                held if turn.is_some() => {
                    let is_pause = |reason: &HoldReason| matches!(reason, HoldReason::Pause { .. });
                    stop_hold(job, started).or(held.filter(is_pause))
                }
                _ if goes_first || unblocks => stop_hold(job, started),
                // The guard's reason has more detail: the range, its level, and all nodes that are
                // out. A prediction shows no reasons.
                Some(shares @ HoldReason::NeighbourRuns { .. })
                    if purpose != SelectionPurpose::Predicting =>
                {
                    Some(guarded().unwrap_or(shares))
                }
                other => other,
            };
            // Ask the guard before asking for a round: a round does not change a hold by the job's
            // own nodes.
            let held = held
                .or_else(|| fence_hold(job, node, now))
                .or_else(|| lease.clone())
                .or_else(|| unseen.clone())
                .or_else(guarded)
                .or_else(|| {
                    let problem = check.as_ref().filter(|_| job.node_obeys_checks(node));
                    problem.cloned().map(HoldReason::Check)
                })
                .or_else(|| stale.clone())
                .or_else(|| {
                    if fresh {
                        self.observed.generations.baseline_hold(job, node, now)
                    } else {
                        None
                    }
                })
                .or_else(|| match purpose {
                    SelectionPurpose::Starting => self.observed.gauges.busy_hold(job, guard, node),
                    SelectionPurpose::Explaining => journalled_busy_hold(job, guard, node),
                    SelectionPurpose::Predicting => None,
                })
                .or_else(|| unsure.clone());
            awaiting()
                .for_each(|id| outages.mark_out(guard, id, OutCause::Job(NodePhase::Running)));
            match held {
                Some(reason) => holds.push((node, reason)),
                None => {
                    selection.admitted.push(node);
                    // A node whose generation cannot be read will not start, so the next node's is
                    // read as well.
                    let unreadable = self.observed.generations.is_unreadable(node);
                    let is_busy = || {
                        matches!(
                            self.observed.gauges.busy_hold(job, guard, node),
                            Some(HoldReason::Busy { .. })
                        )
                    };
                    if fresh || purpose == SelectionPurpose::Predicting && !unreadable && !is_busy()
                    {
                        started += usize::from(!job.state().starts_are_free);
                        occupancy.occupy(node);
                        if observes {
                            outages.mark_out(guard, node, OutCause::Job(NodePhase::Running));
                        }
                    }
                }
            }
        }
        holds.sort_by_cached_key(|(node, _)| *node);
        selection.holds = holds.into_iter().collect();
        selection
    }

    /// Selects commands that were interrupted or affected by an outage, if the guard allows their
    /// nodes to be out now. All other limits were checked at their start.
    pub(super) fn select_readmitted(&self, job: &mut Job, now: u64) -> Selection {
        let mut selection = Selection::default();
        if self.readmissions.awaiting().is_empty() {
            return selection;
        }
        // If this job has every node down, there is no observer left and nothing can get worse.
        let out = job.out_nodes();
        let asks_guard = job.policy().is_guarded() || job.policy().excludes_other_changes();
        let matters = asks_guard && job.topology().ids().any(|id| !out.contains(&id))
            || job.policy().serves_on_stable_ring();
        let stale = if matters {
            self.observed.stale_round_hold(job, self.readmissions, now)
        } else {
            None
        };
        job.with_scheduling(|job, SchedulingState { guard, outages, .. }| {
            self.readmissions.refresh_outages_for_readmission(job, guard, outages);
            // Another lease holder may be about to take a neighbour down. A node that is down
            // already can only come back, so it needs no lease, if the policy exempts such nodes.
            let lease = self.lease.hold(job, self.observed, self.readmissions, now);
            for node in self.readmissions.awaiting().iter().copied() {
                let is_up = self.readmissions.may_still_serve(job, node)
                    || !job.policy().exempts_down_nodes();
                let held = match may_start(job.topology(), guard, outages, node) {
                    // Only a fresh round shows whether the node was drained meanwhile.
                    Verdict::Admit => stale.clone().or_else(|| lease.clone().filter(|_| is_up)),
                    Verdict::Hold(reason) => Some(unless_rounds_fail(reason, stale.as_ref())),
                };
                match held {
                    Some(reason) => drop(selection.holds.insert(node, reason)),
                    None => {
                        outages.mark_out(guard, node, OutCause::Job(NodePhase::Running));
                        selection.admitted.push(node);
                    }
                }
            }
        });
        selection
    }

    /// Returns the nodes that would start after a round that released the `due` nodes. Empty if no
    /// gate needs to know.
    pub(super) fn upcoming_starts(
        &self,
        job: &mut Job,
        due: Vec<NodeId>,
        views: bool,
        now: u64,
    ) -> BTreeSet<NodeId> {
        if !job.policy().needs_generation() && job.policy().gauge_limits().next().is_none() {
            return BTreeSet::new();
        }
        if !views && due.is_empty() {
            return BTreeSet::new();
        }
        // Also select in the present state: a node that is due may be late, again and again.
        let predict = |job: &mut Job| self.select(job, now, SelectionPurpose::Predicting).admitted;
        let mut admitted = predict(job);
        if !due.is_empty() {
            admitted.extend(job.assuming_confirmed(due, now, predict));
        }
        admitted.into_iter().collect()
    }

    /// Returns the down targets that the policy skips. A target must be down for every observer of
    /// a fresh round. In a job without rounds the topology decides, provided that this run has read
    /// it.
    ///
    /// A node on which part of its command may still run is skipped only if its machine does not
    /// answer.
    pub(super) fn down_targets_to_skip(
        &self,
        job: &Job,
        has_new_topology: bool,
        now: u64,
    ) -> Vec<NodeId> {
        let observes = job.policy().observes();
        let is_new = job.state().runs <= 1 || has_new_topology;
        let wanted = job.policy().ignore_down_nodes && (observes || is_new);
        if !wanted
            || stop_hold(job, 0).is_some()
            || observes && self.observed.stale_round_hold(job, self.readmissions, now).is_some()
        {
            return Vec::new();
        }
        let nodes = job.nodes();
        let is_dead = |id: &NodeId| self.observed.generations.is_unreadable(*id);
        let is_left = |id: &NodeId| job.is_waiting(*id) && (!nodes[id].stays_out || is_dead(id));
        let is_down = |id: &NodeId| match observes {
            true => job.down().contains(id),
            // The operator's retry is newer than the topology.
            false if job.state().retried.contains(id) => false,
            false => job.topology().node(*id).status.liveness == Liveness::Down,
        };
        nodes.keys().copied().filter(|id| is_down(id) && is_left(id)).collect()
    }

    /// Returns a target that was down when this run began: one that is started and unconfirmed, or
    /// else the first that waits. A node that goes down later holds only its neighbours.
    fn first_down_target(&self, job: &Job, waiting: &[NodeId], now: u64) -> Option<NodeId> {
        let listed = job.state().down_first.as_ref()?;
        job.active_nodes().find(|id| listed.contains(id)).or_else(|| {
            // A node that cannot be queried, or on which another job works, will not start and
            // holds no other node.
            let unreadable = |id: &NodeId| self.observed.generations.is_unreadable(*id);
            let is_down = |id: &NodeId| listed.contains(id) && job.down().contains(id);
            let is_fenced = |id: &NodeId| fence_hold(job, *id, now).is_some();
            let waits = |id: &NodeId| is_down(id) && !unreadable(id) && !is_fenced(id);
            waiting.iter().copied().find(waits)
        })
    }

    /// Returns `true` if this waiting target is down, and starts before the runs that are held.
    /// Otherwise they would wait for the target to come back, and the target for them to end. But
    /// if a held node may lack data, the target may have the only other copy.
    fn goes_before_held_runs(&self, job: &Job, node: NodeId) -> bool {
        let is_proposed = || {
            let mut groups = job.state().proposal.iter().flat_map(|proposed| &proposed.groups);
            groups.any(|group| group.nodes.contains(&node))
        };
        job.down().contains(&node)
            && !job.state().risks_data
            && !self.affected.held_by_outage(self.readmissions).is_empty()
            && job.active_nodes().all(|id| self.readmissions.awaiting().contains(&id))
            && (job.policy().strategy != Strategy::Component || is_proposed())
    }
}

/// Returns the guard's reason, or the failure of the rounds if only a round could clear it.
/// The guard knows the last good round, and the node that it names may be back by now.
fn unless_rounds_fail(reason: HoldReason, round_hold: Option<&HoldReason>) -> HoldReason {
    match round_hold {
        Some(failure @ HoldReason::RoundFailed(_)) if reason.cleared_by() == ClearedBy::Cluster => {
            failure.clone()
        }
        _ => reason,
    }
}

/// Returns the hold that the operator's limits or the strategy put on the node, regardless of
/// the cluster's state.
fn limit_hold(
    job: &Job,
    node: NodeId,
    started: usize,
    down: Option<NodeId>,
    occupancy: &Occupancy<'_>,
) -> Option<HoldReason> {
    stop_hold(job, started).or_else(|| match down {
        Some(down) if down != node => Some(HoldReason::DownFirst(down)),
        Some(_) => job.active_nodes().next().map(HoldReason::OneAtATime),
        None => occupancy.hold_reason(node),
    })
}

/// Returns the reason why no node at all starts now.
fn stop_hold(job: &Job, started: usize) -> Option<HoldReason> {
    let limit = job.state().stop_after.filter(|limit| started >= *limit as usize);
    let cause = job.state().stopping.clone().or_else(|| limit.map(StopCause::StopAfter));
    cause.map(HoldReason::Stopping).or_else(|| job.suspension_hold())
}

/// Returns a hold while a fenced node is not due for a retry.
fn fence_hold(job: &Job, node: NodeId, now: u64) -> Option<HoldReason> {
    match job.nodes().get(&node)?.held.as_ref()? {
        // If the clock was set back, do not hold the node for that much longer.
        reason @ HoldReason::Fenced { until, .. }
            if now < *until && *until <= now + FENCED_RETRY_MS =>
        {
            Some(reason.clone())
        }
        _ => None,
    }
}

/// See [`Job::slack`].
pub(super) fn slack(job: &mut Job, readmissions: &Readmissions) -> BTreeMap<NodeId, u32> {
    job.with_scheduling(|job, SchedulingState { guard, outages, .. }| {
        readmissions.refresh_outages(job, guard, outages);
        let slack = |id: &NodeId| Some((*id, guard.slack(outages, *id)?));
        job.nodes().keys().filter_map(slack).collect()
    })
}

/// Returns what holds the first waiting node of each data center, where it changed.
pub(super) fn changed_holds(
    job: &Job,
    holds: &BTreeMap<NodeId, HoldReason>,
) -> Vec<(NodeId, HoldReason)> {
    let mut centers = Vec::new();
    let mut changed = Vec::new();
    let order = job.scheduling().map(|scheduling| job.preferred_order(&scheduling.order));
    for node in order.unwrap_or_default().iter() {
        let center = &job.topology().node(*node).data_center;
        if centers.contains(&center) {
            continue;
        }
        let Some(reason) = holds.get(node) else { continue };
        centers.push(center);
        // Do not journal holds that pass in a moment. The cause of a stop has its own record.
        let passing = matches!(reason.cleared_by(), ClearedBy::Time(None) | ClearedBy::Operator);
        let recorded = job.nodes()[node].held.as_ref();
        if !passing && !recorded.is_some_and(|recorded| is_same_hold(recorded, reason)) {
            changed.push((*node, reason.clone()));
        }
    }
    changed
}

/// Returns `true` if `reason` adds nothing to the recorded one. In a dispute, which observer says
/// what changes from round to round, because other nodes are queried.
fn is_same_hold(recorded: &HoldReason, reason: &HoldReason) -> bool {
    let hows = |dispute: &RingDispute| -> BTreeSet<String> {
        dispute.accounts.iter().map(|saying| saying.description.clone()).collect()
    };
    if let HoldReason::ViewsDiffer { dispute: a, .. } = recorded
        && let HoldReason::ViewsDiffer { dispute: b, .. } = reason
    {
        return a.member == b.member && hows(a) == hows(b);
    }
    if let (HoldReason::Fenced { by: a, .. }, HoldReason::Fenced { by: b, .. }) = (recorded, reason)
    {
        return a == b;
    }
    if let HoldReason::MaxOut { data_center: a, cap: was, .. } = recorded
        && let HoldReason::MaxOut { data_center: b, cap: is, .. } = reason
    {
        return (a, was) == (b, is);
    }
    if let (HoldReason::Busy { node: was, excess: a }, HoldReason::Busy { node: is, excess: b }) =
        (recorded, reason)
    {
        return (was, a.gauge, a.value.is_ok()) == (is, b.gauge, b.value.is_ok());
    }
    if let (HoldReason::Check(a), HoldReason::Check(b)) = (recorded, reason) {
        return a.is_like(b);
    }
    recorded == reason || matches!((recorded, reason), (HoldReason::Alarm(_), HoldReason::Alarm(_)))
}
