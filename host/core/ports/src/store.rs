//! The [`Store`] port: durable storage of journals.
use crate::{
    BoxFuture, Instruction, InstructionSource, IssuedInstruction, JobId, StoreError, UnixMs,
};
use quorate_journal::JournalEntry;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The result of an operation of the store.
pub type StoreFuture<'a, T> = BoxFuture<'a, Result<T, StoreError>>;

/// Records that are written together, and at most once.
#[derive(Clone, Debug)]
pub struct NumberedAppend {
    /// Identifies the append among those of its writer.
    pub number: u64,
    /// The records, in order.
    pub records: Vec<JournalEntry>,
}

/// The right to append to one job's journal. It ends when the job is taken over or removed.
pub trait JournalWriter: Send + Sync {
    /// Gives records the writer's next number. Writes nothing.
    fn number(&self, records: Vec<JournalEntry>) -> NumberedAppend;

    /// Writes an append that this writer numbered, unless it is in the journal already. Returns
    /// once it is on disk. Appends may be written concurrently, and in any order.
    ///
    /// # Errors
    /// After [`StoreError::Unavailable`], repeat the same append. After
    /// [`StoreError::OwnershipLost`] this writer can never append again.
    fn write<'a>(&'a self, append: &'a NumberedAppend) -> StoreFuture<'a, ()>;

    /// Numbers and writes records, for a caller that does not retry.
    fn append(&self, records: Vec<JournalEntry>) -> StoreFuture<'_, ()> {
        let append = self.number(records);
        Box::pin(async move { self.write(&append).await })
    }
}

/// A job's position in the list of jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobPosition {
    /// The time of the job's first record.
    pub created_at: UnixMs,
    /// The job.
    pub job: JobId,
}

/// A cached result of folding a journal. The store does not interpret it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredSummary {
    /// The number of records that were folded.
    pub length: u64,
    /// The result.
    pub text: String,
}

/// The facts about a journal that the store knows without reading a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalHead {
    /// The number of records.
    pub length: u64,
    /// The newest summary, which may be behind the journal.
    pub summary: Option<StoredSummary>,
}

/// The journals of all jobs, with their index and their instructions. No method blocks its thread.
///
/// Waiters are woken at once by writes through the same store, and after a short delay by those of
/// other processes.
pub trait Store: InstructionSource {
    /// Returns the writer of a new job. Its first append must begin with the job's creation, and
    /// fails with [`StoreError::Exists`] if the id is taken.
    fn create<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>>;

    /// Returns a new writer of an existing job. All earlier writers are refused from now on.
    fn take_over<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>>;

    /// Returns the job's epoch, which rises with each takeover.
    fn epoch<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, i64>;

    /// Returns `true` if anything is stored under this id, even a job that is being removed.
    fn contains<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, bool>;

    /// Returns the one job whose id starts with `prefix`. `last` names the job that was last
    /// created or imported, unless a job has exactly that id. A job that is being removed is an
    /// error.
    fn find<'a>(&'a self, prefix: &'a str) -> StoreFuture<'a, JobId>;

    /// Returns up to `limit` jobs that are older than `before`, newest first. Leaves out those that
    /// are being removed.
    fn newest_jobs(
        &self,
        before: Option<JobPosition>,
        limit: usize,
    ) -> StoreFuture<'_, Vec<JobPosition>>;

    /// Returns all jobs, oldest first, except those that are being removed.
    fn jobs(&self) -> StoreFuture<'_, Vec<JobId>> {
        Box::pin(async move {
            let all = self.newest_jobs(None, usize::MAX).await?;
            Ok(all.into_iter().rev().map(|position| position.job).collect())
        })
    }

    /// Like [`jobs`](Self::jobs), but leaves out those whose summary begins with `prefix`.
    fn jobs_without_summary_prefix(&self, prefix: String) -> StoreFuture<'_, Vec<JobId>>;

    /// Returns the jobs that may be running, each with its epoch, oldest first. A job is among them
    /// from any append or takeover until [`mark_idle`](Self::mark_idle).
    fn active_jobs(&self) -> StoreFuture<'_, Vec<(JobId, i64)>>;

    /// Records that no process runs these jobs. Ignores a job that is no longer in the given epoch.
    fn mark_idle(&self, jobs: Vec<(JobId, i64)>) -> StoreFuture<'_, ()>;

    /// Returns up to `limit` records, in order. The first record of a job has the number 0. The
    /// result is empty if there are none, or no such job.
    ///
    /// # Errors
    /// [`StoreError::Removing`] if the job's removal has deleted some of the requested records.
    fn read_from<'a>(
        &'a self,
        job: &'a JobId,
        from_seq: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<JournalEntry>>;

    /// Returns all records of a job, which must exist.
    fn read<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Vec<JournalEntry>> {
        Box::pin(async move {
            match self.read_from(job, 0, usize::MAX).await? {
                records if records.is_empty() => Err(StoreError::NoSuchJob(job.0.clone())),
                records => Ok(records),
            }
        })
    }

    /// Returns the number of a job's records; 0 if there is no such job.
    fn length<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, u64>;

    /// Waits until the job has a record with the number `seq`.
    fn wait_for_record<'a>(&'a self, job: &'a JobId, seq: u64) -> StoreFuture<'a, ()>;

    /// Returns the head of each of these journals that exists.
    fn heads<'a>(&'a self, jobs: &'a [JobId]) -> StoreFuture<'a, BTreeMap<JobId, JournalHead>>;

    /// Stores summaries. Ignores one whose job is gone, or has a summary of more records.
    fn save_summaries(&self, summaries: Vec<(JobPosition, StoredSummary)>) -> StoreFuture<'_, ()>;

    /// Stores an instruction for a job, given `by` an operator `at` a time. Its number is above
    /// `answered`, the latest that the job's journal knows.
    fn instruct<'a>(
        &'a self,
        job: &'a JobId,
        answered: u64,
        by: &'a str,
        at: UnixMs,
        instruction: Instruction,
    ) -> StoreFuture<'a, IssuedInstruction>;

    /// Returns the job's instructions with numbers above `above`, in order.
    fn instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> StoreFuture<'a, Vec<IssuedInstruction>>;

    /// Starts a job's removal, unless the job was taken over since this `epoch`. From here on
    /// nobody can take it over or append to it. Its records stay readable until
    /// [`remove`](Self::remove). Returns `true` if the removal has started.
    fn begin_removal<'a>(&'a self, job: &'a JobId, epoch: i64) -> StoreFuture<'a, bool>;

    /// Removes a job. After an error it stays among the
    /// [`jobs_being_removed`](Self::jobs_being_removed).
    fn remove<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, ()>;

    /// Returns the jobs whose removal has started and not finished.
    fn jobs_being_removed(&self) -> StoreFuture<'_, Vec<JobId>>;

    /// Returns the digests of the components that any job names. May read all journals.
    fn used_components(&self) -> StoreFuture<'_, BTreeSet<String>>;
}
