//! Stopping a job, and deciding how it ends.
use super::{Effect, Job};
use crate::{ClearedBy, HoldReason, JobEnd, NodePhase, Outcome, StopCause, Transition};
use alloc::collections::BTreeSet;
use quorate_ring::NodeId;

impl Job {
    /// Makes the next run stop as it begins. A later request would come too late for a job without
    /// rounds, whose first nodes start at once.
    pub fn stop_at_start(&mut self) {
        self.stops_at_start = true;
    }

    /// Stops starting nodes. The first cause wins, with these exceptions:
    ///
    /// - `--stop-after` yields to any other cause, because a requeued start undoes it.
    /// - Failures yield to the remaining causes, because the operator may allow more.
    /// - A cause that ends the run yields to one that ends the job.
    pub(super) fn stop(&mut self, cause: StopCause, now: u64) {
        let weight = |cause: &StopCause| match cause {
            StopCause::StopAfter(1..) => 0,
            // It also stops claims.
            StopCause::StopAfter(0) => 1,
            StopCause::Failures { .. } => 2,
            StopCause::Requested
            | StopCause::Stuck
            | StopCause::KeyspaceExposed(_)
            | StopCause::GroupDone(_)
            | StopCause::NotProposed
            | StopCause::NoWindow
            | StopCause::BeforeStage { .. }
            | StopCause::NoWayBack { .. }
            | StopCause::TopologyUnreadable(_)
            | StopCause::ChangeRefused(_)
            | StopCause::Strategy(_)
            | StopCause::LeaseStolen(_) => 3,
            StopCause::Cancelled(_) => 4,
        };
        let current = self.state.stopping.as_ref();
        if current.is_none_or(|current| weight(current) < weight(&cause)) {
            self.record(Transition::Stopping { cause }, now);
        }
    }

    /// Returns `true` if the job's last run ended while commands were blocked between two steps.
    /// They have to be finished even if the job is cancelled.
    pub fn has_blocked_runs(&self) -> bool {
        self.state.end.is_some()
            && self.state.ended_stuck
            && self.count_in_phase(NodePhase::Running) > 0
    }

    /// Returns the nodes that have failed in any stage.
    pub fn failed_nodes(&self) -> BTreeSet<NodeId> {
        let earlier = self.state.stages.iter().rev().skip(1).flat_map(|run| &run.nodes);
        let earlier = earlier.filter(|(_, phase)| **phase == NodePhase::Failed).map(|(id, _)| *id);
        earlier.chain(self.in_phase(NodePhase::Failed)).collect()
    }

    /// Returns how the job would end if it finished now.
    pub(super) fn current_end(&self) -> JobEnd {
        let left = match self.count_in_phase(NodePhase::Waiting)
            + self.count_in_phase(NodePhase::Running)
        {
            0 if self.has_pending_stage() => self.targets_for_later_stages().len() as u32,
            left => left,
        };
        match (self.failed_nodes().len() as u32, left) {
            (0, 0) if self.next_stage().is_none() && self.skipped_change_cause().is_none() => {
                JobEnd::Completed
            }
            (0, left) => JobEnd::Stopped { left },
            (failed, left) => JobEnd::Failed { failed, left },
        }
    }

    /// Returns `true` if the job has nodes out besides `running`, and waits for none of them.
    fn has_given_up_on_all_but(&self, running: &BTreeSet<NodeId>) -> bool {
        let out = self.state.nodes.iter().filter(|(id, run)| run.out && !running.contains(id));
        let mut out = out.peekable();
        out.peek().is_some() && out.all(|(_, run)| run.stays_out)
    }

    /// Returns `true` if the waiting nodes are held only by nodes that are out and no longer waited
    /// for.
    fn is_stuck(&self) -> bool {
        self.has_given_up_on_all_but(&BTreeSet::new())
            && self.holds.values().all(|reason| reason.cleared_by() == ClearedBy::ThisJob)
    }

    /// Returns `true` if there are running commands, and nodes that are no longer waited for block
    /// all of them. Nothing in this run of the job can readmit them.
    fn are_runs_stuck(&self) -> bool {
        let blocked = self.runs_blocked_by_job();
        if blocked.is_empty() {
            return false;
        }
        let active: BTreeSet<NodeId> = self.active_nodes().collect();
        let never_starts = |reason: &HoldReason| {
            matches!(reason.cleared_by(), ClearedBy::ThisJob | ClearedBy::Never)
        };
        active.iter().all(|id| blocked.contains(id) || self.claims.waits_for(*id, &blocked))
            && self.has_given_up_on_all_but(&active)
            && (self.state.stopping.is_some() || self.holds.values().all(never_starts))
    }

    /// Stops a cancelled job from waiting for a dead node, and fails the nodes that no round can
    /// confirm. Returns `true` if blocked commands are left.
    fn give_up_after_cancel(&mut self, now: u64) -> bool {
        if !self.is_cancel_blocked(now) {
            return false;
        }
        for node in BTreeSet::from_iter(self.in_phase(NodePhase::Confirming)) {
            let message = "the job was cancelled while too few nodes answered its polls".into();
            let failure = Outcome::Failed { code: "not-verified".into(), message };
            self.fail_confirmation(node, failure, now);
        }
        self.count_in_phase(NodePhase::Running) > 0
    }

    pub(super) fn finish_if_done(&mut self, now: u64) {
        if self.give_up_after_cancel(now) || self.are_runs_stuck() {
            // The commands stay interrupted, and the next run of the job continues them. This
            // cause replaces earlier ones, which would have let them finish. The runner still needs
            // to know of a stolen lease.
            if !matches!(self.state.stopping, Some(StopCause::Stuck | StopCause::LeaseStolen(_))) {
                self.record(Transition::Stopping { cause: StopCause::Stuck }, now);
            }
        } else if self.active_nodes().nth(self.runs_stopped_at_claims()).is_some() {
            return;
        }
        if !self.state.has_unfinished_nodes()
            && self.has_pending_stage()
            && self.state.stopping.is_none()
        {
            return;
        }
        if self.count_in_phase(NodePhase::Waiting) > 0 && self.state.stopping.is_none() {
            if self.proposing {
                return;
            }
            let unnamed = |reason: &HoldReason| matches!(reason, HoldReason::NotProposed);
            let cause = match self.holds.values().all(unnamed) {
                true => StopCause::NotProposed,
                false if self.has_no_window_left() => StopCause::NoWindow,
                false if self.is_stuck() => StopCause::Stuck,
                false => return,
            };
            self.stop(cause, now);
        }
        let end = self.current_end();
        self.record(Transition::Finished { end: end.clone() }, now);
        self.effects.push_back(Effect::Finished(end));
    }
}
