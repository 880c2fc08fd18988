//! Runs journalled jobs to their end: one job, or those of several clusters in parallel. Connects
//! each runner to the client's display and to the job's notifier.
use super::backup_history::SessionHistory;
use crate::{
    EngineError, JobDisplay, JobOwner, Session,
    clusters::lifecycle::after_run,
    health_checks::evaluation::CheckRunner,
    node_condition::ConditionReader,
    preflight::{lease_check::LeaseSettings, open_file_limit::prepare_job_connections},
    prepare::host_variables::NodeVariables,
};
use quorate_journal::JobView;
use quorate_nodetool::Nodetool;
use quorate_ports::{
    Cluster, CommandHost, CqlStatements, JournalWriter, LoginTransport, PreemptedHolder, Provider,
    StoreError, StrategyHost, Transport,
};
use quorate_runner::{
    CheckConfig, LeaseConfig, NotifierEvent, RecoveryPlan, RunnerDeps, RunnerError, RunnerEvent,
    SecretValues, StopRequest, Uploads, drive,
};
use quorate_schedule::JobEnd;
use quorate_store::JobLock;
use quorate_views::counted;
use std::sync::Arc;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};
use tracing::Instrument;

/// A journalled job whose lock this process holds.
pub(crate) struct LockedJob {
    pub(crate) view: JobView,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
    pub(crate) variables: NodeVariables,
    pub(crate) lock: JobLock,
    pub(crate) writer: Arc<dyn JournalWriter>,
    /// The lease holders that this job preempts.
    pub(crate) preempted: Vec<PreemptedHolder>,
}

/// Runs jobs that share adapters, a command and lease settings.
pub(crate) struct JobExecutor<'a> {
    pub(crate) session: &'a Session,
    pub(crate) logins: Arc<dyn LoginTransport>,
    /// The transport of actions and queries: the logins, or this machine.
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) nodetool: Arc<Nodetool>,
    pub(crate) command: Arc<dyn CommandHost>,
    pub(crate) recovery: RecoveryPlan,
    pub(crate) lease_settings: LeaseSettings,
    pub(crate) provider: Option<Arc<dyn Provider>>,
    pub(crate) statements: Option<Arc<dyn CqlStatements>>,
    pub(crate) checks: CheckRunner,
    pub(crate) secrets: SecretValues,
    pub(crate) uploads: Uploads,
    /// `None` for new jobs.
    pub(crate) continued: Option<ContinuedRun>,
}

/// The facts of a `continue` that the checks of stops and starts need.
pub(crate) struct ContinuedRun {
    /// The directory of `cassandra.yaml`, which the job's cluster may have changed since.
    pub(crate) conf_dir: Option<String>,
    pub(crate) allows_long_down: bool,
    pub(crate) is_handover: bool,
}

/// A job after its run.
#[derive(Clone, Debug)]
pub struct JobOutcome {
    /// The job's final view.
    pub view: JobView,
    /// The job's end; `None` if it was detached while nodes ran.
    pub end: Option<JobEnd>,
    /// Another process continues the job.
    pub is_handed_over: bool,
}

type RunnerResult = Result<Option<JobEnd>, RunnerError>;

impl JobExecutor<'_> {
    /// Runs the jobs to their ends, while the client displays them.
    ///
    /// # Errors
    /// This process may not open enough files for the connections, or a journal can no longer be
    /// written.
    pub(crate) async fn execute(
        self,
        jobs: Vec<LockedJob>,
    ) -> Result<Vec<JobOutcome>, EngineError> {
        let client = &self.session.caller;
        prepare_job_connections(client, &*self.logins, jobs.iter().map(|job| &job.view)).await?;
        let (events_sender, events) = mpsc::unbounded_channel();
        // Start the display before anything runs that would have to be waited for.
        let views = jobs.iter().map(|job| job.view.clone()).collect();
        let JobDisplay { stop, views: display } =
            client.display_jobs(views, events, client.handover.clone());
        let display = tokio::spawn(display);
        let mut runners = JoinSet::new();
        let mut locks = Vec::new();
        let mut notifiers = Vec::new();
        for (index, locked_job) in jobs.into_iter().enumerate() {
            let LockedJob { view, strategy, variables, lock, writer, preempted } = locked_job;
            self.session.track_status(&view.definition.job);
            let display = events_sender.downgrade();
            let notifier = self.session.start_notifier(&view, &writer, move |record| {
                // The display may be gone.
                if let Some(events_sender) = display.upgrade() {
                    let _ = events_sender.send((index, RunnerEvent::Record(record)));
                }
            });
            let live = forward_events(index, events_sender.clone(), notifier.clone());
            notifiers.push(notifier);
            client.handover.add_preempted(&preempted);
            let leased = self.lease_settings.lease_request(
                &self.logins,
                &view,
                preempted,
                &client.operator(),
            );
            let span = tracing::info_span!("job", id = %view.definition.job);
            tracing::info!(parent: &span, command = %view.definition.command.name, "runner started");
            let runner =
                self.drive((view, writer), strategy, variables, leased, live, stop.clone());
            let runner = runner.instrument(span);
            runners.spawn(async move { (index, runner.await) });
            locks.push(Some(lock));
        }
        drop(events_sender);
        let mut ends: Vec<(usize, RunnerResult)> = Vec::new();
        while let Some(joined) = runners.join_next().await {
            let (index, end) = propagate_panic(joined)?;
            // Release the lock now: other jobs may run for hours, and this one may be continued
            // meanwhile.
            locks[index].take();
            ends.push((index, end));
        }
        let views = propagate_panic(display.await)?;
        let jvms = self.nodetool.take_call_count();
        let text = format!("reading the nodes started {}", counted(jvms as usize, "JVM"));
        // A few JVMs are no load that the operator needs to hear of.
        if jvms >= 100 {
            client.report(&text);
        } else {
            tracing::info!("{text}");
        }
        ends.sort_by_key(|(index, _)| *index);
        let (mut outcomes, mut failure) = (Vec::new(), None);
        for (((_, end), view), notifier) in ends.into_iter().zip(views).zip(notifiers) {
            let owner = match end {
                Ok(Some(_)) => JobOwner::ThisProcess,
                _ => client.job_owner(&view.definition.job).await,
            };
            let is_handed_over = owner == JobOwner::OtherProcess;
            let end = match end {
                // The new owner may take the job before this process has detached.
                Err(RunnerError::Store(StoreError::OwnershipLost(_)))
                    if owner != JobOwner::ThisProcess =>
                {
                    Ok(None)
                }
                end => end,
            };
            match end {
                Ok(end) => {
                    client.on_job_end(&view, end.as_ref());
                    if !is_handed_over && let Err(error) = after_run(self.session, &view).await {
                        failure = Some(error);
                    }
                    outcomes.push(JobOutcome { view, end, is_handed_over });
                }
                Err(error) => {
                    // A process that took the job over has its nodes as well.
                    if !matches!(error, RunnerError::Store(StoreError::OwnershipLost(_))) {
                        client.on_job_end(&view, None);
                        // A notifier listens until all its senders are dropped.
                        if let Some(notifier) = notifier {
                            let _ = notifier.send(NotifierEvent::JournalFailed(error.to_string()));
                        }
                    }
                    let hint = format!("quorate show {}", view.definition.job);
                    failure = Some(EngineError::lost(&error).hint(hint).with_source(error));
                }
            }
        }
        failure.map_or(Ok(outcomes), Err)
    }

    fn drive(
        &self,
        (view, writer): (JobView, Arc<dyn JournalWriter>),
        strategy: Option<Arc<dyn StrategyHost>>,
        variables: NodeVariables,
        lease_config: Option<LeaseConfig>,
        live: mpsc::UnboundedSender<RunnerEvent>,
        stop: watch::Receiver<StopRequest>,
    ) -> impl Future<Output = RunnerResult> + Send + 'static {
        let fences = self.lease_settings.fences(&self.logins, &*self.cluster, &view);
        let continued = self.continued.as_ref();
        let conf_dir = continued.map_or(view.definition.conf_dir(), |run| run.conf_dir.as_deref());
        let reader = ConditionReader::new(&self.logins, &self.cluster, conf_dir);
        let step_checks = Some(CheckConfig {
            conditions: Arc::new(reader.for_job(&view.definition)),
            allows_long_down: continued.is_some_and(|run| run.allows_long_down),
            is_handover: continued.is_some_and(|run| run.is_handover),
        });
        let deps = RunnerDeps {
            transport: self.transport.clone(),
            store: writer,
            control: self.session.store.clone(),
            operator: self.session.caller.operator(),
            outputs: self.session.database.outputs(&self.session.home),
            command: self.command.clone(),
            strategy,
            clock: self.session.clock.clone(),
            cluster: self.cluster.clone(),
            health_checks: self.checks.for_job(&view.definition, &variables),
            check_contexts: Default::default(),
            variables,
            backup_history: Some(Arc::new(SessionHistory(self.session.clone()))),
            statements: self.statements.clone(),
            secrets: self.secrets.clone(),
            uploads: self.uploads.clone(),
            lease_config,
            step_checks,
            provider: self.provider.clone(),
        };
        drive(deps, fences, view, self.recovery.clone(), live, stop)
    }
}

/// Returns a sender whose events go to the display, tagged with the job's index. The job's notifier
/// gets the events that it needs.
fn forward_events(
    index: usize,
    to: mpsc::UnboundedSender<(usize, RunnerEvent)>,
    notifier: Option<mpsc::UnboundedSender<NotifierEvent>>,
) -> mpsc::UnboundedSender<RunnerEvent> {
    let (live, mut events) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some(event) = events.recv().await {
            let message = match &event {
                RunnerEvent::Record(record) => Some(NotifierEvent::Record(record.clone())),
                RunnerEvent::JournalStalled(why) => {
                    Some(NotifierEvent::JournalStalled(why.clone()))
                }
                RunnerEvent::Output { .. } | RunnerEvent::Holds(_) => None,
            };
            if let (Some(notifier), Some(message)) = (&notifier, message) {
                let _ = notifier.send(message);
            }
            // The display may be gone; that does not affect the job.
            let _ = to.send((index, event));
        }
    });
    live
}

fn propagate_panic<T>(joined: Result<T, tokio::task::JoinError>) -> Result<T, EngineError> {
    match joined {
        Ok(value) => Ok(value),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Err(error) => Err(EngineError::lost(&error).with_source(error)),
    }
}
