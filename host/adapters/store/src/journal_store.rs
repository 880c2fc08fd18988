//! The [`Store`] port on one SQLite database.
use crate::{
    connection_pool::{CallError, ConnectionPool},
    database_schema::{BUSY_TIMEOUT, connect, make_private, sqlite_error},
    home::{Home, storage_error},
    instruction_queue, job_index,
    journal_owner::{current_epoch, is_removing, job_exists, mark_removing, raise_epoch},
    journal_records,
    journal_writer::SqliteWriter,
    waiters::{Topic, Waiters},
    write_thread::{POLL_INTERVAL, WriteThread},
};
use quorate_journal::JournalEntry;
use quorate_ports::{
    Instruction, InstructionSource, IssuedInstruction, JobId, JobPosition, JournalHead,
    JournalWriter, Store, StoreError, StoreFuture, StoredSummary,
};
use rusqlite::Connection;
use std::{
    collections::{BTreeMap, BTreeSet},
    future::ready,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// The journals of all jobs. Its own methods block; those of [`Store`] do not.
pub struct SqliteStore {
    pub(crate) path: PathBuf,
    pub(crate) pool: Arc<ConnectionPool>,
    thread: Arc<WriteThread>,
    waiters: Arc<Waiters>,
    records_read: AtomicU64,
}

impl SqliteStore {
    /// Opens the database, and creates it if it doesn't exist.
    ///
    /// # Errors
    /// It can't be opened, or a newer version wrote it.
    pub fn open(home: &Home) -> Result<Self, StoreError> {
        Self::open_with_poll_interval(home, POLL_INTERVAL)
    }

    fn open_with_poll_interval(home: &Home, interval: Duration) -> Result<Self, StoreError> {
        let (path, waiters) = (home.database(), Arc::<Waiters>::default());
        make_private(&path).map_err(|e| storage_error(&path, &e))?;
        let thread = Arc::new(WriteThread::start(&path, waiters.clone(), interval)?);
        let pool = ConnectionPool::new(path.clone());
        Ok(Self { path, pool, thread, waiters, records_read: AtomicU64::new(0) })
    }

    /// Opens a connection outside the pool, for an export or an import.
    pub(crate) fn connect(&self) -> Result<Connection, StoreError> {
        connect(&self.path, BUSY_TIMEOUT)
    }

    pub(crate) fn error_mapper(&self) -> impl Fn(rusqlite::Error) -> StoreError + '_ {
        |error| sqlite_error(&self.path, &error)
    }

    /// Like [`Store::contains`], for a thread that may block.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn contains_blocking(&self, job: &JobId) -> Result<bool, StoreError> {
        self.pool.run_blocking(|connection| job_exists(connection, job))
    }

    /// Like [`Store::epoch`], for a thread that may block.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn epoch_blocking(&self, job: &JobId) -> Result<i64, StoreError> {
        self.pool.run_blocking(|connection| current_epoch(connection, job))
    }

    /// Returns the number of records that were read since the store was opened.
    pub fn records_read(&self) -> u64 {
        self.records_read.load(Ordering::Relaxed)
    }
}

impl Store for SqliteStore {
    fn create<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>> {
        Box::pin(ready(SqliteWriter::open(self.thread.clone(), job, None)))
    }

    fn take_over<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>> {
        let (job, thread) = (job.clone(), self.thread.clone());
        self.pool.write(move |connection| {
            let writer = match raise_epoch(connection, &job)? {
                Some(epoch) => SqliteWriter::open(thread, &job, Some(epoch)),
                None if is_removing(connection, &job)? => Err(StoreError::Removing(job)),
                None => Err(StoreError::NoSuchJob(job.0)),
            };
            writer.map_err(CallError::Store)
        })
    }

    fn epoch<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, i64> {
        let job = job.clone();
        self.pool.read(move |connection| current_epoch(connection, &job))
    }

    fn contains<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, bool> {
        let job = job.clone();
        self.pool.read(move |connection| job_exists(connection, &job))
    }

    fn find<'a>(&'a self, prefix: &'a str) -> StoreFuture<'a, JobId> {
        let prefix = prefix.to_owned();
        self.pool.read(move |connection| job_index::find(connection, &prefix))
    }

    fn newest_jobs(
        &self,
        before: Option<JobPosition>,
        limit: usize,
    ) -> StoreFuture<'_, Vec<JobPosition>> {
        self.pool.read(move |connection| job_index::newest_jobs(connection, before, limit))
    }

    fn jobs_without_summary_prefix(&self, prefix: String) -> StoreFuture<'_, Vec<JobId>> {
        self.pool
            .read(move |connection| job_index::jobs_without_summary_prefix(connection, &prefix))
    }

    fn active_jobs(&self) -> StoreFuture<'_, Vec<(JobId, i64)>> {
        self.pool.read(|connection| job_index::active_jobs(connection))
    }

    fn mark_idle(&self, jobs: Vec<(JobId, i64)>) -> StoreFuture<'_, ()> {
        Box::pin(self.thread.commit(None, move |transaction| {
            job_index::mark_idle(transaction, &jobs).map(|()| None)
        }))
    }

    fn read_from<'a>(
        &'a self,
        job: &'a JobId,
        from_seq: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<JournalEntry>> {
        let (job, path) = (job.clone(), self.path.clone());
        let read = self.pool.read(move |connection| {
            journal_records::read_from(connection, &path, &job, from_seq, limit)
        });
        Box::pin(async move {
            let records = read.await?;
            self.records_read.fetch_add(records.len() as u64, Ordering::Relaxed);
            Ok(records)
        })
    }

    fn length<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, u64> {
        let job = job.clone();
        self.pool.read(move |connection| journal_records::journal_length(connection, &job))
    }

    fn wait_for_record<'a>(&'a self, job: &'a JobId, seq: u64) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let mut wakeups = self.waiters.subscribe(job, Topic::Records);
            while self.length(job).await? <= seq {
                wakeups.changed().await.map_err(|error| storage_error(&self.path, &error))?;
            }
            Ok(())
        })
    }

    fn heads<'a>(&'a self, jobs: &'a [JobId]) -> StoreFuture<'a, BTreeMap<JobId, JournalHead>> {
        let jobs = jobs.to_vec();
        self.pool.read_for_list(move |connection| job_index::heads(connection, jobs))
    }

    fn save_summaries(&self, summaries: Vec<(JobPosition, StoredSummary)>) -> StoreFuture<'_, ()> {
        Box::pin(self.thread.commit(None, move |transaction| {
            job_index::save_summaries(transaction, &summaries).map(|()| None)
        }))
    }

    fn instruct<'a>(
        &'a self,
        job: &'a JobId,
        answered: u64,
        by: &'a str,
        at: u64,
        instruction: Instruction,
    ) -> StoreFuture<'a, IssuedInstruction> {
        let (job, by) = (job.clone(), by.to_owned());
        let (path, waiters) = (self.path.clone(), self.waiters.clone());
        self.pool.write(move |connection| {
            let text = serde_json::to_string(&instruction).map_err(|e| storage_error(&path, &e))?;
            let id = instruction_queue::insert(connection, &job, answered, &by, at, &text)?;
            let id = id.ok_or_else(|| StoreError::NoSuchJob(job.0.clone()))?;
            waiters.wake(&job, Topic::Instructions);
            Ok::<_, CallError>(IssuedInstruction { id: id as u64, at, by, instruction })
        })
    }

    fn instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> StoreFuture<'a, Vec<IssuedInstruction>> {
        let (job, path) = (job.clone(), self.path.clone());
        self.pool.read(move |connection| instruction_queue::read(connection, &path, &job, above))
    }

    fn begin_removal<'a>(&'a self, job: &'a JobId, epoch: i64) -> StoreFuture<'a, bool> {
        let job = job.clone();
        self.pool.write(move |connection| mark_removing(connection, &job, Some(epoch)))
    }

    fn remove<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, ()> {
        let (job, path) = (job.clone(), self.path.clone());
        self.pool.write(move |connection| {
            // Its repairs and its backup outlive the job. An unreadable journal has none to keep.
            journal_records::add_to_histories(connection, &path)?;
            Ok::<_, CallError>(journal_records::remove_job(connection, &job)?)
        })
    }

    fn jobs_being_removed(&self) -> StoreFuture<'_, Vec<JobId>> {
        self.pool.read(|connection| job_index::jobs_being_removed(connection))
    }

    fn used_components(&self) -> StoreFuture<'_, BTreeSet<String>> {
        self.pool.read(|connection| journal_records::used_components(connection))
    }
}

impl InstructionSource for SqliteStore {
    fn next_instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> StoreFuture<'a, Vec<IssuedInstruction>> {
        Box::pin(async move {
            let mut wakeups = self.waiters.subscribe(job, Topic::Instructions);
            loop {
                let found = self.instructions(job, above).await?;
                if !found.is_empty() {
                    return Ok(found);
                }
                wakeups.changed().await.map_err(|error| storage_error(&self.path, &error))?;
            }
        })
    }
}

#[cfg(test)]
#[path = "journal_store_tests.rs"]
mod tests;
