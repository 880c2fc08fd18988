//! [`Session`], the engine's entry point: a home directory with its journals and components, opened
//! for one client.
pub(crate) mod client;
pub(crate) mod handover;
pub(crate) mod input_files;
pub(crate) mod operator;
pub(crate) mod secret_request;
pub(crate) mod system_clock;

use crate::{
    Caller, Client, ComponentLoader, EngineError, HandoverState, execute::notifier_tasks::Notifiers,
};
use quorate_journal::{JobView, JournalEntry};
use quorate_ports::{Clock, JobId, Store, StoreError};
use quorate_store::{Home, SqliteStore, new_job_id};
use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The time for which a failed append is retried before a job runs.
const APPEND_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two tries.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A home directory, opened for a client. Clones share everything except the client.
#[derive(Clone)]
pub struct Session {
    /// The home directory.
    pub home: Home,
    /// The journals.
    pub store: Arc<SqliteStore>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The loader of commands and strategies.
    pub components: ComponentLoader,
    /// The client that this session works for.
    pub caller: Caller,
    /// The notifiers of this request's jobs.
    pub(crate) notifiers: Notifiers,
    /// The time in the newest job id, so that no two jobs get the same id.
    last_job_time: Arc<Mutex<u64>>,
}

impl Session {
    /// Opens a home directory.
    ///
    /// # Errors
    /// The journals cannot be opened.
    pub fn open(
        home: Home,
        clock: Arc<dyn Clock>,
        client: Arc<dyn Client>,
    ) -> Result<Self, EngineError> {
        let store = Arc::new(SqliteStore::open(&home)?);
        let components = ComponentLoader::new(&home);
        let (caller, last_job_time) = (Caller::new(client), Arc::default());
        let notifiers = Notifiers::default();
        Ok(Self { home, store, clock, components, caller, notifiers, last_job_time })
    }

    /// Returns the same session for another client.
    pub fn with_client(&self, client: Arc<dyn Client>) -> Self {
        Self { caller: Caller::new(client), ..self.clone() }
    }

    /// Returns the session for the client's next request, without cached files, secrets or
    /// notifiers.
    pub(crate) fn for_next_request(&self) -> Self {
        Self {
            caller: self.caller.for_next_request(),
            notifiers: Notifiers::default(),
            ..self.clone()
        }
    }

    /// Returns the session for taking over jobs from another process.
    pub(crate) fn with_handover(&self, handover: HandoverState) -> Self {
        Self { caller: self.caller.with_handover(handover), ..self.clone() }
    }

    /// Appends records to a job that has no runner yet. Retries for a short time while another
    /// process holds the database.
    pub(crate) async fn append(
        &self,
        job: &JobId,
        records: &[JournalEntry],
    ) -> Result<(), StoreError> {
        let started = Instant::now();
        loop {
            match self.store.append(job, records.to_vec()).await {
                Err(StoreError::Unavailable { .. }) if started.elapsed() < APPEND_TIMEOUT => {
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                written => return written,
            }
        }
    }

    /// Folds a job's journal into a view.
    ///
    /// # Errors
    /// The job does not exist, or cannot be read.
    pub fn view(&self, job: &JobId) -> Result<JobView, EngineError> {
        let records = self.store.read(job)?;
        JobView::fold(&records).map_err(|error| EngineError::from(error).at(job))
    }

    /// Returns an id that no job has; several jobs may start in one millisecond.
    pub(crate) fn unused_job_id(&self) -> Result<JobId, EngineError> {
        let mut newest = self.last_job_time.lock().unwrap_or_else(PoisonError::into_inner);
        let known = self.store.jobs()?;
        let mut at = self.clock.now().max(*newest + 1);
        while known.contains(&new_job_id(at)) {
            at += 1;
        }
        *newest = at;
        Ok(new_job_id(at))
    }
}
