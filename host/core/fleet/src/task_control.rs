//! Operators' requests about tasks: submit, approve, move to the front, stop and continue.
use crate::{
    fleet::Fleet,
    queue::is_active,
    record::Record,
    refusal::Refusal,
    request::{ContinueOptions, TaskRequest},
    task::{Halt, Needs, Phase, Task, TaskChange, TaskResult},
    token::{Role, Token},
};

/// The maximum number of unfinished tasks in one cluster, apart from those of schedules.
const MAX_QUEUE_LENGTH: usize = 100;

/// A checked request for one or more clusters.
#[derive(Clone, Debug)]
pub struct Submission {
    /// The request.
    pub request: TaskRequest,
    /// The clusters, each with the request's needs there. The first goes first, as a canary.
    pub clusters: Vec<(String, Needs)>,
    /// See [`TaskRequest::declared_risks`].
    pub risks: Vec<String>,
    /// See [`Task::fails_fast`].
    pub fails_fast: bool,
    /// See [`Task::plan_digest`].
    pub plan_digest: Option<String>,
}

fn wrong_state(task: &Task, verb: &str, hint: &str) -> Refusal {
    let message = format!("cannot {verb} task {}: its state is {}", task.id, task.state());
    Refusal::conflict("wrong-state", message, hint)
}

impl Fleet {
    /// Checks that a cluster's queue has room for so many new tasks.
    pub(crate) fn check_room(&self, cluster: &str, new: usize) -> Result<(), Refusal> {
        let queued = self.tasks.values().filter(|task| task.cluster == cluster).count();
        if queued + new <= MAX_QUEUE_LENGTH {
            return Ok(());
        }
        let message = format!("the queue of {cluster} is full: it takes {MAX_QUEUE_LENGTH} tasks");
        Err(Refusal::conflict("queue-full", message, "wait, or cancel tasks; see `quorate queue`"))
    }

    /// Checks that the caller may control a task.
    ///
    /// # Errors
    /// Its cluster or its command is outside the caller's scope.
    pub fn check_control(&self, caller: &Token, task: &Task) -> Result<(), Refusal> {
        self.cluster_for(caller, &task.cluster)?;
        caller.check_command(&task.request.command)
    }

    /// Returns the new tasks of a request, one per cluster.
    ///
    /// # Errors
    /// The caller may not run it, it is too large, or a queue is full.
    pub fn submit(
        &self,
        caller: &Token,
        Submission { request, clusters, risks, fails_fast, plan_digest }: Submission,
        now: u64,
    ) -> Result<Vec<Task>, Refusal> {
        caller.check_command(&request.command)?;
        request.check_size()?;
        let (mut tasks, mut numbers) = (Vec::<Task>::new(), self.task_numbers());
        for (name, needs) in clusters {
            let cluster = self.cluster_for(caller, &name)?;
            self.check_room(&name, 1)?;
            let waits = needs.affects_clients || needs.is_irreversible;
            let canary = tasks.first().filter(|_| waits).map(|it| it.id.clone());
            let task =
                Task::new(numbers.next(now), &name, (request.clone(), needs), &caller.name, now)
                    .with_approval(caller, cluster, &risks);
            let plan_digest = plan_digest.clone();
            tasks.push(Task { canary, fails_fast, plan_digest, ..task });
        }
        Ok(tasks)
    }

    /// Approves a task that weakens a safety check. `revision` is the one that the caller has read;
    /// `None` stands for the first.
    ///
    /// # Errors
    /// It needs no approval, the caller asked for it, or it has another revision.
    pub fn approve(
        &self,
        caller: &Token,
        task: &Task,
        revision: Option<u64>,
    ) -> Result<Record, Refusal> {
        self.check_control(caller, task)?;
        task.check_is_second_person(caller)?;
        match task.pending_approval() {
            None => {
                let message = format!("task {} is not waiting for an approval", task.id);
                Err(Refusal::conflict("wrong-state", message, "see `quorate queue`"))
            }
            Some(approval) if revision.unwrap_or(1) != task.approvals.revision() => {
                let message = format!(
                    "cannot approve revision {} of task {}: it now asks for {}: {}",
                    revision.unwrap_or(1),
                    task.id,
                    task.flag_list(&approval.flags),
                    task.command_line()
                );
                let hint = format!(
                    "if you agree, run `{}`, or approve it in the dashboard",
                    task.approve_command()
                );
                Err(Refusal::conflict("task-changed", message, &hint))
            }
            Some(_) => Ok(Record::task(task, TaskChange::Approved)),
        }
    }

    /// Moves a waiting task to the front of its queue, and ends its wait for a retry or a canary.
    /// A step still waits for its turn in its runbook.
    ///
    /// # Errors
    /// It is not waiting, or it would park or pass a task that the caller may not control.
    pub fn move_to_front(&self, caller: &Token, task: &Task) -> Result<Record, Refusal> {
        self.check_control(caller, task)?;
        if task.phase != Phase::Waiting {
            return Err(wrong_state(task, "move", "only a waiting task can move to the front"));
        }
        let is_overtaken = |other: &&Task| {
            other.cluster == task.cluster
                && task.needs.is_disruptive
                && other.needs.is_disruptive
                && (is_active(other) || other.holds_queue)
        };
        for other in self.tasks.values().filter(is_overtaken) {
            self.check_control(caller, other).map_err(|refusal| {
                let (id, command) = (&other.id, &other.request.command);
                let message =
                    format!("cannot move task {} before task {id} ({command}): {refusal}", task.id);
                Refusal { message, ..refusal }
            })?;
        }
        let first = self.tasks.values().map(|it| it.position).fold(0, i64::min);
        Ok(Record::task(task, TaskChange::MovedToFront(first - 1)))
    }

    /// Stops or cancels a task. One that has a run in progress ends when its nodes have finished.
    /// To cancel a step also cancels its runbook, if the caller may do that.
    ///
    /// # Errors
    /// It has already ended in that way.
    pub fn halt(
        &self,
        caller: &Token,
        task: &Task,
        (halt, text): (Halt, String),
    ) -> Result<Vec<Record>, Refusal> {
        self.check_control(caller, task)?;
        let mut changes = vec![TaskChange::Instructed { text, halt: Some(halt) }];
        let end = task.end_without_run(halt.result(), None);
        let is_settled = matches!(task.result, Some(TaskResult::Done | TaskResult::Cancelled));
        match (task.phase, halt) {
            (Phase::Running, _) => {}
            (Phase::Waiting, _) if task.recovery.is_needed() => {}
            (Phase::Blocked, Halt::Cancel)
                if let Some(step) = task.open_step()
                    && task.result == Some(TaskResult::Done) =>
            {
                return self.cancel_runbook(caller, &step.runbook);
            }
            (Phase::Waiting, _) | (Phase::Blocked, Halt::Cancel) => changes.push(end),
            (Phase::Ended, Halt::Cancel) if !is_settled => {
                // It has left the fleet, and enters it only for this change.
                let records = [Record::TaskQueued(Box::new(task.clone())), Record::task(task, end)];
                return Ok(records.into());
            }
            (Phase::Blocked, Halt::Stop) => {
                return Err(wrong_state(task, "stop", "use `quorate cancel` to end it for good"));
            }
            (Phase::Ended, _) => return Err(wrong_state(task, "end", "see `quorate jobs`")),
        }
        let mut records = self.with_canary_effects(task, changes);
        if let Some(step) = task.open_step().filter(|_| halt == Halt::Cancel) {
            // Without the rights for all its steps, the cancelled one only holds the runbook.
            records.extend(self.cancel_runbook(caller, &step.runbook).into_iter().flatten());
        }
        Ok(records)
    }

    /// Returns a blocked or ended task as it enters its queue again. It keeps its old place.
    ///
    /// # Errors
    /// It is unfinished or done, or it was cancelled and `reopen` is not set.
    pub fn continue_task(
        &self,
        caller: &Token,
        task: &Task,
        mut options: ContinueOptions,
    ) -> Result<Task, Refusal> {
        self.check_control(caller, task)?;
        self.check_fits_cluster(task)?;
        let id = &task.id;
        self.check_runbook_history(task)?;
        if task.step.as_ref().is_some_and(|step| step.end.is_some()) && !task.has_job {
            let hint = "it would run out of its runbook's order; run its command by itself";
            return Err(wrong_state(task, "continue", hint));
        }
        let is_cancelled = task.result == Some(TaskResult::Cancelled);
        match (task.phase, task.result) {
            (Phase::Waiting | Phase::Running, _) if task.halt.is_some() => {
                let hint =
                    format!("it is stopping; wait with `quorate watch {id}`, then try again");
                return Err(wrong_state(task, "continue", &hint));
            }
            (Phase::Waiting | Phase::Running, _) => {
                let hint = "the server continues it by itself; see `quorate queue`";
                return Err(wrong_state(task, "continue", hint));
            }
            (_, Some(TaskResult::Done)) if options.retry.is_empty() => {
                return Err(wrong_state(task, "continue", &format!("see `quorate show {id}`")));
            }
            _ if is_cancelled && !options.reopen => {
                let hint = format!("to continue it anyway: quorate continue {id} --reopen");
                return Err(wrong_state(task, "continue", &hint));
            }
            (Phase::Ended, _) => self.check_room(&task.cluster, 1)?,
            (Phase::Blocked, _) => {}
        }
        if !options.reopen {
            self.check_history_is_known(task)?;
        }
        // An earlier `--reopen` may not have reached the job.
        options.reopen = is_cancelled || task.options.reopen;
        if !task.has_job {
            // Its first run is still to come, and a canary must stay one.
            options.stop_after = options.stop_after.or(task.request.stop_after);
        }
        // An approval that was never given is still needed.
        let mut flags = options.weakening_flags();
        flags.extend(
            task.approvals.missing().into_iter().flat_map(|approval| approval.flags.clone()),
        );
        // The task's command line shows only the job that the request named.
        if options.steal_lease != task.request.steal_lease {
            flags.extend(options.steal_lease.iter().map(|job| format!("taking the lock of {job}")));
        }
        let weakenings = task.weakenings(self.cluster_for(caller, &task.cluster)?);
        let mut passed = task.passed_limits(&options);
        if self.check_history_is_known(task).is_err() {
            // Its approval may have been used up or withdrawn since the backup.
            passed.push("continuing after a restore of the server".into());
        }
        let is_further_work = task.approvals.missing().is_none() && !passed.is_empty();
        // A cancellation has withdrawn the approval.
        if !weakenings.is_empty() && (is_cancelled || !passed.is_empty()) {
            flags.extend(weakenings.into_iter().chain(passed));
        }
        flags.sort();
        flags.dedup();
        let mut task = task.clone();
        task.ask_to_continue(caller, flags, is_further_work);
        task.approvals.set_by_admin(caller.role == Role::Admin);
        Ok(Task {
            phase: Phase::Waiting,
            position: task.number as i64,
            options,
            canary: None,
            fails_fast: false,
            failed_tries: 0,
            limited_runs: 0,
            ended_at: None,
            was_done_at: task.ended_at.filter(|_| task.result == Some(TaskResult::Done)),
            result: None,
            error: None,
            ..task
        })
    }

    /// Like [`continue_task`](Self::continue_task), for a job that stays cancelled and only
    /// finishes its blocked commands. The caller has checked that the job's journal has the cancel.
    ///
    /// # Errors
    /// It is unfinished or done.
    pub fn continue_cancelled_task(
        &self,
        caller: &Token,
        task: &Task,
        options: ContinueOptions,
    ) -> Result<Task, Refusal> {
        let mut task =
            self.continue_task(caller, task, ContinueOptions { reopen: true, ..options })?;
        task.options.reopen = false;
        Ok(task)
    }
}
