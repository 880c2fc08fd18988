//! Continues a job from its journal: reattaches to interrupted runs, and starts the nodes that are
//! left.
mod lease_and_variables;
mod messages;
mod remaining_node_preflight;
mod saved_store;
mod sudo_service_flags;

use crate::{
    EngineError, EngineErrorCode, HandoverState, JobOutcome, Session,
    access::{
        nodetool_jmx_options,
        open_adapters::{ClusterAccess, QueryOptions, open_ssh, open_transport},
        passwords::PasswordNeed,
        stored_spec::{stored_login, stored_nodetool, stored_spec},
    },
    clusters::lifecycle::after_run,
    execute::{
        job_cql, notifier_setup,
        run_locked_jobs::{ContinuedRun, JobExecutor, LockedJob},
    },
    health_checks::{evaluation::CheckRunner, selection::JobChecks},
    machines::open_provider,
    plugins::check_job_plugins,
    preflight::lease_check::LeaseSettings,
    prepare::{
        command_access::fit_to_command, host_variables::NodeVariables,
        secret_arguments::JobSecrets, upload_arguments,
    },
    recover::{
        pending_records::PendingRecords,
        refresh_addresses::{NodeSearch, NodeSearchResult, carry_over_locations},
    },
    session::{append_with_retries, journal_fold::run_blocking},
};
use lease_and_variables::{check_lease, host_variables};
use messages::{recovery_error, recovery_summary};
use quorate_journal::{JobDefinition, JobView, JournalEntry, NotifySettings, Record};
use quorate_ports::{
    BoxFuture, CommandHost, CqlStatements, JobId, JournalWriter, PreemptedHolder, Provider,
    StoreError, StrategyHost,
};
use quorate_runner::{RecoveryError, RecoveryPlan, RetryOptions};
use quorate_schedule::JobEnd;
use quorate_spec::{
    CqlSettings, LeaseOptions, NodetoolSettings, NotifyChanges, PasswordSource, SudoSettings,
};
use quorate_store::JobLock;
use quorate_views::duration;
use remaining_node_preflight::block_new_starts;
use std::{path::PathBuf, sync::Arc};

/// The options of `continue`. Unset options keep the job's original values, except `stop_after`.
#[derive(Clone, Debug, Default)]
pub struct ContinueRequest {
    /// The job's id, or a prefix of it.
    pub job: String,
    /// The maximum number of nodes that this run starts.
    pub stop_after: Option<u32>,
    /// The job does not pause before any stage up to this one.
    pub yes_through: Option<String>,
    /// Nodes that failed are run again.
    pub retry_failed: bool,
    /// Nodes whose command has an unknown outcome are run again; anything still running there is
    /// ended first.
    pub retry_lost: bool,
    /// These nodes are run again, whatever became of them; what still runs there is ended first.
    pub retry: Vec<String>,
    /// How sudo is called from now on.
    pub sudo: Option<SudoSettings>,
    /// The command's `--service` from now on.
    pub service: Option<String>,
    /// This time, nodes may start that have been down longer than `gc_grace_seconds`.
    pub allow_long_down: bool,
    /// Continue the job although it was cancelled.
    pub reopen: bool,
    /// Take the job from the process that holds it, which may be suspended.
    pub take_over: bool,
    /// Continue that process's run, with its limits.
    pub same_run: bool,
    /// Continue the run of a process that died, with its limits and its count of failures. Unlike
    /// a handover, this checks the lease and the nodes.
    pub after_crash: bool,
    /// The lease options for this run.
    pub lease: LeaseOptions,
    /// The maximum age of the job, in milliseconds; an older job is refused.
    pub max_age_ms: Option<u64>,
    /// A host map for nodes that are no longer reached as before.
    pub host_map: Option<PathBuf>,
    /// The SSH password, if the job needed one.
    pub password: Option<PasswordSource>,
    /// New nodetool and JMX options; the timeout stays the job's.
    pub nodetool: NodetoolSettings,
    /// New CQL options.
    pub cql: CqlSettings,
    /// The file of host variables, whose values the job does not store.
    pub hosts_variables: Option<PathBuf>,
    /// Changes to the receivers of the job's notices.
    pub notify: NotifyChanges,
}

impl Session {
    /// Continues a job, and waits until its run is finished.
    ///
    /// # Errors
    /// The job does not exist, has nothing left to run, or cannot be recovered; its nodes are not
    /// found, or fail the preflight.
    pub fn continue_job<'a>(
        &'a self,
        request: &'a ContinueRequest,
    ) -> BoxFuture<'a, Result<Vec<JobOutcome>, EngineError>> {
        Box::pin(async move {
            let session = self.for_next_request();
            let ended = session.recover_and_execute(request).await;
            session.flush_notices(ended.iter().flatten()).await;
            session.status_tasks.finish().await;
            ended
        })
    }

    async fn recover_and_execute(
        &self,
        request: &ContinueRequest,
    ) -> Result<Vec<JobOutcome>, EngineError> {
        let started_at = self.clock.now();
        let job = self.find_job_to_change(&request.job).await?;
        // Validate before any takeover, so that a mistake here cannot end a healthy job.
        let notify = self.updated_receivers(&job, &request.notify).await?;
        let (mut earlier, mut writer) = (None, None);
        let lock = match JobLock::take(&self.home, &job) {
            Err(StoreError::Busy { .. }) if request.take_over => {
                // The other process may be healthy: take the job from it only if the job can
                // continue here.
                match self.prepare_recovery(request, &job, None, started_at).await? {
                    // Pending instructions must be journalled in place of that process.
                    RecoveryOutcome::Finished(finished)
                        if !finished.pending.0.is_empty() && !request.same_run => {}
                    RecoveryOutcome::Finished(finished) => return self.report_finished(*finished),
                    RecoveryOutcome::RecoveredJob(ready) => earlier = Some(*ready),
                }
                // The database first: if it cannot be written, that process keeps the job.
                writer = Some(self.store.take_over(&job).await?);
                JobLock::take_over(&self.home, &job)?
            }
            Err(StoreError::Busy { .. }) if request.has_only_instructions() => {
                return self.instruct_running_job(&job, request).await;
            }
            Err(busy @ StoreError::Busy { .. }) => {
                let error = (match self.job_status(&job).await.is_ok_and(|it| it.is_paused) {
                    true => EngineError::unreadable(format!("job {job} is paused"))
                        .hint(format!("quorate resume {job}"))
                        .hint(format!("if its process hangs: quorate continue {job} --take-over")),
                    false => request.busy_error(&job, &busy),
                })
                .with_code(EngineErrorCode::JobBusy);
                return Err(error);
            }
            lock => lock?,
        };
        // From here on the previous owner can journal nothing, and therefore sends nothing.
        let writer = match writer {
            Some(writer) => writer,
            None => self.store.take_over(&job).await?,
        };
        self.reclaim_if_exported(&job, &*writer, request.take_over).await?;
        if let Some(notify) = notify {
            let record = Record::ReceiversChanged(Box::new(notify));
            append_with_retries(&*writer, &[JournalEntry { at: self.clock.now(), record }]).await?;
        }
        let prepared = match earlier {
            // The previous owner was healthy a moment ago, so reuse what was found. No node is
            // queried while the job has no runner.
            Some(earlier) if request.same_run => {
                self.refresh_after_handover(request, &job, earlier, started_at).await
            }
            earlier => {
                self.prepare_recovery(
                    request,
                    &job,
                    earlier.map(|earlier| earlier.access),
                    started_at,
                )
                .await
            }
        };
        let ready = match prepared {
            Ok(RecoveryOutcome::RecoveredJob(ready)) => *ready,
            Ok(RecoveryOutcome::Finished(finished)) => {
                self.journal_pending(&*writer, &finished.view, &finished.pending).await?;
                self.deliver_missed_notices(&finished.view, &writer);
                after_run(self, &finished.view).await?;
                return self.report_finished(*finished);
            }
            Err(error) => {
                if let Ok(view) = self.view(&job).await {
                    self.deliver_missed_notices(&view, &writer);
                }
                return Err(error);
            }
        };
        let RecoveredJob {
            view, pending, recovery, command, strategy, host_variables, access, ..
        } = ready;
        recovery_summary(&view, &recovery).iter().for_each(|line| self.caller.report(line));
        self.journal_pending(&*writer, &view, &pending).await?;
        let checks = CheckRunner::new(self, ready.checks, &access);
        let ClusterAccess { logins, transport, cluster, nodetool, .. } = access;
        let (lease_settings, preempted, uploads) = (ready.terms, ready.preempted, ready.uploads);
        self.caller.handover.set_allows_long_down(request.allow_long_down);
        let continued = Some(ContinuedRun {
            conf_dir: ready.conf_dir,
            allows_long_down: request.allow_long_down,
            is_handover: request.same_run,
        });
        let run = JobExecutor {
            continued,
            session: self,
            transport,
            cluster,
            nodetool,
            logins,
            command,
            recovery,
            lease_settings,
            statements: ready.statements,
            checks,
            secrets: ready.secrets.values(),
            provider: ready.provider,
            uploads,
        };
        run.execute(vec![LockedJob {
            view,
            strategy,
            variables: host_variables,
            lock,
            writer,
            preempted,
        }])
        .await
    }

    /// Returns the job's new receivers; `None` if the request does not change them.
    async fn updated_receivers(
        &self,
        job: &JobId,
        now: &NotifyChanges,
    ) -> Result<Option<NotifySettings>, EngineError> {
        if *now == NotifyChanges::default() {
            return Ok(None);
        }
        notifier_setup::check_receivers(&NotifySettings::default().with_changes(now.clone()))?;
        notifier_setup::with_absolute_paths(
            &self.view(job).await?.notices.settings().with_changes(now.clone()),
        )
        .map(Some)
    }

    /// Updates a job that was prepared while another process still ran it, with the records which
    /// that process wrote since.
    async fn refresh_after_handover(
        &self,
        request: &ContinueRequest,
        job: &JobId,
        earlier: RecoveredJob,
        started_at: u64,
    ) -> Result<RecoveryOutcome, EngineError> {
        let (records, mut view) = self.read_for_recovery(job).await?;
        let mut pending = PendingRecords::default();
        self.apply_continue_instructions(request, &mut view, &mut pending, started_at).await?;
        carry_over_locations(&earlier.view, &earlier.pending, &mut view, &mut pending)?;
        let (recovery, view) =
            run_blocking(move || (RecoveryPlan::for_handover(&view, &records), view)).await?;
        match recovery {
            Err(RecoveryError::NothingLeft) => {
                self.conclude_job(view, pending, RecoveryError::NothingLeft)
            }
            Err(why) => Err(recovery_error(&view, why)),
            Ok(recovery) => Ok(RecoveryOutcome::RecoveredJob(Box::new(RecoveredJob {
                view,
                pending,
                recovery,
                ..earlier
            }))),
        }
    }

    /// Returns a job's view with all its records, from which interrupted runs are replayed.
    async fn read_for_recovery(
        &self,
        job: &JobId,
    ) -> Result<(Vec<JournalEntry>, JobView), EngineError> {
        let records = self.store.read(job).await?;
        let folded = run_blocking(move || JobView::fold(&records).map(|view| (records, view)));
        folded.await?.map_err(|error| EngineError::from(error).at(job))
    }

    /// Handles a job with nothing left to run. Its end may not be journalled yet: the last runner
    /// died before it, or the remaining nodes were skipped or cancelled.
    fn conclude_job(
        &self,
        mut view: JobView,
        mut pending: PendingRecords,
        why: RecoveryError,
    ) -> Result<RecoveryOutcome, EngineError> {
        let now = self.clock.now();
        let end = view.job.clone().finish_offline(now);
        pending.apply(now, &mut view, end.into_iter().map(Record::Step).collect())?;
        Ok(RecoveryOutcome::Finished(Box::new(FinishedJob { view, pending, why })))
    }

    /// Reports a completed job as done. For any other job, returns the reason why it cannot
    /// continue.
    fn report_finished(
        &self,
        FinishedJob { view, why, .. }: FinishedJob,
    ) -> Result<Vec<JobOutcome>, EngineError> {
        let end = view.job.end().cloned();
        if why != RecoveryError::NothingLeft || end != Some(JobEnd::Completed) {
            return Err(recovery_error(&view, why));
        }
        let job = &view.definition.job;
        self.caller.report(&format!("job {job} is done; see `quorate show {job}`"));
        Ok(vec![JobOutcome { view, end, is_handed_over: false }])
    }

    /// Appends the pending records to the journal, and passes them to the client.
    async fn journal_pending(
        &self,
        writer: &dyn JournalWriter,
        view: &JobView,
        pending: &PendingRecords,
    ) -> Result<(), EngineError> {
        if !pending.0.is_empty() {
            append_with_retries(writer, &pending.0).await?;
            pending.0.iter().for_each(|record| self.caller.on_record(view, record));
        }
        Ok(())
    }

    /// Takes a job over from the process that runs it, with that process's handover state. Waits
    /// until the run is finished.
    ///
    /// # Errors
    /// As [`continue_job`](Self::continue_job). The other process then keeps the job, unless it is
    /// gone.
    pub async fn accept_handover(
        &self,
        job: &JobId,
        handover: HandoverState,
    ) -> Result<Vec<JobOutcome>, EngineError> {
        let request = ContinueRequest {
            job: job.0.clone(),
            same_run: true,
            take_over: true,
            nodetool: handover.nodetool().unwrap_or_default(),
            cql: handover.cql(),
            lease: handover.lease(),
            allow_long_down: handover.allows_long_down(),
            ..ContinueRequest::default()
        };
        let session = self.with_handover(handover);
        let ended = session.recover_and_execute(&request).await;
        session.flush_notices(ended.iter().flatten()).await;
        session.status_tasks.finish().await;
        ended
    }

    /// Reads a job and checks that it can continue. Journals nothing.
    ///
    /// `access` comes from an earlier call, if there was one. `started_at` is the time of the
    /// request.
    async fn prepare_recovery(
        &self,
        request: &ContinueRequest,
        job: &JobId,
        access: Option<ClusterAccess>,
        started_at: u64,
    ) -> Result<RecoveryOutcome, EngineError> {
        let (records, mut view) = self.read_for_recovery(job).await?;
        let mut pending = PendingRecords::default();
        self.apply_continue_instructions(request, &mut view, &mut pending, started_at).await?;
        let age = self.clock.now().saturating_sub(view.created_at);
        if let Some(max_age) = request.max_age_ms.filter(|max_age| age > *max_age) {
            let (age, max_age) = (duration(age), duration(max_age));
            let what = format!("job {job} is {age} old, and --max-job-age allows {max_age}");
            return Err(EngineError::unreadable(what));
        }
        let retry = RetryOptions { failed: request.retry_failed, lost: request.retry_lost };
        let keeps_run = request.same_run || request.after_crash;
        // A retry would erase the node's failure, and the cancel would keep it from starting.
        let retries = retry != RetryOptions::default() || !request.retry.is_empty();
        if let Some(cancelled) = view.job.cancelled().filter(|_| retries && !keeps_run) {
            return Err(recovery_error(&view, RecoveryError::Cancelled(cancelled.by.clone())));
        }
        let (recovery, mut view) = run_blocking(move || match keeps_run {
            true => (RecoveryPlan::for_handover(&view, &records), view),
            false => (RecoveryPlan::from_journal(&view, &records, retry), view),
        })
        .await?;
        let recovery = match recovery {
            // A refused request must not change earlier decisions.
            Err(why @ (RecoveryError::NothingLeft | RecoveryError::Cancelled(_)))
                if request.retry.is_empty() =>
            {
                if request.yes_through.is_some() {
                    let request = ContinueRequest { yes_through: None, ..request.clone() };
                    return Box::pin(self.prepare_recovery(&request, job, access, started_at))
                        .await;
                }
                return self.conclude_job(view, pending, why);
            }
            recovery => recovery.map_err(|why| recovery_error(&view, why))?,
        };
        let mut recovery =
            RecoveryPlan { stop_after: recovery.stop_after.or(request.stop_after), ..recovery };
        // The process that hands its run over has done this already.
        if !request.same_run {
            self.replace_lost_components(&recovery, &mut view, &mut pending).await?;
        }
        let corrected =
            sudo_service_flags::correction_records(self, request, &view, &recovery).await?;
        pending.apply(self.clock.now(), &mut view, corrected)?;
        // In a handover, the run was already allowed when it started.
        if !request.same_run {
            let corrected = saved_store::correction_records(self, &view).await?;
            pending.apply(self.clock.now(), &mut view, corrected)?;
            check_job_plugins(self, &mut recovery, &view)?;
        }
        let permissions = self.components.job_permissions(&view)?;
        let command = self.components.load_job_command_with(&view.definition, permissions).await?;
        let strategy = self.components.load_job_strategy(&view.definition).await?;
        let (manifest, values) = (command.manifest(), &view.definition.command.arguments);
        let current = self.current_definition(&view)?;
        let uploads =
            stored_spec(&current)?.map(|spec| upload_arguments::reopen(manifest, spec, values));
        let (uploads, gone) = uploads.unwrap_or_default();
        match gone {
            // The process that hands the job over still has the file open.
            Some(error) if request.same_run => return Err(error),
            Some(error) => self.caller.report(&block_new_starts(&mut recovery, error)?),
            None => {}
        }
        let provider = stored_spec(&current)?.map_or(Ok(None), |spec| open_provider(self, spec))?;
        let access = access.map_or_else(|| self.open_job_access(request, &current), Ok)?;
        let access = fit_to_command(access, &*command)?;
        job_cql::expect_closed_ports(&access, view.job.policy());
        let secrets = match stored_spec(&current)? {
            Some(spec) => JobSecrets::read(&self.caller, command.manifest(), spec)?,
            None => JobSecrets::default(),
        };
        let statements = job_cql::open_statements(&access, &*command, &secrets);
        let checks = match (stored_spec(&current)?, &view.job.policy().checks) {
            (Some(spec), names) if !names.is_empty() => {
                Box::pin(JobChecks::for_continue(self, spec, names)).await
            }
            _ => JobChecks::default(),
        };
        // A named cluster gives the file again, unless the process before has passed its text on.
        let saved =
            stored_spec(&current)?.filter(|spec| spec.cluster.is_some() && !request.same_run);
        let variables_file = request
            .hosts_variables
            .clone()
            .or_else(|| saved?.hosts_variables.clone().filter(|path| path.is_file()));
        let conf_dir = current.conf_dir().map(str::to_owned);
        let ClusterAccess { logins, cluster, .. } = &access;
        let variables = host_variables(self, variables_file.as_deref(), &view, &**logins).await?;
        let again = NodeSearch {
            session: self,
            logins,
            cluster,
            host_map: request.host_map.as_deref(),
            retried: &recovery.retry_nodes,
            interrupted: &recovery.interrupted,
            same_run: request.same_run,
        };
        let NodeSearchResult { down, blocks_starts } =
            again.locate_nodes(&mut view, &mut pending).await?;
        if access.needs_nodetool
            && !request.same_run
            && let Some(down) = &down
        {
            remaining_node_preflight::check_nodetool(&access, &view, &recovery, down).await?;
        }
        if blocks_starts {
            recovery.finish_interrupted_only();
        }
        let dir = stored_login(&view.definition)?.lease_dir;
        let terms = LeaseSettings { dir, options: request.lease.clone() };
        self.caller.handover.set_lease(&request.lease);
        // In a handover, the previous process has checked the remaining nodes and holds the lease.
        let mut preempted = self.caller.handover.preempted();
        if !request.same_run && !view.job.has_stopped_cluster() {
            preempted = check_lease(self, &access, &terms, &mut recovery, &view).await?;
            remaining_node_preflight::run_preflight(
                self,
                request,
                &access,
                &mut recovery,
                remaining_node_preflight::CurrentFacts { down, conf_dir: conf_dir.clone() },
                &mut view,
                &mut pending,
            )
            .await?;
        }
        Ok(RecoveryOutcome::RecoveredJob(Box::new(RecoveredJob {
            view,
            pending,
            recovery,
            command,
            strategy,
            host_variables: variables,
            provider,
            uploads,
            access,
            statements,
            checks,
            secrets,
            terms,
            conf_dir,
            preempted,
        })))
    }

    /// Opens access to a job's nodes with the current options. May ask for passwords.
    fn open_job_access(
        &self,
        request: &ContinueRequest,
        created: &JobDefinition,
    ) -> Result<ClusterAccess, EngineError> {
        let mut login = stored_login(created)?;
        let needed =
            if login.password.is_some() { PasswordNeed::Required } else { PasswordNeed::IfNamed };
        let saved = login.password.filter(|source| *source != PasswordSource::Prompt);
        login.password = request.password.clone().or(saved);
        let logins = open_ssh(&self.caller, &login, needed)?;
        self.caller.handover.set_nodetool(&request.nodetool);
        let nodetool = stored_nodetool(created, &request.nodetool)?;
        let call =
            nodetool_jmx_options::build_call(&self.caller, &nodetool, &created.execution_site)?;
        // A handover carries all CQL options, including those read from files.
        let before =
            stored_spec(created)?.filter(|_| !request.same_run).map(|spec| spec.cql.clone());
        let cql = &request.cql.clone().or_fallback(before.unwrap_or_default());
        let place = &created.execution_site;
        let transport = open_transport(self, &logins, place)?;
        let query_options = QueryOptions { call: &call, nodetool: &nodetool, cql, place };
        ClusterAccess::new(&self.caller, logins, transport, query_options)
    }
}

/// The result of preparing a job for `continue`.
enum RecoveryOutcome {
    /// Nothing is left to run.
    Finished(Box<FinishedJob>),
    /// The job can continue.
    RecoveredJob(Box<RecoveredJob>),
}

/// A job with nothing left to run.
struct FinishedJob {
    view: JobView,
    /// Records that are in the view and not yet in the journal.
    pending: PendingRecords,
    why: RecoveryError,
}

/// A job that can continue, with everything that its run needs.
struct RecoveredJob {
    view: JobView,
    /// Records that are in the view and not yet in the journal.
    pending: PendingRecords,
    recovery: RecoveryPlan,
    command: Arc<dyn CommandHost>,
    strategy: Option<Arc<dyn StrategyHost>>,
    host_variables: NodeVariables,
    provider: Option<Arc<dyn Provider>>,
    uploads: quorate_runner::Uploads,
    access: ClusterAccess,
    statements: Option<Arc<dyn CqlStatements>>,
    checks: JobChecks,
    secrets: JobSecrets,
    terms: LeaseSettings,
    conf_dir: Option<String>,
    /// The lease holders that this job preempts.
    preempted: Vec<PreemptedHolder>,
}
