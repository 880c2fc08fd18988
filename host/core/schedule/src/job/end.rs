//! When a job stops, and how it ends.
use super::{Effect, Job};
use crate::{End, Phase, Reason, StopCause, Transition};
use alloc::collections::BTreeSet;
use quorate_ring::NodeId;

impl Job {
    /// The first cause counts; but `--stop-after`, which a start that comes to nothing undoes,
    /// gives way to any other; so do failures, of which a person may allow more; and what ends a
    /// run gives way to what ends the job.
    pub(super) fn stop(&mut self, cause: StopCause, now: u64) {
        let weight = |cause: &StopCause| match cause {
            StopCause::StopAfter(_) => 0,
            StopCause::Failures { .. } => 1,
            StopCause::Requested
            | StopCause::Stuck
            | StopCause::Exposed(_)
            | StopCause::GroupDone(_)
            | StopCause::NotProposed
            | StopCause::NoWindow
            | StopCause::BeforeStage { .. }
            | StopCause::NoWayBack { .. }
            | StopCause::NoMap(_)
            | StopCause::Strategy(_)
            | StopCause::Stolen(_) => 2,
            StopCause::Cancelled(_) => 3,
        };
        let counts = self.state.stopping.as_ref();
        if counts.is_none_or(|counts| weight(counts) < weight(&cause)) {
            self.step(Transition::Stopping { cause }, now);
        }
    }

    /// The nodes that have failed, in whatever stage.
    pub fn failed_nodes(&self) -> BTreeSet<NodeId> {
        let earlier = self.state.stages.iter().rev().skip(1).flat_map(|run| &run.nodes);
        let earlier = earlier.filter(|(_, phase)| **phase == Phase::Failed).map(|(id, _)| *id);
        earlier.chain(self.in_phase(Phase::Failed)).collect()
    }

    /// How the job ends, were it over now.
    pub(super) fn end_by_now(&self) -> End {
        let left = match self.count(Phase::Waiting) + self.count(Phase::Running) {
            0 if self.has_stage_to_come() => self.still_to_come().len() as u32,
            left => left,
        };
        match (self.failed_nodes().len() as u32, left) {
            (0, 0) if self.next_stage().is_none() => End::Completed,
            (0, left) => End::Stopped { left },
            (failed, left) => End::Failed { failed, left },
        }
    }

    pub(super) fn finish(&mut self, now: u64) {
        if self.active().nth(self.stopped_at_claims()).is_some() {
            return;
        }
        if !self.state.has_open_nodes() && self.has_stage_to_come() && self.state.stopping.is_none()
        {
            return;
        }
        if self.count(Phase::Waiting) > 0 && self.state.stopping.is_none() {
            if self.proposing {
                return;
            }
            let unnamed = |reason: &Reason| matches!(reason, Reason::NotProposed);
            let cause = match self.holds.values().all(unnamed) {
                true => StopCause::NotProposed,
                false if self.has_no_window_left() => StopCause::NoWindow,
                false if self.is_stuck() => StopCause::Stuck,
                false => return,
            };
            self.stop(cause, now);
        }
        let end = self.end_by_now();
        self.step(Transition::Finished { end: end.clone() }, now);
        self.effects.push_back(Effect::Over(end));
    }
}
