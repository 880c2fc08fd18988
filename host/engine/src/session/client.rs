//! The [`Client`] trait, through which the engine talks to a command line, a server or a test.
mod node_budget;

use crate::{
    EngineError, HandoverState, SecretRequest,
    session::{input_files::InputFiles, operator::current_operator},
};
use node_budget::{NodeBudget, NodeReservation};
use quorate_catalog::clusters::KnownRing;
use quorate_contract::Manifest;
use quorate_journal::{JobDefinition, JobView, JournalEntry};
use quorate_ports::{BoxFuture, JobId, Secret};
use quorate_runner::{RunnerEvent, StopRequest};
use quorate_schedule::JobEnd;
use quorate_spec::ClusterSpec;
use quorate_ssh::{ReportedKeySource, SharedHandshakeLimit};
use quorate_store::Home;
use std::{
    fmt,
    future::ready,
    io::Read,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};
use tokio::sync::{mpsc::UnboundedReceiver, watch};

/// Events from the runners of several jobs, each with the index of its job.
pub type JobEvents = UnboundedReceiver<(usize, RunnerEvent)>;

/// The handles of a client's display of running jobs.
pub struct JobDisplay {
    /// The client's stop requests.
    pub stop: watch::Receiver<StopRequest>,
    /// The final views, ready after the last event.
    pub views: BoxFuture<'static, Vec<JobView>>,
}

/// The reason why some jobs of a request were not started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotStartedReason {
    /// The limit of `--stop-after` was reached.
    StopAfter,
    /// The operator asked to stop or to detach.
    Requested,
    /// An earlier job that stops nodes or cannot be undone has findings, or has skipped nodes.
    FindingsOrSkips,
    /// An earlier job did not end well.
    Failed,
}

/// The process that has a job after an attempt to detach from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobOwner {
    /// This process.
    ThisProcess,
    /// Another process, which continues the job.
    OtherProcess,
    /// No process: the one that took the job over is gone.
    SilentClient,
}

/// A named cluster that a client stores itself, instead of a cluster file.
#[derive(Clone, Debug)]
pub struct ClusterDefinition {
    /// Its settings, with absolute paths.
    pub spec: ClusterSpec,
    /// Its nodes as they were last seen; `None` if it was never reached.
    pub ring: Option<KnownRing>,
}

/// The seed hosts of a named cluster before and after nodes left its ring. They may be equal.
#[derive(Clone, Debug)]
pub struct SeedChange {
    /// The saved seed hosts.
    pub old: Vec<String>,
    /// The seed hosts to save, unless the operator has changed the old ones meanwhile.
    pub new: Vec<String>,
}

/// The limit on concurrent SSH handshakes of all requests that share an [`SshEnvironment`]. One
/// request gets at most a quarter.
const MAX_SHARED_HANDSHAKES: usize = 256;

/// The SSH setup of a client that does not use that of the process's account. Clones share the
/// limits on handshakes and open files.
#[derive(Clone, Debug)]
pub struct SshEnvironment {
    /// The directory that takes the place of `~/.ssh`. No agent and no system file is used.
    pub directory: PathBuf,
    /// The host keys that the machines of the request's cluster brought when they checked in.
    pub reported_keys: Option<ReportedKeySource>,
    pub(crate) handshakes: SharedHandshakeLimit,
    nodes: NodeBudget,
}

impl SshEnvironment {
    /// Creates the setup for all requests of one process.
    pub fn new(directory: PathBuf) -> Self {
        let handshakes = SharedHandshakeLimit::new(MAX_SHARED_HANDSHAKES);
        Self { directory, reported_keys: None, handshakes, nodes: NodeBudget::default() }
    }
}

/// The front end of an engine: receives progress, answers questions, and displays running jobs. The
/// default methods print nothing, know no secret, and confirm everything.
pub trait Client: Send + Sync {
    /// Returns who makes the request, as `NAME@HOST`.
    fn operator(&self) -> String {
        current_operator()
    }

    /// Returns the client's own SSH setup; `None` to use that of the process's account.
    fn ssh_environment(&self) -> Option<SshEnvironment> {
        None
    }

    /// Returns `true` if the client makes arguments with `needs-approval` wait for an approval.
    fn has_approvals(&self) -> bool {
        false
    }

    /// Returns the named cluster; `None` if it is to be read from its file.
    fn cluster_definition(&self, _name: &str) -> Option<ClusterDefinition> {
        None
    }

    /// Called when the nodes of the client's own cluster differ from the remembered ones.
    ///
    /// # Errors
    /// The ring belongs to another of the client's clusters. The request is then refused.
    fn on_ring_changed(&self, _name: &str, _ring: &KnownRing) -> Result<(), EngineError> {
        Ok(())
    }

    /// Called after a job during which nodes left the client's own cluster. The new ring may share
    /// no node with the remembered one.
    fn on_nodes_departed<'a>(
        &'a self,
        _ring: &'a KnownRing,
        _seeds: &'a SeedChange,
    ) -> BoxFuture<'a, Result<(), EngineError>> {
        Box::pin(ready(Ok(())))
    }

    /// Returns the home directory that has the pinned host keys of the client's own clusters.
    fn home(&self) -> Option<&Home> {
        None
    }

    /// Returns the home directories of the other servers that may have begun this client's jobs.
    fn other_homes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the environment variables with the client's own secrets, which no provider gets.
    fn secret_variables(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns `false` if no operator reads the messages as they come, or can press a key.
    fn is_attended(&self) -> bool {
        true
    }

    /// Reports one line of progress or advice to the operator.
    fn report(&self, _line: &str) {}

    /// Reports an error that does not end the request.
    fn warn(&self, error: &EngineError) {
        self.report(&error.to_string());
    }

    /// Asks for a secret. Returns `None` if there is nobody to ask, or the operator declines.
    fn ask_secret(&self, _request: SecretRequest<'_>) -> Option<Secret> {
        None
    }

    /// Returns the input that the file name `-` means, if the client has one.
    fn standard_input(&self) -> Option<Box<dyn Read>> {
        None
    }

    /// Asks whether a job may start although a keyspace may lose its consistency level.
    fn confirm_outage<'a>(&'a self, _warnings: &'a [String]) -> BoxFuture<'a, bool> {
        Box::pin(ready(true))
    }

    /// Asks for consent to a job on a protected cluster, and shows these details first.
    ///
    /// # Errors
    /// The operator declines. If there is nobody to ask, the error is `refusal`.
    fn ask_consent(
        &self,
        _cluster: &str,
        _details: &[String],
        refusal: EngineError,
    ) -> Result<(), EngineError> {
        Err(refusal)
    }

    /// Returns `true` if a backup must leave out its last stages that remove older backups.
    fn keeps_backups(&self) -> bool {
        false
    }

    /// Checks the final plan of a job, before the job is created.
    ///
    /// # Errors
    /// The job must not run. The request is then refused.
    fn check_plan(&self, _command: &Manifest, _job: &JobDefinition) -> Result<(), EngineError> {
        Ok(())
    }

    /// Called for each record that is journalled before the job runs.
    fn on_record(&self, _view: &JobView, _record: &JournalEntry) {}

    /// Starts to display jobs that are about to run. A process that takes one of them over needs
    /// the handover state.
    fn display_jobs(
        &self,
        views: Vec<JobView>,
        events: JobEvents,
        _handover: HandoverState,
    ) -> JobDisplay {
        JobDisplay {
            stop: watch::channel(StopRequest::Continue).1,
            views: Box::pin(apply_events(views, events)),
        }
    }

    /// Waits until it is known which process has a job that may have been detached.
    fn job_owner<'a>(&'a self, _job: &'a JobId) -> BoxFuture<'a, JobOwner> {
        Box::pin(ready(JobOwner::ThisProcess))
    }

    /// Called when a job's run is finished. The end is `None` if the job was detached while nodes
    /// ran.
    fn on_job_end(&self, _view: &JobView, _end: Option<&JobEnd>) {}

    /// Called before the first job of a request, with the number of its clusters.
    fn on_launch(&self, _clusters: usize) {}

    /// Called with the clusters whose jobs were not started.
    fn on_not_started(&self, _clusters: &[String], _why: NotStartedReason) {}

    /// Completes when the operator asks to stop while no job runs.
    fn wait_for_stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::pending())
    }

    /// Returns `true` if the operator has ever asked to stop.
    fn stop_was_requested(&self) -> bool {
        false
    }
}

/// Applies all events to the views, and returns the views.
async fn apply_events(mut views: Vec<JobView>, mut events: JobEvents) -> Vec<JobView> {
    while let Some((index, event)) = events.recv().await {
        if let RunnerEvent::Record(record) = event {
            // The runner's records are consistent with its earlier ones, so this cannot fail.
            let _ = views[index].apply(&record);
        }
    }
    views
}

/// A client for the duration of one request, with the files and secrets that the request has read.
#[derive(Clone)]
pub struct Caller {
    client: Arc<dyn Client>,
    files: Arc<InputFiles>,
    nodes: Arc<OnceLock<Option<NodeReservation>>>,
    /// The secrets and settings that this process, or the one before it, was given.
    pub(crate) handover: HandoverState,
}

impl Caller {
    /// Starts a request of `client`.
    pub fn new(client: Arc<dyn Client>) -> Self {
        Self {
            client,
            files: Arc::default(),
            nodes: Arc::default(),
            handover: HandoverState::default(),
        }
    }

    /// Returns a caller that takes jobs over with the state of another process.
    pub(crate) fn with_handover(&self, handover: HandoverState) -> Self {
        Self { client: self.client.clone(), files: Arc::default(), nodes: Arc::default(), handover }
    }

    /// Returns a secret from the handover state, or else asks the client for it.
    pub(crate) fn secret(&self, request: SecretRequest<'_>) -> Option<Secret> {
        let known = self.handover.inherited_secret(request);
        known.or_else(|| {
            self.client.ask_secret(request).inspect(|it| self.handover.set_secret(request, it))
        })
    }

    /// Starts the next request of the same client, which reads all files again.
    pub(crate) fn for_next_request(&self) -> Self {
        Self::new(self.client.clone())
    }

    /// Returns this request's share of the process's open files; `None` if the client has no
    /// [`SshEnvironment`]. It is released with the last clone of this caller.
    pub(crate) fn node_reservation(&self) -> Option<&NodeReservation> {
        let reserve = || self.client.ssh_environment().map(|it| NodeReservation::new(it.nodes));
        self.nodes.get_or_init(reserve).as_ref()
    }

    /// Reads the text file that a flag names, once; `-` is standard input.
    ///
    /// # Errors
    /// The file is unreadable, too long or not UTF-8. The error never quotes its contents.
    pub fn read_file(&self, flag: &str, path: &Path) -> Result<Arc<str>, EngineError> {
        self.files.read(flag, path, || self.client.standard_input())
    }
}

impl std::ops::Deref for Caller {
    type Target = dyn Client;

    fn deref(&self) -> &Self::Target {
        &*self.client
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Caller")
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) struct SilentClient;

    impl Client for SilentClient {}

    struct ServerClient(SshEnvironment);

    impl Client for ServerClient {
        fn ssh_environment(&self) -> Option<SshEnvironment> {
            Some(self.0.clone())
        }
    }

    /// Returns a caller whose client has this SSH setup.
    pub(crate) fn server_caller(environment: &SshEnvironment) -> Caller {
        Caller::new(Arc::new(ServerClient(environment.clone())))
    }

    /// Returns a caller whose client prints nothing and knows no secret.
    pub(crate) fn silent_caller() -> Caller {
        Caller::new(Arc::new(SilentClient))
    }
}
