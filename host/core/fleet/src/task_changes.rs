//! Applies a recorded change to a task.
use crate::{
    request::ContinueOptions,
    task::{Halt, Phase, Recovery, StepEnd, Task, TaskChange, TaskError, TaskResult, step_passes},
};

impl Task {
    /// Applies a change that was recorded at a time.
    pub fn apply(&mut self, change: &TaskChange, at: u64) {
        match change {
            TaskChange::Approved => self.approvals.approve(),
            TaskChange::ApprovalLasts(until) => self.approvals.set_lasts_until(*until),
            TaskChange::ApprovalExpired => self.approvals.expire(),
            TaskChange::StepClosed(end) => self.close_step(*end, at),
            TaskChange::MovedToFront(position) => {
                (self.position, self.deferral, self.canary) = (*position, None, None);
            }
            TaskChange::Started => {
                (self.phase, self.deferral) = (Phase::Running, None);
                self.started_at.get_or_insert(at);
                self.tries += 1;
            }
            TaskChange::JobWindows(windows) => {
                (self.has_job, self.windows) = (true, Some(windows.clone()));
            }
            TaskChange::Parkable(is_parkable) => self.parking.set_possible(*is_parkable),
            TaskChange::Held(reason) => self.held.clone_from(reason),
            TaskChange::Parking(reason) => self.parking.begin(reason),
            TaskChange::Instructed { halt, .. } => {
                self.halt = self.halt.max(*halt);
                if halt.is_some() {
                    self.recovery.halt();
                    // An interrupted job must run once more to follow the instruction.
                    self.deferral = None;
                }
            }
            TaskChange::Interrupted => {
                self.phase = Phase::Waiting;
                self.recovery.interrupt();
            }
            TaskChange::Deferred { deferral, is_interrupted } => {
                // A task that was just parked gets only a delay: no try of it has failed.
                let has_failed = self.phase == Phase::Running && !deferral.is_locked_out;
                self.failed_tries += u32::from(has_failed);
                (self.phase, self.deferral) = (Phase::Waiting, Some(deferral.clone()));
                self.recovery.defer(*is_interrupted);
                if !is_interrupted {
                    self.parking.abandon();
                }
            }
            TaskChange::RunEnded { runs, holds_queue, limited_runs } => {
                (self.has_job, self.runs, self.holds_queue) = (true, *runs, *holds_queue);
                self.recovery.finish();
                self.parking.set_possible(true);
                (self.fails_fast, self.failed_tries) = (false, 0);
                (self.limited_runs, self.held, self.was_done_at) = (*limited_runs, None, None);
            }
            TaskChange::StillDone(error) => {
                let ended_at = self.was_done_at.take().unwrap_or(at);
                self.end(TaskResult::Done, error.clone(), ended_at);
            }
            TaskChange::Parked(stop_after) => {
                self.phase = Phase::Waiting;
                self.parking.complete();
                // Retries and a stolen lease were meant for one run.
                self.options = ContinueOptions {
                    stop_after: *stop_after,
                    allow_long_down: self.options.allow_long_down,
                    accept_missing_leases: self.options.accept_missing_leases,
                    ..ContinueOptions::default()
                };
            }
            TaskChange::Ended { result, error, is_partial, has_skipped_nodes, has_findings } => {
                let has_doubt = *has_skipped_nodes || *has_findings;
                if *result == TaskResult::Done
                    && step_passes(&self.request, self.needs.kind, *is_partial, has_doubt)
                    && let Some(step) = &mut self.step
                {
                    step.end.get_or_insert(StepEnd::Passed);
                }
                self.end(*result, error.clone(), at);
            }
        }
    }

    fn end(&mut self, result: TaskResult, error: Option<TaskError>, at: u64) {
        // An operator who cancels a running task cannot know what it will leave behind.
        let is_settled = result == TaskResult::Done
            || result == TaskResult::Cancelled && self.phase != Phase::Running;
        let blocks = self.holds_queue && self.needs.is_disruptive && !is_settled;
        self.phase = if blocks { Phase::Blocked } else { Phase::Ended };
        if self.open_step().is_some() {
            // It holds its runbook, but its cluster's queue only as any other task would.
            (self.phase, self.holds_queue) = (Phase::Blocked, blocks);
        }
        (self.result, self.ended_at, self.error) = (Some(result), Some(at), error);
        (self.halt, self.deferral, self.recovery) = (None, None, Recovery::default());
        self.parking.end();
    }

    fn close_step(&mut self, end: StepEnd, at: u64) {
        self.step.iter_mut().for_each(|step| step.end = Some(end));
        match self.phase {
            // A cluster that is left half changed keeps other jobs away, unless that is accepted.
            Phase::Blocked if self.holds_queue && end != StepEnd::Skipped => {}
            Phase::Blocked | Phase::Ended => self.phase = Phase::Ended,
            Phase::Waiting | Phase::Running if self.has_job => {}
            Phase::Waiting if !self.recovery.is_needed() => {
                self.end(TaskResult::Cancelled, None, at);
            }
            // Its job may be created at this moment.
            Phase::Waiting | Phase::Running => self.halt = Some(Halt::Cancel),
        }
    }
}
