//! Operators' requests about runbooks: start, skip, continue, approve and cancel.
//!
//! A runbook is only its tasks. A step that ends without passing stays in the fleet as blocked, and
//! `crate::runbook_order` keeps the others waiting.
use crate::{
    fleet::Fleet,
    queue::is_active,
    record::Record,
    refusal::Refusal,
    request::{ContinueOptions, TaskRequest},
    task::{Needs, Phase, Step, StepEnd, Task, TaskChange, TaskResult, id_of},
    token::Token,
};
use quorate_spec::FlagSpellings;
use std::collections::BTreeMap;

/// A checked line of a runbook.
#[derive(Clone, Debug, Default)]
pub struct RunbookLine {
    /// The request.
    pub request: TaskRequest,
    /// See [`TaskRequest::declared_risks`].
    pub risks: Vec<String>,
    /// See [`Task::spellings`].
    pub spellings: Option<FlagSpellings>,
    /// See [`Step::plugins`].
    pub plugins: BTreeMap<String, String>,
}

/// A cluster on which all lines of a runbook were checked.
#[derive(Clone, Debug, Default)]
pub struct RunbookCluster {
    /// Its name.
    pub name: String,
    /// Its group, from 1.
    pub group: u32,
    /// The needs of each line there.
    pub needs: Vec<Needs>,
    /// The caller has consented to jobs on it, in case it is protected.
    pub has_consent: bool,
}

/// A checked runbook.
#[derive(Clone, Debug, Default)]
pub struct RunbookSubmission {
    /// Its name.
    pub name: String,
    /// See [`Step::parallel`].
    pub parallel: u32,
    /// See [`Task::reason`].
    pub reason: Option<String>,
    /// Its lines.
    pub lines: Vec<RunbookLine>,
    /// Its clusters, in order.
    pub clusters: Vec<RunbookCluster>,
}

fn close(task: &Task, end: StepEnd) -> Record {
    Record::task(task, TaskChange::StepClosed(end))
}

/// Returns `true` if `runbook continue` queues the task again. A job with failed nodes needs a
/// decision about those, and one that is done has nothing left to run.
pub fn goes_on_with_runbook(result: Option<TaskResult>, has_job: bool) -> bool {
    result == Some(TaskResult::Stopped) || result == Some(TaskResult::Failed) && !has_job
}

impl Fleet {
    /// Returns the new tasks of a runbook, in its order.
    ///
    /// # Errors
    /// The caller may not run one of them, or a queue is full.
    pub fn submit_runbook(
        &self,
        caller: &Token,
        RunbookSubmission { name, parallel, reason, lines, clusters }: RunbookSubmission,
        now: u64,
    ) -> Result<Vec<Task>, Refusal> {
        for line in &lines {
            caller.check_command(&line.request.command)?;
            line.request.check_size()?;
        }
        let (mut tasks, mut numbers) = (Vec::new(), self.task_numbers());
        let (runbook, count) = (id_of(numbers.next(now)), lines.len() as u32);
        let common = Step { runbook, name, parallel, count, ..Step::default() };
        let namesakes = self.tasks.values().filter_map(|task| {
            Some((
                &task.cluster,
                &task.open_step().filter(|step| step.name == common.name)?.runbook,
            ))
        });
        let namesakes = BTreeMap::from_iter(namesakes);
        for RunbookCluster { name, group, needs, has_consent } in clusters {
            let cluster = self.cluster_for(caller, &name)?;
            if let Some(runbook) = namesakes.get(&name) {
                return Err(already_started(runbook, &name));
            }
            self.check_room(&name, lines.len())?;
            for ((index, line), needs) in (1..).zip(&lines).zip(needs) {
                let confirm = Vec::from_iter(has_consent.then(|| name.clone()));
                let request = TaskRequest { confirm, ..line.request.clone() };
                let task = Task::new(numbers.next(now), &name, (request, needs), &caller.name, now);
                let step = Step { group, index, plugins: line.plugins.clone(), ..common.clone() };
                let task = Task {
                    step: Some(Box::new(step)),
                    spellings: line.spellings.clone(),
                    reason: reason.clone(),
                    ..task.with_approval(caller, cluster, &line.risks)
                };
                cluster.check_admits(&task)?;
                tasks.push(task);
            }
        }
        Ok(tasks)
    }

    /// Returns the open steps of a runbook, in its order.
    pub fn open_steps<'a>(&'a self, runbook: &str) -> Vec<&'a Task> {
        let is_own = |task: &&Task| task.open_step().is_some_and(|step| step.runbook == runbook);
        self.tasks.values().filter(is_own).collect()
    }

    /// Refuses to remove a cluster that a runbook waits for. Cancelling its steps would cancel
    /// those of all other clusters too.
    pub(crate) fn check_is_in_no_runbook(&self, cluster: &str) -> Result<(), Refusal> {
        let mut own = self.tasks.values().filter(|task| task.cluster == cluster);
        let Some(Step { runbook, .. }) = own.find_map(Task::open_step) else { return Ok(()) };
        let message = format!("cluster {cluster} has unfinished steps of runbook {runbook}");
        let hint = format!("wait, or run `quorate runbook continue {runbook} --skip {cluster}`");
        Err(Refusal::conflict("cluster-in-use", message, &hint))
    }

    /// Returns the open steps for a request that concerns them all. A skip on one cluster lets the
    /// others begin, so the rights for that cluster are not enough.
    fn controlled_steps(&self, caller: &Token, runbook: &str) -> Result<Vec<&Task>, Refusal> {
        let steps = self.open_steps(runbook);
        if steps.is_empty() {
            let hint = format!("see `quorate runbook show {runbook}`");
            return Err(Refusal::conflict("wrong-state", "this runbook has ended", &hint));
        }
        for task in &steps {
            caller.check_command(&task.request.command)?;
            if self.cluster_for(caller, &task.cluster).is_err() {
                let message = format!("runbook {runbook} has clusters outside your scope");
                let hint = "ask an operator who has all its clusters";
                return Err(Refusal::forbidden("cluster-not-allowed", message, hint));
            }
        }
        Ok(steps)
    }

    /// Refuses to go on with a runbook whose steps may have run in records that are lost.
    pub(crate) fn check_runbook_history(&self, task: &Task) -> Result<(), Refusal> {
        let Some(Step { runbook, .. }) = task.open_step() else { return Ok(()) };
        let is_restored =
            self.restoration.as_ref().is_some_and(|backup| task.number <= backup.last_task_number);
        if !is_restored && self.rolled_back_at.is_none_or(|at| at < task.created_at) {
            return Ok(());
        }
        let message = format!(
            "the server has lost records since runbook {runbook} was started, so any step may have \
             run already"
        );
        let hint = format!(
            "run `quorate runbook cancel {runbook}`, check the clusters, and start it again with \
             --skip for the finished ones"
        );
        Err(Refusal::conflict("restored-task", message, &hint))
    }

    /// Returns the records that skip steps by their job's id, and clusters by their name.
    ///
    /// # Errors
    /// A name has no open step, or one of its steps is at work.
    pub fn skip_steps(
        &self,
        caller: &Token,
        runbook: &str,
        names: &[String],
    ) -> Result<Vec<Record>, Refusal> {
        let (steps, mut ends) = (self.controlled_steps(caller, runbook)?, BTreeMap::new());
        for name in names {
            let is_named = |task: &&Task| task.id == *name || task.cluster == *name;
            let named = Vec::from_iter(steps.iter().copied().filter(is_named));
            if named.is_empty() {
                return Err(nothing_to_skip(runbook, name));
            }
            for task in named {
                self.check_runbook_history(task)?;
                let is_idle = task.phase == Phase::Blocked || !is_active(task) && !task.has_job;
                if !is_idle {
                    return Err(cannot_skip_running_step(&task.id));
                }
                let is_first = task.open_step().is_some_and(|step| step.index == 1);
                if task.id == *name && is_first && task.started_at.is_none() {
                    return Err(cannot_skip_first_step(name, &task.cluster));
                }
                let end = if task.id == *name { StepEnd::Skipped } else { StepEnd::ClusterSkipped };
                ends.entry(&task.id).or_insert_with(|| close(task, end));
            }
        }
        Ok(ends.into_values().collect())
    }

    /// Returns steps that hold a runbook as they enter their queues again: those without a job, and
    /// the stopped ones among `jobs`. A job may have stopped for a question, so it must be named.
    ///
    /// # Errors
    /// The caller may not continue one of them.
    pub fn continue_runbook(
        &self,
        caller: &Token,
        runbook: &str,
        jobs: &[String],
    ) -> Result<Vec<Task>, Refusal> {
        let steps = self.controlled_steps(caller, runbook)?;
        steps.iter().try_for_each(|task| self.check_runbook_history(task))?;
        let held = steps.into_iter().filter(|task| {
            goes_on_with_runbook(task.result, task.has_job)
                && (!task.has_job || jobs.contains(&task.id))
        });
        held.map(|task| self.continue_task(caller, task, ContinueOptions::default())).collect()
    }

    /// Returns the records that approve these steps, each with the revision that the caller read.
    ///
    /// # Errors
    /// The caller may not approve one of them, or it has changed.
    pub fn approve_steps(
        &self,
        caller: &Token,
        runbook: &str,
        revisions: &BTreeMap<String, u64>,
    ) -> Result<Vec<Record>, Refusal> {
        let approve = |(id, revision): (&String, &u64)| {
            let is_own = |task: &&Task| task.open_step().is_some_and(|own| own.runbook == runbook);
            let list = format!("quorate runbook show {runbook}");
            let task = self.tasks.get(id).filter(is_own);
            let task = task.ok_or_else(|| Refusal::not_found("unknown-task", id, &list))?;
            self.approve(caller, task, Some(*revision))
        };
        revisions.iter().map(approve).collect()
    }

    /// Returns the records that drop all steps that have not begun. The others go on by themselves.
    ///
    /// # Errors
    /// The runbook has ended, or the caller may not control all its steps.
    pub fn cancel_runbook(&self, caller: &Token, runbook: &str) -> Result<Vec<Record>, Refusal> {
        let steps = self.controlled_steps(caller, runbook)?;
        Ok(steps.into_iter().map(|task| close(task, StepEnd::Cancelled)).collect())
    }

    /// Returns the records that cancel the runbook in which a task is an open step, if it is one.
    pub(crate) fn cancel_runbook_of(&self, task: &Task) -> Vec<Record> {
        let steps = task.open_step().into_iter().flat_map(|step| self.open_steps(&step.runbook));
        steps.map(|task| close(task, StepEnd::Cancelled)).collect()
    }
}

/// Returns the refusal to start a runbook on a cluster on which one of its name is unfinished.
pub fn already_started(runbook: &str, cluster: &str) -> Refusal {
    let message = format!("runbook {runbook} has the same name, and is unfinished on {cluster}");
    let hint = format!("go on with that one, or first run `quorate runbook cancel {runbook}`");
    Refusal::conflict("already-started", message, &hint)
}

/// Returns the refusal of a name that is no open step of a runbook, and no cluster with one.
pub fn nothing_to_skip(runbook: &str, name: &str) -> Refusal {
    let name = name.escape_debug();
    Refusal::invalid("skip", format!("'{name}' is no unfinished step or cluster of this runbook"))
        .with_hint(format!("see `quorate runbook show {runbook}`"))
}

/// Returns the refusal to skip a step that may still work on its nodes.
pub fn cannot_skip_running_step(job: &str) -> Refusal {
    let message = format!("cannot skip step {job}: it has begun, and has not ended");
    Refusal::conflict("wrong-state", message, &format!("first run `quorate stop {job}`"))
}

/// Returns the refusal of a skip that would let a cluster begin before its turn.
pub fn cannot_skip_first_step(job: &str, cluster: &str) -> Refusal {
    let message = format!("cannot skip step {job}: the turn of cluster {cluster} has not come");
    let hint = format!("wait for that, or leave the cluster out with --skip {cluster}");
    Refusal::conflict("wrong-state", message, &hint)
}
