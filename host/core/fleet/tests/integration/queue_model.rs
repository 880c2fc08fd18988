//! A model of the queues' rules. It follows requests and outcomes, and never reads the fleet's
//! state to decide.
use crate::fixtures::{HOUR, MINUTE};
use quorate_fleet::{
    Halt, Needs, Phase, RefusalCause, RunOutcome, StopReason, TaskResult, WaitReason,
};
use std::collections::BTreeMap;

/// A daily period in UTC: its first hour, and the first hour after it.
pub(crate) type Hours = (u64, u64);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ModelWindows {
    pub(crate) between: Option<Hours>,
    pub(crate) blackout: Option<Hours>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct ModelSuspension {
    pub(crate) since: u64,
    pub(crate) until: u64,
    pub(crate) allows_light_tasks: bool,
    pub(crate) let_finish: bool,
}

#[derive(Debug, Default)]
pub(crate) struct ModelCluster {
    pub(crate) windows: ModelWindows,
    pub(crate) suspension: Option<ModelSuspension>,
}

impl ModelCluster {
    pub(crate) fn suspension_for(&self, needs: Needs) -> Option<ModelSuspension> {
        self.suspension.filter(|it| needs.is_disruptive || !it.allows_light_tasks)
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ModelTask {
    pub(crate) cluster: usize,
    pub(crate) needs: Needs,
    pub(crate) schedule: Option<String>,
    pub(crate) arrival: i64,
    /// Its place after a move to the front.
    pub(crate) front: Option<i64>,
    /// The operator whose request still needs an approval.
    pub(crate) unapproved_by: Option<String>,
    pub(crate) canary: Option<String>,
    pub(crate) between: Option<Hours>,
    /// The windows of its job, once that exists.
    pub(crate) job: Option<ModelWindows>,
    pub(crate) fails_fast: bool,
    /// The number of nodes that it may still begin.
    pub(crate) nodes_left: Option<u32>,
    pub(crate) is_running: bool,
    pub(crate) is_interrupted: bool,
    /// The number of failed tries to recover it since it lost its process.
    pub(crate) failed_recoveries: usize,
    /// An operator halted it after a failed recovery.
    pub(crate) is_given_up: bool,
    /// Its result came from a try, and not from an operator who saw it idle.
    pub(crate) has_ended_in_try: bool,
    pub(crate) runs: u32,
    pub(crate) limited_runs: usize,
    pub(crate) has_unfinished_run: bool,
    pub(crate) has_failed_node: bool,
    pub(crate) is_parking: bool,
    pub(crate) is_half_done: bool,
    pub(crate) halt: Option<Halt>,
    /// The time of its next try, and the name of that wait.
    pub(crate) retry: Option<(u64, &'static str)>,
    pub(crate) retries: usize,
    pub(crate) result: Option<TaskResult>,
}

impl ModelTask {
    pub(crate) fn phase(&self) -> Phase {
        match self.result {
            None if self.is_running => Phase::Running,
            None => Phase::Waiting,
            Some(TaskResult::Failed | TaskResult::Stopped) if self.blocks_others() => {
                Phase::Blocked
            }
            Some(TaskResult::Cancelled) if self.blocks_others() && self.has_ended_in_try => {
                Phase::Blocked
            }
            Some(_) => Phase::Ended,
        }
    }

    fn blocks_others(&self) -> bool {
        self.is_half_done && self.needs.is_disruptive && !self.is_active()
    }

    fn is_active(&self) -> bool {
        self.is_running || self.is_interrupted
    }

    fn is_queued(&self) -> bool {
        self.result.is_none() && !self.is_active()
    }

    fn rank(&self) -> i64 {
        self.front.unwrap_or(self.arrival)
    }
}

#[derive(Debug, Default)]
pub(crate) struct QueueModel {
    pub(crate) now: u64,
    pub(crate) max_running: usize,
    pub(crate) clusters: Vec<ModelCluster>,
    pub(crate) tasks: BTreeMap<String, ModelTask>,
    /// The time of the last success, by schedule.
    pub(crate) successes: BTreeMap<String, u64>,
}

fn names(conditions: &[(&'static str, bool)]) -> Vec<&'static str> {
    conditions.iter().filter(|it| it.1).map(|it| it.0).collect()
}

impl QueueModel {
    pub(crate) fn add(&mut self, id: &str, task: ModelTask) {
        let task = ModelTask { arrival: self.tasks.len() as i64, ..task };
        assert!(self.tasks.insert(id.into(), task).is_none(), "the id {id} is used twice");
    }

    pub(crate) fn task(&mut self, id: &str) -> &mut ModelTask {
        self.tasks.get_mut(id).unwrap()
    }

    fn saved_windows(&self, task: &ModelTask) -> ModelWindows {
        let saved = self.clusters[task.cluster].windows;
        if task.needs.affects_clients { saved } else { ModelWindows::default() }
    }

    /// Returns the windows that the task's job has, or would get now.
    pub(crate) fn job_windows(&self, task: &ModelTask) -> ModelWindows {
        let saved = self.saved_windows(task);
        task.job.unwrap_or(ModelWindows { between: task.between.or(saved.between), ..saved })
    }

    fn is_window_closed(&self, task: &ModelTask) -> bool {
        let covers = |(from, to): Hours| (from..to).contains(&(self.now / HOUR % 24));
        let own = self.job_windows(task);
        !own.between.is_none_or(covers)
            || own.blackout.is_some_and(covers)
            || self.saved_windows(task).blackout.is_some_and(covers)
    }

    /// Returns the tasks of the same cluster and kind that are in the queue.
    fn rivals(&self, task: &ModelTask) -> impl Iterator<Item = &ModelTask> {
        let key = |it: &ModelTask| (it.cluster, it.needs.is_disruptive);
        let (own_key, arrival) = (key(task), task.arrival);
        let others = self.tasks.values().filter(move |it| it.arrival != arrival);
        others.filter(move |it| key(it) == own_key && it.phase() != Phase::Ended)
    }

    fn own_obstacles(&self, task: &ModelTask) -> Vec<&'static str> {
        let (retry_at, retry_name) = task.retry.unwrap_or_default();
        if task.is_interrupted {
            return names(&[("retry", self.now < retry_at && retry_at <= self.now + MINUTE)]);
        }
        names(&[
            ("approval", task.unapproved_by.is_some()),
            ("canary", task.canary.is_some()),
            ("suspended", self.clusters[task.cluster].suspension_for(task.needs).is_some()),
            ("window", self.is_window_closed(task)),
            (retry_name, self.now < retry_at),
        ])
    }

    fn is_blocked(&self, task: &ModelTask) -> bool {
        task.front.is_none() && !task.is_half_done && self.rivals(task).any(|it| it.blocks_others())
    }

    /// Returns `true` if the disruptive task `other` has the cluster, or gets it before `task`.
    fn goes_before(&self, other: &ModelTask, task: &ModelTask) -> bool {
        let is_next = || match self.own_obstacles(other)[..] {
            [] => !self.is_blocked(other),
            ["cluster-lock"] => true,
            _ => false,
        };
        other.is_active() || other.is_queued() && other.rank() < task.rank() && is_next()
    }

    /// Returns the names of all true reasons why a waiting task may not begin.
    fn obstacles(&self, task: &ModelTask) -> Vec<&'static str> {
        let mut found = self.own_obstacles(task);
        if task.is_interrupted {
            return found;
        }
        let is_disruptive = task.needs.is_disruptive;
        let active = self.tasks.values().filter(|it| it.is_active()).count();
        let active_rivals = self.rivals(task).filter(|it| it.is_active()).count();
        found.extend(names(&[
            ("behind", is_disruptive && self.rivals(task).any(|it| self.goes_before(it, task))),
            ("blocked", self.is_blocked(task)),
            ("cluster-busy", !is_disruptive && active_rivals >= 4),
            ("server-busy", active >= self.max_running && task.front.is_none()),
        ]));
        found
    }

    pub(crate) fn start(&mut self, id: &str) {
        let task = &self.tasks[id];
        assert_eq!(task.phase(), Phase::Waiting, "{id} begins: {task:?}");
        assert_eq!(self.obstacles(task), [""; 0], "{id} begins: {task:?}");
        let is_passed_over = |it: &&ModelTask| {
            it.is_queued() && it.rank() < task.rank() && self.obstacles(it).is_empty()
        };
        let passed = self.tasks.values().find(is_passed_over);
        assert!(task.is_interrupted || passed.is_none(), "{id} begins before {passed:?}");
        let beside = self.rivals(task).filter(|it| it.is_running).count();
        assert!(beside < if task.needs.is_disruptive { 1 } else { 4 });
        let counted = self.tasks.values().filter(|it| it.is_running && it.front.is_none());
        assert!(task.front.is_some() || counted.count() < self.max_running);
        let task = self.task(id);
        (task.is_running, task.retry) = (true, None);
    }

    pub(crate) fn check_wait(&self, id: &str, reason: &WaitReason<'_>) {
        let (task, kind) = (&self.tasks[id], reason.kind());
        let obstacles = self.obstacles(task);
        assert!(obstacles.contains(&kind), "{id} waits for {kind}, not {obstacles:?}: {task:?}");
        match *reason {
            WaitReason::Behind(other) => assert!(self.goes_before(&self.tasks[other], task)),
            WaitReason::BlockedBy(other) => assert!(self.tasks[other].blocks_others()),
            WaitReason::Canary(other) => assert_eq!(task.canary.as_deref(), Some(other)),
            _ => {}
        }
    }

    /// Returns `true` if the server should park a task now. A task that is just being recovered
    /// makes way for a task at the front only in the next pass.
    pub(crate) fn should_park(&self, id: &str, is_starting: bool) -> bool {
        let task = &self.tasks[id];
        let suspension = self.clusters[task.cluster].suspension_for(task.needs);
        let overtakes = |it: &ModelTask| {
            it.is_queued()
                && it.front.is_some_and(|place| place < task.rank())
                && self.own_obstacles(it).is_empty()
        };
        let has_reason = suspension.is_some_and(|it| !it.let_finish)
            || self.is_window_closed(task)
            || task.needs.is_disruptive && !is_starting && self.rivals(task).any(overtakes);
        has_reason && !task.is_parking && !task.has_failed_node && task.halt.is_none()
    }

    pub(crate) fn end(&mut self, id: &str, result: TaskResult) {
        let task = self.task(id);
        (task.result, task.halt, task.retry, task.canary) = (Some(result), None, None, None);
        (task.is_running, task.is_interrupted, task.is_parking) = (false, false, false);
        (task.has_unfinished_run, task.has_failed_node) = (false, false);
        (task.failed_recoveries, task.limited_runs) = (0, 0);
        (task.is_given_up, task.has_ended_in_try) = (false, false);
        if let (Some(schedule), TaskResult::Done) = (task.schedule.clone(), result) {
            self.successes.insert(schedule, self.now);
        }
        for follower in self.tasks.values_mut().filter(|it| it.canary.as_deref() == Some(id)) {
            follower.canary = None;
            follower.result = (result != TaskResult::Done).then_some(TaskResult::Stopped);
        }
    }

    /// Follows the end of a try. The delay of a recovery is left to the caller.
    pub(crate) fn finish_try(&mut self, id: &str, outcome: &RunOutcome) {
        let now = self.now;
        let task = self.task(id);
        let halted = task.halt.map(halt_result);
        let was_parking = task.is_parking;
        task.is_running = false;
        let was_recovery = task.is_interrupted;
        task.is_interrupted = matches!(outcome, RunOutcome::Interrupted(..));
        task.failed_recoveries =
            if was_recovery && task.is_interrupted { task.failed_recoveries + 1 } else { 0 };
        task.is_parking &= task.is_interrupted;
        let result = match outcome {
            RunOutcome::Interrupted(_, run) if task.is_given_up => {
                (task.is_half_done, task.runs) = (true, run.unwrap_or(task.runs));
                halted
            }
            RunOutcome::Interrupted(..) => None,
            RunOutcome::NewRisks(_) => unreachable!("the model has no plans"),
            RunOutcome::Refused(..) if halted.is_some() => halted,
            RunOutcome::Refused(RefusalCause::Locked, _) => {
                task.retry = Some((now + 20_000, "cluster-lock"));
                None
            }
            RunOutcome::Refused(RefusalCause::Temporary, _)
                if !task.fails_fast && task.retries < 3 =>
            {
                task.retry = Some((now + [1, 5, 15][task.retries] * MINUTE, "retry"));
                task.retries += 1;
                None
            }
            RunOutcome::Refused(..) => Some(TaskResult::Failed),
            RunOutcome::Ended(report) => {
                (task.has_unfinished_run, task.has_failed_node) = (false, false);
                (task.is_half_done, task.retries, task.fails_fast) = (report.holds_queue, 0, false);
                task.nodes_left = task.nodes_left.map(|left| left - report.starts);
                task.runs = report.runs;
                let limited_runs = std::mem::take(&mut task.limited_runs);
                let may_continue = report.is_parkable && task.nodes_left != Some(0);
                match (report.result, halted, report.stop_reason) {
                    (TaskResult::Done, ..) => Some(TaskResult::Done),
                    (_, Some(TaskResult::Cancelled), _) => halted,
                    (TaskResult::Stopped, None, StopReason::Requested)
                        if may_continue && was_parking =>
                    {
                        None
                    }
                    (TaskResult::Stopped, None, StopReason::Limit)
                        if may_continue && limited_runs < 4 =>
                    {
                        let delay = [20_000, MINUTE, 5 * MINUTE, 15 * MINUTE][limited_runs];
                        task.retry = Some((now + delay, "retry"));
                        task.limited_runs = limited_runs + 1;
                        None
                    }
                    (result, ..) => Some(result),
                }
            }
        };
        if let Some(result) = result {
            self.end(id, result);
            self.task(id).has_ended_in_try = true;
        }
    }
}

pub(crate) fn halt_result(halt: Halt) -> TaskResult {
    if halt == Halt::Stop { TaskResult::Stopped } else { TaskResult::Cancelled }
}
