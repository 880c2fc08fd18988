//! Runs the job of a dry run or a health check: without a journal, output files, lease, provider or
//! notifier.
//!
//! Its records only pass through memory, so no list of jobs and no cluster's history can show it.
use super::{backup_history::SessionHistory, job_cql::open_statements};
use crate::{
    EngineError, Session,
    access::open_adapters::ClusterAccess,
    preflight::open_file_limit::prepare_job_connections,
    prepare::{
        host_variables::NodeVariables, launch_request::LaunchRequest, secret_arguments::JobSecrets,
    },
};
use quorate_contract::HealthCheckContext;
use quorate_journal::{JobDefinition, JobView, JournalEntry, Record};
use quorate_ports::{
    BoxFuture, Clock, Cluster, CommandHost, CqlStatements, Instruction, InstructionSource,
    IssuedInstruction, JobId, JournalWriter, NodeKey, NodeOutput, NumberedAppend, Outputs,
    OutputsError, StoreError, Transport,
};
use quorate_ring::NodeId;
use quorate_runner::{
    DiscardedOutput, RecoveryPlan, RunnerDeps, RunnerEvent, SecretValues, StopRequest, Uploads,
    drive,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    task::{JoinHandle, JoinSet},
    time::{sleep, timeout},
};

/// The time after which the job is cancelled. A server's client waits longer for its answer.
const TIME_LIMIT: Duration = Duration::from_secs(600);
/// The time that a cancelled job gets to end, and that the nodes get to remove its files.
const GRACE: Duration = Duration::from_secs(60);

/// The runner's ports of storage. Nothing is stored, and the only instruction is a cancellation.
struct NoStorage {
    /// Closed when the caller no longer wants the job.
    wanted: watch::Sender<()>,
    clock: Arc<dyn Clock>,
    operator: String,
}

impl JournalWriter for NoStorage {
    fn number(&self, records: Vec<JournalEntry>) -> NumberedAppend {
        NumberedAppend { number: 0, records }
    }

    fn write<'a>(&'a self, _: &'a NumberedAppend) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

impl Outputs for NoStorage {
    fn open(&self, _: &JobId, _: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError> {
        Ok(Arc::new(DiscardedOutput))
    }
}

impl InstructionSource for NoStorage {
    fn next_instructions<'a>(
        &'a self,
        _: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<IssuedInstruction>, StoreError>> {
        Box::pin(async move {
            if above > 0 {
                return std::future::pending().await;
            }
            self.wanted.closed().await;
            let (at, by) = (self.clock.now(), self.operator.clone());
            let instruction = Instruction::Cancel { kill: true };
            Ok(vec![IssuedInstruction { id: 1, at, by, instruction }])
        })
    }
}

/// The ports and inputs of a job that leaves no record.
pub(crate) struct UnrecordedJob {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) command: Arc<dyn CommandHost>,
    pub(crate) statements: Option<Arc<dyn CqlStatements>>,
    pub(crate) secrets: SecretValues,
    pub(crate) uploads: Uploads,
    pub(crate) variables: NodeVariables,
    pub(crate) check_contexts: BTreeMap<NodeId, HealthCheckContext>,
}

fn first_view(session: &Session, job: JobDefinition) -> Result<JobView, EngineError> {
    let first = JournalEntry { at: session.clock.now(), record: Record::Created(Box::new(job)) };
    Ok(JobView::fold(&[first])?)
}

impl UnrecordedJob {
    /// Runs the job beside another one, without a word to the operator. Otherwise like [`run`].
    pub(crate) async fn run_quietly(
        self,
        session: &Session,
        job: JobDefinition,
    ) -> Result<(JobView, Vec<JournalEntry>), EngineError> {
        let view = first_view(session, job)?;
        let (task, _interest) = self.spawn(session, view.clone());
        let records = timeout(TIME_LIMIT, task).await;
        let records =
            records.map_err(|_| EngineError::not_started("it did not end in 10 minutes"))?;
        Ok((view, records.map_err(EngineError::not_started)?))
    }

    /// Starts the job. It is cancelled when the returned receiver is dropped.
    fn spawn(
        self,
        session: &Session,
        view: JobView,
    ) -> (JoinHandle<Vec<JournalEntry>>, watch::Receiver<()>) {
        let Session { caller, clock, .. } = session;
        let (wanted, interest) = watch::channel(());
        let storage =
            Arc::new(NoStorage { wanted, clock: clock.clone(), operator: caller.operator() });
        let deps = RunnerDeps {
            transport: self.transport,
            store: storage.clone(),
            control: storage.clone(),
            operator: caller.operator(),
            outputs: storage.clone(),
            command: self.command,
            strategy: None,
            provider: None,
            clock: clock.clone(),
            cluster: self.cluster,
            statements: self.statements,
            backup_history: Some(Arc::new(SessionHistory(session.clone()))),
            health_checks: None,
            step_checks: None,
            check_contexts: self.check_contexts,
            variables: self.variables,
            secrets: self.secrets,
            uploads: self.uploads,
            lease_config: None,
        };
        (tokio::spawn(drive_and_clean_up(deps, view, storage)), interest)
    }
}

/// Runs a dry run's job, and removes its files from the nodes. Returns its first view and all later
/// records. If the future is dropped, the job is cancelled and cleaned up in the background.
///
/// # Errors
/// The job could not begin, was interrupted, or took too long.
pub(crate) async fn run(
    session: &Session,
    request: &LaunchRequest,
    access: &ClusterAccess,
    job: JobDefinition,
    variables: NodeVariables,
) -> Result<(JobView, Vec<JournalEntry>), EngineError> {
    let caller = &session.caller;
    let secrets = JobSecrets::read(caller, request.command.manifest(), &request.spec)?;
    let view = first_view(session, job)?;
    prepare_job_connections(caller, &*access.logins, std::iter::once(&view)).await?;
    let unrecorded = UnrecordedJob {
        transport: access.transport.clone(),
        cluster: access.cluster.clone(),
        command: request.command.clone(),
        statements: open_statements(access, &*request.command, &secrets),
        secrets: secrets.values(),
        uploads: request.uploads.clone(),
        variables,
        check_contexts: BTreeMap::new(),
    };
    let (mut task, interest) = unrecorded.spawn(session, view.clone());
    let why = tokio::select! {
        records = &mut task => return Ok((view, records.map_err(EngineError::not_started)?)),
        () = caller.wait_for_stop() => "the checks were interrupted",
        () = sleep(TIME_LIMIT) => "the checks did not finish within 10 minutes",
    };
    drop(interest);
    caller.report("ending the checks on the nodes");
    task.await.map_err(EngineError::not_started)?;
    Err(EngineError::not_started(why))
}

async fn drive_and_clean_up(
    deps: RunnerDeps,
    view: JobView,
    storage: Arc<NoStorage>,
) -> Vec<JournalEntry> {
    let (transport, job) = (deps.transport.clone(), view.definition.clone());
    let (events, mut received) = mpsc::unbounded_channel();
    let (_stop_sender, stop) = watch::channel(StopRequest::Continue);
    let mut runner = Box::pin(drive(deps, None, view, RecoveryPlan::default(), events, stop));
    let mut abandoned = Box::pin(async {
        storage.wanted.closed().await;
        sleep(GRACE).await;
    });
    let mut records = Vec::new();
    let mut keep = |event| {
        if let RunnerEvent::Record(entry) = event {
            records.push(entry);
        }
    };
    loop {
        tokio::select! {
            Some(event) = received.recv() => keep(event),
            // The runner fails only if a write does. The records show how the job ended.
            _ = &mut runner => break,
            () = &mut abandoned => break,
        }
    }
    drop(runner);
    std::iter::from_fn(|| received.try_recv().ok()).for_each(keep);
    let mut touched = BTreeSet::new();
    for entry in &records {
        if let Record::Intended { node, .. } = &entry.record {
            touched.insert(*node);
        }
    }
    for text in remove_files(transport, &job, touched).await {
        records.push(JournalEntry { at: storage.clock.now(), record: Record::Warning { text } });
    }
    records
}

/// Removes the job's files from these nodes. Returns warnings.
async fn remove_files(
    transport: Arc<dyn Transport>,
    job: &JobDefinition,
    nodes: BTreeSet<NodeId>,
) -> Vec<String> {
    let mut removals = JoinSet::new();
    for node in nodes {
        let (transport, target) = (transport.clone(), job.hosts[node.index()].clone());
        let (id, nonce) = (job.job.clone(), job.nonce);
        removals.spawn(async move {
            let why = match timeout(GRACE, transport.remove_job(&target, &id, nonce)).await {
                Ok(removed) => removed.err()?.message,
                Err(_) => "the node did not answer".into(),
            };
            Some(format!("cannot remove the files of the dry run {id} on {}: {why}", target.key.0))
        });
    }
    removals.join_all().await.into_iter().flatten().collect()
}
