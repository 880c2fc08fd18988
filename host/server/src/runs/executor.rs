//! One try of a task: launches its job, or continues it, and reports the outcome to the fleet.
//!
//! A task's id is its job's, and the job's journal alone says what has happened. So the job is
//! launched only if it does not exist, whatever the server knew before a crash.
use super::{
    brake, cluster_changes,
    job_observer::observer,
    job_report::{has_unfinished_run, report},
};
use crate::{
    files::blobs,
    live::watchers::LiveEvent,
    problem::{Problem, is_outage, is_storage_error, task_error},
    requests::{
        clients::{PlanCheck, ServerClient},
        specs,
    },
    state::{Lifecycle, State},
};
use quorate_engine::{
    ContinueRequest, EngineError, EngineErrorCode, EngineErrorKind, Session, StopRequest,
};
use quorate_fleet::{Cluster, ClusterOutcome, Fleet, RefusalCause, RunOutcome, Task};
use quorate_journal::JobView;
use quorate_ports::{Instruction, JobId};
use quorate_schedule::JobEnd;
use quorate_spec::{LeaseOptions, SettingValue};
use std::{
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// The pause before an outcome that could not be written is written again.
const WRITE_RETRY: Duration = Duration::from_secs(1);

/// Runs one try, and records its outcome. A server that exits records nothing: the next one reads
/// the outcome from the job.
pub(super) async fn execute(state: &Arc<State>, task: &Task, stop: watch::Receiver<StopRequest>) {
    let (job, new_risks) = (JobId(task.id.clone()), Arc::default());
    let attempt =
        Attempt { state: state.clone(), task: task.clone(), job, new_risks, seeds: Vec::new() };
    state.live.watchers().start_backlog(&task.id, Instant::now());
    // A task of its own, so that a panic ends only this try.
    let outcome = tokio::spawn(attempt.run(stop)).await;
    let outcome = outcome.unwrap_or_else(|_| {
        (Some(RunOutcome::Interrupted(*Problem::internal().error, None)), ClusterOutcome::Unchanged)
    });
    state.live.reload_history(&task.cluster, None);
    state.live.expire_readings(&task.cluster);
    let store = state.session.shared_store();
    let is_rolled_back = store.is_some_and(|it| it.take_rollback(&JobId(task.id.clone())));
    while state.lifecycle() != Lifecycle::Exiting {
        let (started, outcome) = (task.clone(), outcome.clone());
        let finish = move |fleet: &Fleet, now| {
            let records = match fleet.tasks.get(&started.id).filter(|it| it.is_in_try_of(&started))
            {
                Some(_) if is_rolled_back => fleet.stop_after_rollback(0),
                Some(it) => fleet.finish_cluster_try(it, outcome, now),
                // A takeover has ended the try, or a write that seemed to fail has.
                None => Vec::new(),
            };
            Ok((records.into(), ()))
        };
        // Not `record`: the tasks that follow a canary may be in other pools.
        if state.commit(None, finish).await.is_ok() {
            return;
        }
        tokio::time::sleep(WRITE_RETRY).await;
    }
}

fn refused(error: &EngineError) -> RunOutcome {
    let cause = match error.code {
        EngineErrorCode::LeaseHeld | EngineErrorCode::JobBusy => RefusalCause::Locked,
        _ if error.kind == EngineErrorKind::NotStarted || is_storage_error(error) => {
            RefusalCause::Temporary
        }
        EngineErrorCode::Other
        | EngineErrorCode::ConsentNeeded
        | EngineErrorCode::NoRing
        | EngineErrorCode::NoSuchJob => RefusalCause::Invalid,
    };
    RunOutcome::Refused(cause, task_error(error))
}

/// Returns the outcome of a try whose job has no new end. `run` is the job's unfinished run.
fn outcome_without_end(error: &EngineError, run: Option<u32>, stop: StopRequest) -> RunOutcome {
    // A late heartbeat or an outage of the store says nothing about the task, so later tasks must
    // not pass it.
    match run.is_some() || stop == StopRequest::Detach || is_outage(error) {
        true => RunOutcome::Interrupted(task_error(error), run),
        false => refused(error),
    }
}

struct Attempt {
    state: Arc<State>,
    task: Task,
    job: JobId,
    /// The risks for which the plan was refused.
    new_risks: Arc<OnceLock<Vec<String>>>,
    /// The running nodes of a half-created cluster that the task deletes.
    seeds: Vec<String>,
}

impl Attempt {
    /// Returns the outcomes for the task and its cluster. A task may be done without a job.
    async fn run(
        mut self,
        stop: watch::Receiver<StopRequest>,
    ) -> (Option<RunOutcome>, ClusterOutcome) {
        let creation_of = |cluster: &Cluster| Some(cluster.life.creation.as_ref()?.task.clone());
        let creation = self.state.fleet().clusters.get(&self.task.cluster).and_then(creation_of);
        match (creation, self.task.deletes_cluster) {
            (None, false) => (Some(self.run_job(stop).await), ClusterOutcome::Unchanged),
            (None, true) | (Some(_), false) => self.run_cluster_job(stop).await,
            (Some(id), true) => {
                let result = Box::pin(self.delete_half_created(&JobId(id), &stop)).await;
                result.unwrap_or_else(|error| {
                    let outcome = outcome_without_end(&error, None, *stop.borrow());
                    (Some(outcome), ClusterOutcome::Unchanged)
                })
            }
        }
    }

    /// Runs a job that creates or deletes its cluster.
    async fn run_cluster_job(
        &self,
        stop: watch::Receiver<StopRequest>,
    ) -> (Option<RunOutcome>, ClusterOutcome) {
        let outcome = match Box::pin(self.run_job(stop)).await {
            outcome @ RunOutcome::Interrupted(..) => outcome,
            outcome => match self.view().await {
                Ok(view) => {
                    return (Some(outcome), cluster_changes::outcome(&self.task, view.as_ref()));
                }
                Err(error) => RunOutcome::Interrupted(task_error(&error), None),
            },
        };
        (Some(outcome), ClusterOutcome::Unchanged)
    }

    /// Deletes running nodes with the usual job, which checks for clients, and then the rest.
    async fn delete_half_created(
        &mut self,
        creation: &JobId,
        stop: &watch::Receiver<StopRequest>,
    ) -> Result<(Option<RunOutcome>, ClusterOutcome), EngineError> {
        if !self.task.has_job && !self.state.session.store.contains(&self.job).await? {
            self.seeds = self.delete_unused_machines(creation, stop).await?;
            if self.seeds.is_empty() {
                return Ok((None, ClusterOutcome::Deleted));
            }
        }
        let (outcome, change) = self.run_cluster_job(stop.clone()).await;
        if change == ClusterOutcome::Deleted
            && let Some(host) = self.delete_unused_machines(creation, stop).await?.first()
        {
            let hint = format!("stop it, and run `quorate continue {}`", self.job);
            return Err(EngineError::usage(format!("Cassandra still runs on {host}")).hint(hint));
        }
        Ok((outcome, change))
    }

    async fn delete_unused_machines(
        &self,
        creation: &JobId,
        stop: &watch::Receiver<StopRequest>,
    ) -> Result<Vec<String>, EngineError> {
        let session = self.open_client().await?.0.into_session();
        let view = self.view_of(creation).await?;
        let work = (&self.task, view.as_ref());
        cluster_changes::delete_unused_machines((&self.state, &session), work, stop).await
    }

    async fn run_job(&self, stop: watch::Receiver<StopRequest>) -> RunOutcome {
        let before = match self.view().await {
            Ok(view) => view,
            // A journal that cannot be read may hide a node that is down.
            Err(error) => return RunOutcome::Interrupted(task_error(&error), None),
        };
        let last_request = stop.clone();
        let result = match &before {
            // The run ended, and the last server died before it recorded that.
            Some(view) if self.has_new_end(view) => return RunOutcome::Ended(report(view)),
            Some(view) if self.task.halt.is_some() && !has_unfinished_run(view) => {
                Err(EngineError::not_started("stopped before it continued"))
            }
            Some(view) => self.continue_job(view, stop).await,
            None => self.launch(stop).await,
        };
        drop(before);
        if let Some(risks) = self.new_risks.get() {
            return RunOutcome::NewRisks(risks.clone());
        }
        match (self.view().await, result) {
            (Err(error), _) => RunOutcome::Interrupted(task_error(&error), None),
            (Ok(Some(view)), _) if self.has_new_end(&view) => RunOutcome::Ended(report(&view)),
            (Ok(Some(view)), Ok(())) if view.job.end() == Some(&JobEnd::Completed) => {
                RunOutcome::Ended(report(&view))
            }
            (Ok(view), result) => {
                let error =
                    result.err().unwrap_or_else(|| EngineError::lost("the job did not end"));
                let run = view.filter(has_unfinished_run).map(|view| view.job.run_number());
                outcome_without_end(&error, run, *last_request.borrow())
            }
        }
    }

    async fn view(&self) -> Result<Option<JobView>, EngineError> {
        self.view_of(&self.job).await
    }

    async fn view_of(&self, job: &JobId) -> Result<Option<JobView>, EngineError> {
        match self.state.session.view(job).await {
            Err(error) if error.code == EngineErrorCode::NoSuchJob => Ok(None),
            view => view.map(Some),
        }
    }

    /// Returns `true` if the job has ended a run that the fleet does not know of.
    fn has_new_end(&self, view: &JobView) -> bool {
        view.job.end().is_some() && view.job.run_number() > self.task.runs
    }

    async fn open_client(&self) -> Result<(ServerClient, Cluster), EngineError> {
        let Self { state, task, seeds, .. } = self;
        let cluster = state.fleet().clusters.get(&task.cluster).cloned();
        let mut cluster = cluster.ok_or_else(|| EngineError::usage("the cluster was removed"))?;
        if let Some(seed) = seeds.first() {
            // Its CQL ports may be closed, and its superuser may not exist.
            for (key, text) in [("seed-host", seed.as_str()), ("via", "nodetool")] {
                cluster.spec.settings.insert(key.into(), SettingValue::Text(text.into()));
            }
        }
        // A missing file may be back at the next try.
        let client = ServerClient::new(state, &task.by, &cluster)
            .map_err(|it| EngineError::not_started(&it.error.text).hints(it.error.hints))?;
        state.session.fetch_host_keys(&cluster.spec).await?;
        Ok((client, cluster))
    }

    async fn open_session(
        &self,
        stop: watch::Receiver<StopRequest>,
    ) -> Result<(Session, Cluster), EngineError> {
        let Self { state, task, .. } = self;
        let (client, cluster) = self.open_client().await?;
        cluster_changes::prepare(state, &cluster, task).await?;
        let (shared, id) = (state.clone(), task.id.clone());
        let client = client.with_observer(observer(state, task, stop)).on_message(move |line| {
            shared.log(&format!("task {id}: {line}"));
            shared.live.watchers().publish(&id, || LiveEvent::Message(line.into()));
        });
        let lacks_consent = state.fleet().lacks_consent(task);
        let client = client.with_plan_check(self.plan_check(&cluster, lacks_consent));
        Ok((client.keeping_backups(lacks_consent).into_session(), cluster))
    }

    /// Refuses a plan with risks that the task does not list. Only the plan for the present ring
    /// shows them all, and the plugin may have been updated since the request.
    fn plan_check(&self, cluster: &Cluster, lacks_consent: bool) -> PlanCheck {
        let (task, saved, found) =
            (self.task.clone(), cluster.spec.clone(), self.new_risks.clone());
        let known = task.weakenings(cluster).into_iter().collect();
        let template = cluster.life.template.as_ref();
        let template = template.and_then(|name| self.state.fleet().templates.get(name).cloned());
        Box::new(move |command, job| {
            cluster_changes::check_plan(&task, template.as_ref(), job)?;
            let class = job.consequence();
            if let Some(name) = &task.schedule
                && lacks_consent
                && class.needs_consent()
            {
                let text = format!("this job {}, and has no consent on this cluster", class.text());
                let hint = format!("for later jobs, run `quorate schedule consent {name}`");
                return Err(EngineError::usage(text).hint(hint));
            }
            let mut risks = specs::planned_risks(&saved, &task.request, job);
            risks.extend(task.request.declared_risks(command));
            if risks.is_subset(&known) {
                return Ok(());
            }
            found.get_or_init(|| risks.difference(&known).cloned().collect());
            Err(EngineError::not_started("the plan needs an approval"))
        })
    }

    fn lease_options(&self) -> LeaseOptions {
        let options = &self.task.options;
        LeaseOptions {
            steal: options.steal_lease.clone(),
            accept_missing: options.accept_missing_leases,
        }
    }

    async fn launch(&self, stop: watch::Receiver<StopRequest>) -> Result<(), EngineError> {
        let Self { state, task, job, .. } = self;
        if task.has_job {
            return Err(EngineError::unreadable(format!("the records of job {job} were removed"))
                .hint("check the nodes, then run the command again"));
        }
        if task.halt.is_some() {
            return Err(EngineError::not_started("stopped before it began"));
        }
        Box::pin(crate::monitors::healing::confirm(state, task)).await?;
        let (session, cluster) = self.open_session(stop).await?;
        let mut spec = specs::build(state, None, &cluster, &task.request).await?;
        spec.job = Some(job.0.clone());
        if let Some(step) = &task.step {
            let present = session.components.installed_digests(&spec).await?;
            quorate_fleet::check_same_plugins(&step.plugins, &present)
                .map_err(|why| EngineError::unreadable(why.message).hint(why.hint))?;
        }
        // The consent was to save the schedule, to let the rule act, or to accept the finding.
        if task.schedule.is_some() || state.fleet().healing.finding_of_task(&task.id).is_some() {
            spec.confirm.push(cluster.name.clone());
        }
        if task.schedule.is_some() {
            let command = specs::manifest(state, &task.request).await?;
            spec.arguments.extend(task.request.scheduled_defaults(&cluster.spec, &command));
        }
        spec.lease = self.lease_options();
        spec.order.stop_after = task.options.stop_after;
        spec.order.allow_long_down |= task.options.allow_long_down;
        spec.order.yes_through = task.options.yes_through.clone().or(spec.order.yes_through);
        if let Some(digest) = &task.plan_digest
            && specs::plan_digest(&specs::preview(&session, spec.clone(), false).await?) != *digest
        {
            return Err(EngineError::unreadable("the plan has changed since it was reviewed")
                .hint("make a new plan, review it, and run that"));
        }
        session.launch(spec).await.map(drop)
    }

    async fn continue_job(
        &self,
        view: &JobView,
        stop: watch::Receiver<StopRequest>,
    ) -> Result<(), EngineError> {
        if !view.job.has_started_a_node() {
            // The job was parked or interrupted before it touched a node.
            Box::pin(crate::monitors::healing::confirm(&self.state, &self.task)).await?;
        }
        let (session, _) = self.open_session(stop).await?;
        blobs::fetch(&self.state, &self.task.request).await?;
        let (job, options) = (self.job.0.clone(), self.task.options.clone());
        let common = ContinueRequest {
            job,
            lease: self.lease_options(),
            allow_long_down: options.allow_long_down,
            ..ContinueRequest::default()
        };
        // An earlier unfinished run was given up, and an operator has chosen the options since.
        if has_unfinished_run(view) && view.job.run_number() > self.task.runs {
            brake::apply_before_recovery(&self.state, &self.task, view).await?;
            return session
                .continue_job(&ContinueRequest { after_crash: true, ..common })
                .await
                .map(drop);
        }
        if options.reopen && view.job.cancelled().is_none() {
            // The task was cancelled, and the job may not know it. If it does, this is refused.
            let _ = session.instruct(&self.job, Instruction::Cancel { kill: false }).await;
        }
        let request = ContinueRequest {
            stop_after: options.stop_after,
            yes_through: options.yes_through,
            retry_failed: options.retry_failed,
            retry_lost: options.retry_lost,
            retry: options.retry,
            reopen: options.reopen,
            ..common
        };
        session.continue_job(&request).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::StoreError;

    #[test]
    fn job_that_is_detached_before_its_first_run_is_tried_again() {
        let outcome = |stop| outcome_without_end(&EngineError::lost("no end"), None, stop);
        assert!(matches!(outcome(StopRequest::Detach), RunOutcome::Interrupted(_, None)));
        assert!(matches!(outcome(StopRequest::Continue), RunOutcome::Refused(..)));
    }

    #[test]
    fn task_keeps_its_turn_if_the_store_fails_before_its_first_run() {
        let outage = StoreError::Unavailable { path: "state".into(), message: "no answer".into() };
        for error in [outage, StoreError::OwnershipLost(JobId("a".into()))] {
            // The download of a request's files fails with a `Problem`.
            for error in [EngineError::from(error.clone()), Problem::from(error).into()] {
                let outcome = outcome_without_end(&error, None, StopRequest::Continue);
                assert!(matches!(outcome, RunOutcome::Interrupted(_, None)), "{outcome:?}");
            }
        }
    }
}
