//! The steps that follow every event, in order: confirm, stop, start, begin the next stage, grant
//! claims, give the lease back, and finish.
use super::{
    Scheduler,
    activity::{Activity, hidden_outages},
    admission::{SelectionPurpose, changed_holds},
    change_rules::{broken_plan_cause, skipped_change_cause},
    claim_grants::claims_stop_cause,
    confirmation::{MonitorVerdict, deadline},
    ending::{are_runs_stuck, current_end, dead_end_cause},
    events::Effect,
    lease_use::LeaseUse,
    proposals::group_pause_cause,
    stage_gap::{StageGap, StageStep, depends_on_topology, left_out_canary, stop_cause_before},
    standing_holds::CommonHolds,
};
use crate::{GateFailure, HoldReason, NodePhase, Outcome, StopCause, Transition};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

impl Scheduler {
    pub(super) fn advance(&mut self, now: u64) {
        if self.job.end().is_some() {
            return;
        }
        self.apply_liveness(now);
        self.start_allowed(now);
        while self.advance_stage(now) {
            self.start_allowed(now);
        }
        self.grant_claims(now);
        self.update_idle_state(now);
        for (node, reason) in changed_holds(&self.job, &self.holds) {
            self.record(Transition::Held { node, reason }, now);
        }
        self.finish_if_done(now);
    }

    /// Ends the stable time of suspected nodes, and confirms nodes that were monitored for their
    /// whole stable time.
    fn apply_liveness(&mut self, now: u64) {
        let stable_times: Vec<_> = self.watchlist.stable_times(&self.job).collect();
        for (node, _) in stable_times {
            match self.watchlist.judge_by_monitor(&self.job, &self.observed, node, now) {
                None => {}
                Some(MonitorVerdict::Suspected(suspicion)) => {
                    self.record_unconfirmed(node, GateFailure::Suspected(suspicion), now);
                }
                Some(MonitorVerdict::Stable { stable_ms, sees_all_peers }) => {
                    let released_before = self.job.state().released_at;
                    self.on_healthy(node, stable_ms, now);
                    self.observed.rounds.note_release_by_monitor(
                        sees_all_peers,
                        released_before,
                        now,
                    );
                }
            }
        }
    }

    /// Starts the nodes that may start, after checking what could stop the job.
    pub(super) fn start_allowed(&mut self, now: u64) {
        self.job.update_window_state(now);
        self.apply_timeouts(now);
        if let Some(suspected) = self.observed.update_suspects(&self.job, &self.readmissions) {
            self.record(suspected, now);
        }
        self.affected.recheck(&mut self.job, &self.observed, &self.readmissions);
        let allowed = self.job.allowed_failures();
        if self.job.state().failed as usize > allowed {
            let cause =
                StopCause::Failures { failed: self.job.state().failed, allowed: allowed as u32 };
            self.stop(cause, now);
        }
        if let Some(cause) = group_pause_cause(&self.job).or_else(|| broken_plan_cause(&self.job)) {
            self.stop(cause, now);
        }
        if let Some(checked) = self.observed.checks.news(&self.job, now) {
            self.record(checked, now);
        }
        self.skip_down_targets(now);
        self.start_admitted(now);
        self.readmit_waiting_runs(now);
        self.stop_if_change_is_refused(now);
    }

    fn apply_timeouts(&mut self, now: u64) {
        let Some(limit_ms) = self.job.policy().timeout_ms else {
            return;
        };
        let expired: Vec<_> = self
            .job
            .nodes()
            .iter()
            .filter(|(id, run)| {
                deadline(&self.job, &self.readmissions, **id, run)
                    .is_some_and(|deadline| deadline <= now)
            })
            .map(|(id, run)| (*id, run.phase, run.gate.clone()))
            .collect();
        for (node, phase, gate) in expired {
            self.watchlist.remove(node);
            self.watchlist.end_health_wait(node);
            self.readmissions.withdraw(node);
            if !matches!(phase, NodePhase::Running | NodePhase::Confirming) {
                self.record(Transition::GivenUp { node }, now);
                continue;
            }
            self.record(Transition::TimedOut { node, limit_ms, gate }, now);
            self.propose_if_dynamic();
            if phase == NodePhase::Running {
                self.effects.push_back(Effect::Cancel(node));
            }
        }
    }

    fn skip_down_targets(&mut self, now: u64) {
        let has_new_topology = self.stage_gap.has_topology();
        let (admission, job) = self.admission();
        for node in admission.down_targets_to_skip(job, has_new_topology, now) {
            self.record(Transition::SkippedDown { node }, now);
        }
    }

    fn start_admitted(&mut self, now: u64) {
        let common =
            CommonHolds::read(&self.job, &self.observed, &self.readmissions, &self.lease, now);
        if self.standing_holds.renew(common, &self.holds) {
            return;
        }
        let (admission, job) = self.admission();
        let selection = admission.select(job, now, SelectionPurpose::Starting);
        self.holds = selection.holds;
        for node in selection.admitted {
            let attempt = self.job.nodes()[&node].attempt + 1;
            let generation = self.observed.generations.take(node);
            // Observations of a retried node predate its command.
            self.watchlist.remove(node);
            if self.record(Transition::Started { node, attempt, generation }, now) {
                let is_down = self.job.policy().is_guarded() && self.job.down().contains(&node);
                self.affected.note_admission(node, is_down);
                self.effects.push_back(Effect::Start { node, attempt });
            }
        }
        // A target that has left the ring is in no order. It is skipped once a round agrees.
        // Until then it holds later data centers and groups, whose nodes ask for no round.
        if self.job.policy().observes() && self.job.active_nodes().next().is_none() {
            let has_left = |id: &NodeId| self.job.has_left_ring(*id);
            let reason = self
                .observed
                .stale_round_hold(&self.job, &self.readmissions, now)
                .unwrap_or(HoldReason::NoFreshRound);
            for node in Vec::from_iter(self.job.in_phase(NodePhase::Waiting).filter(has_left)) {
                self.holds.entry(node).or_insert_with(|| reason.clone());
            }
        }
        if let Some(limit) = self.job.state().stop_after
            && self.job.state().started >= limit
            && self.job.nodes().values().any(|run| run.phase == NodePhase::Waiting)
        {
            self.stop(StopCause::StopAfter(limit), now);
        }
    }

    fn readmit_waiting_runs(&mut self, now: u64) {
        let (admission, job) = self.admission();
        let selection = admission.select_readmitted(job, now);
        self.holds.extend(selection.holds);
        for node in selection.admitted {
            self.readmissions.readmit(node, now);
            self.affected.readmit(node, self.job.down().contains(&node));
            self.effects.push_back(Effect::Readmit(node));
        }
    }

    /// Stops the job if a fresh round shows that the next change cannot start, however long it
    /// waits. A run that asks for readmission then fails, since it would wait for ever.
    fn stop_if_change_is_refused(&mut self, now: u64) {
        if self.job.policy().change.is_none()
            || self.observed.stale_round_hold(&self.job, &self.readmissions, now).is_some()
        {
            return;
        }
        let refusal = self.holds.iter().find_map(|(node, reason)| {
            let HoldReason::RingChange(violation) = reason else { return None };
            violation.is_permanent().then(|| (*node, violation.text(self.job.topology())))
        });
        let Some((node, message)) = refusal else { return };
        self.stop(StopCause::ChangeRefused(message.clone()), now);
        if self.readmissions.may_interrupt(node) {
            self.fail_run(node, message, now);
        }
    }

    /// Ends the present stage if nothing of it is left, and starts the next one if nothing holds
    /// it. Returns `true` if there may be new nodes to start.
    fn advance_stage(&mut self, now: u64) -> bool {
        self.stage_gap.cancel_wakeup();
        if self.job.policy().stages.is_empty()
            || self.job.state().has_unfinished_nodes()
            || self.job.is_held_by_failure()
        {
            return false;
        }
        if self.job.stages().last().is_some_and(|run| run.ended_at.is_none()) {
            if left_out_canary(&self.job).is_some_and(|node| self.reassign_stage(node, now)) {
                return true;
            }
            if let Some(cause) = skipped_change_cause(&self.job) {
                self.stop(cause, now);
                return false;
            }
            self.record(Transition::StageEnded, now);
            self.stage_gap = StageGap::default();
        }
        let Some(stage) = self.job.next_stage().cloned() else { return false };
        let nodes = self.job.policy().select_stage_nodes(
            self.job.stages(),
            self.job.topology(),
            &self.job.targets_for_later_stages(),
        );
        let may_run = depends_on_topology(&stage) || !nodes.is_empty();
        if let Some(cause) = stop_cause_before(&self.job, &stage, may_run) {
            self.stop(cause, now);
        }
        if self.job.paused().is_some() {
            // A topology from before a pause may be days old after it.
            self.stage_gap = StageGap::default();
        }
        // A response in flight would be mistaken for one about the next stage.
        let is_asking = self.proposals.is_pending() || self.observed.topology.is_reading();
        if self.job.stopping().is_some() || self.job.paused().is_some() || is_asking {
            return false;
        }
        match self.stage_gap.next_step(&self.job, &stage, may_run, now) {
            StageStep::Begin => {
                self.begin_stage(nodes, now);
                return true;
            }
            StageStep::Wait => {}
            StageStep::ReadTopology => self.request_topology(),
            StageStep::GiveUp => {
                let error = self.observed.topology.error().unwrap_or_default().into();
                self.stop(StopCause::TopologyUnreadable(error), now);
            }
        }
        false
    }

    fn begin_stage(&mut self, nodes: BTreeSet<NodeId>, now: u64) {
        self.record(Transition::StageStarted { nodes }, now);
        self.watchlist.watch_out_nodes(&self.job, now);
        self.observed.generations.clear();
        self.observed.rounds.discard_newest();
        self.propose();
    }

    /// Replaces `node` with the next node that the stage's selector returns. Returns `false` if
    /// there is none.
    pub(super) fn reassign_stage(&mut self, node: NodeId, now: u64) -> bool {
        let Some((present, before)) = self.job.stages().split_last() else { return false };
        let mut others = self.job.targets() - &self.job.state().dropped;
        others.retain(|id| !present.nodes.contains_key(id));
        let other =
            self.job.policy().select_stage_nodes(before, self.job.topology(), &others).pop_first();
        let is_made = other
            .is_some_and(|other| self.record(Transition::StageReassigned { node, other }, now));
        self.propose();
        is_made
    }

    fn grant_claims(&mut self, now: u64) {
        self.claims.expire(&self.job, now);
        if self.claims.waiting_runs().next().is_none() {
            return;
        }
        if self.only_finishes {
            self.stop(StopCause::StopAfter(0), now);
        }
        if self.job.window_hold() == Some(HoldReason::Window(None)) {
            self.stop(StopCause::NoWindow, now);
        }
        let stops = claims_stop_cause(&self.job).cloned().map(HoldReason::Stopping);
        let check = self.observed.checks.problem(&self.job, now);
        match stops
            .or_else(|| self.job.suspension_hold())
            .or_else(|| check.filter(|_| self.job.stage_obeys_checks()).map(HoldReason::Check))
            .or_else(|| self.lease.hold(&self.job, &self.observed, &self.readmissions, now))
        {
            Some(reason) => {
                self.holds.extend(self.claims.waiting_runs().map(|run| (run, reason.clone())));
            }
            None => self.effects.extend(self.claims.grant(now).into_iter().map(Effect::GrantClaim)),
        }
    }

    /// Drops the lease while the job only waits. Must run after the holds are decided.
    fn update_idle_state(&mut self, now: u64) {
        if self.lease.exceeds_borrowed(&self.job, &self.observed, &self.readmissions)
            && self.job.active_nodes().all(|node| self.readmissions.awaiting().contains(&node))
        {
            // With a reservation of its own, the job and its lender would wait for each other.
            if hidden_outages(&self.job).next().is_some() {
                self.stop(StopCause::Stuck, now);
            }
            self.lease.end_borrowing(now);
        }
        let (activity, lease) = self.activity();
        lease.update_idle_state(&activity, now);
        self.affected.require_readmission(self.lease.unadmitted());
    }

    fn activity(&mut self) -> (Activity<'_>, &mut LeaseUse) {
        let Self { job, observed, watchlist, readmissions, holds, lease, .. } = self;
        (Activity { job, observed, watchlist, readmissions, holds }, lease)
    }

    /// Stops a cancelled job from waiting for a dead node, and fails the nodes that no round can
    /// confirm. Returns `true` if blocked commands are left.
    fn give_up_after_cancel(&mut self, now: u64) -> bool {
        let (activity, lease) = self.activity();
        if !lease.is_cancel_blocked(&activity, now) {
            return false;
        }
        for node in BTreeSet::from_iter(self.job.in_phase(NodePhase::Confirming)) {
            let message = "the job was cancelled while too few nodes answered its polls";
            let failure = Outcome::failed("not-verified", message);
            self.fail_confirmation(node, failure, now);
        }
        self.job.count_in_phase(NodePhase::Running) > 0
    }

    fn finish_if_done(&mut self, now: u64) {
        self.observed.restarts.withdraw_last_poll();
        if self.give_up_after_cancel(now)
            || are_runs_stuck(&self.job, &self.readmissions, &self.claims, &self.holds)
        {
            // The commands stay interrupted, and the next run of the job continues them. This
            // cause replaces earlier ones, which would have let them finish. The runner still needs
            // to know of a stolen lease.
            if !matches!(
                self.job.state().stopping,
                Some(StopCause::Stuck | StopCause::LeaseStolen(_))
            ) {
                self.record(Transition::Stopping { cause: StopCause::Stuck }, now);
            }
        } else if self.job.active_nodes().nth(self.claims.stopped_runs(&self.job)).is_some() {
            return;
        }
        if !self.job.state().has_unfinished_nodes()
            && self.job.has_pending_stage()
            && self.job.stopping().is_none()
        {
            return;
        }
        if self.job.count_in_phase(NodePhase::Waiting) > 0 && self.job.stopping().is_none() {
            if self.proposals.is_pending() {
                return;
            }
            let Some(cause) = dead_end_cause(&self.job, &self.holds) else { return };
            self.stop(cause, now);
        }
        if self.job.awaits_only_checks() && self.job.stopping().is_none() {
            let Some(problem) = self.observed.checks.give_up_final_wait(&self.job, now) else {
                return;
            };
            self.stop(StopCause::CheckFailed(problem), now);
        }
        if self.observed.restarts.holds_end(&self.job) {
            return;
        }
        let end = current_end(&self.job);
        self.record(Transition::Finished { end: end.clone() }, now);
        self.effects.push_back(Effect::Finished(end));
    }
}
