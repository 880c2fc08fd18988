//! Reads the statuses of jobs from the store, and keeps them current.
//!
//! A status is used only if it covers every record that the journal had when it was requested. The
//! process that runs a job stores one at the end of its run, and a few times a second once the
//! journal is long. Any other journal is folded by its first reader, which stores the result.
use super::{
    job_status::JobStatus,
    journal_fold::{JournalFold, run_blocking},
    status_tasks::StatusTasks,
};
use crate::{EngineError, EngineErrorCode, Session};
use quorate_ports::{Instruction, JobId, JournalHead, StoreError};
use quorate_store::JobLock;
use quorate_views::JobSummary;
use std::{collections::BTreeMap, time::Duration};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep},
};

/// From this number of records on, waiting for a running job's next status beats a fold.
const LONG_JOURNAL: u64 = 500;
/// The shortest time between two stored statuses of a running job.
const SAVE_INTERVAL: Duration = Duration::from_millis(250);
/// How long a reader waits for the next status. The job's process may be suspended.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval at which it checks for that status.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Session {
    /// Returns the summaries of those of `jobs` that exist.
    ///
    /// # Errors
    /// A journal cannot be read. [`job_statuses`](Self::job_statuses) still returns the others.
    pub async fn job_summaries(
        &self,
        jobs: &[JobId],
    ) -> Result<BTreeMap<JobId, JobSummary>, EngineError> {
        let mut summaries = BTreeMap::new();
        for (job, status) in jobs.iter().zip(self.job_statuses(jobs).await?) {
            if !status.as_ref().is_err_and(|error| error.code == EngineErrorCode::NoSuchJob) {
                summaries.insert(job.clone(), status?.summary);
            }
        }
        Ok(summaries)
    }

    /// Returns the jobs that add nodes, and those that have no stored status yet, oldest first.
    pub(crate) async fn jobs_that_may_add_nodes(&self) -> Result<Vec<JobId>, StoreError> {
        self.store.jobs_without_summary_prefix(JobStatus::prefix_if_no_nodes_added()).await
    }

    /// Returns the current status of a job.
    ///
    /// # Errors
    /// The job does not exist, or cannot be read.
    pub async fn job_status(&self, job: &JobId) -> Result<JobStatus, EngineError> {
        self.job_statuses(std::slice::from_ref(job)).await?.remove(0)
    }

    /// Returns for each job, in order, its current status or the reason why it has none.
    ///
    /// # Errors
    /// The store cannot be read.
    pub async fn job_statuses(
        &self,
        jobs: &[JobId],
    ) -> Result<Vec<Result<JobStatus, EngineError>>, EngineError> {
        let heads = self.store.heads(jobs).await?;
        let deadline = Instant::now() + STATUS_TIMEOUT;
        let (mut statuses, mut folded) = (Vec::new(), Vec::new());
        for job in jobs {
            let Some(head) = heads.get(job) else {
                statuses.push(Err(StoreError::NoSuchJob(job.0.clone()).into()));
                continue;
            };
            if let Some(status) = self.stored_status(job, head, deadline).await? {
                statuses.push(Ok(status));
                continue;
            }
            let fold = JournalFold::read(&*self.store, job, None).await;
            let status = fold.map(|fold| JobStatus::new(&fold));
            folded.extend(status.iter().cloned());
            statuses.push(status);
        }
        self.save_statuses(&folded).await;
        for status in statuses.iter_mut().flatten() {
            self.note_stored_cancel(status).await?;
        }
        Ok(statuses)
    }

    /// Marks a job that was cancelled while no process ran it. Its journal gets that instruction
    /// only from the next process, and there may never be one.
    async fn note_stored_cancel(&self, status: &mut JobStatus) -> Result<(), EngineError> {
        if status.is_done() || status.is_cancelled || status.handed_over {
            return Ok(());
        }
        let stored =
            self.store.instructions(&status.summary.job, status.last_instruction_id).await?;
        let newest_first = stored.into_iter().rev().map(|issued| issued.instruction);
        let mut valid = newest_first.take_while(|instruction| *instruction != Instruction::Reopen);
        if valid.any(|instruction| matches!(instruction, Instruction::Cancel { .. })) {
            status.is_cancelled = true;
            status.summary.mark_cancelled();
        }
        Ok(())
    }

    /// Returns a stored status that covers `head`; `None` if the journal has to be folded.
    async fn stored_status(
        &self,
        job: &JobId,
        head: &JournalHead,
        deadline: Instant,
    ) -> Result<Option<JobStatus>, EngineError> {
        let covering = |newer: &JournalHead| {
            let stored = newer.summary.as_ref().filter(|stored| stored.length >= head.length);
            stored.and_then(JobStatus::from_stored)
        };
        let mut status = covering(head);
        if head.length < LONG_JOURNAL {
            return Ok(status);
        }
        while status.is_none() {
            let is_last_try = Instant::now() >= deadline || !JobLock::is_held(&self.home, job)?;
            if !is_last_try {
                sleep(POLL_INTERVAL).await;
            }
            status = self.store.heads(std::slice::from_ref(job)).await?.get(job).and_then(covering);
            if is_last_try {
                break;
            }
        }
        Ok(status)
    }

    /// Stores statuses. A failure only costs a later reader a fold, so it fails no request.
    async fn save_statuses(&self, statuses: &[JobStatus]) {
        if statuses.is_empty() {
            return;
        }
        let saved = match statuses.iter().map(JobStatus::to_stored).collect() {
            Ok(stored) => self.store.save_summaries(stored).await.map_err(EngineError::from),
            Err(error) => Err(EngineError::unreadable(error)),
        };
        if let Err(error) = saved {
            tracing::debug!(error = %error.message, "cannot store job summaries");
        }
    }

    /// Returns the jobs that a process runs now, oldest first.
    ///
    /// # Errors
    /// The store or a lock cannot be read.
    pub async fn running_jobs(&self) -> Result<Vec<JobId>, EngineError> {
        let (active, home) = (self.store.active_jobs().await?, self.home.clone());
        // After a migration, every job is active once.
        let (running, idle) = run_blocking(move || {
            let (mut running, mut idle) = (Vec::new(), Vec::new());
            for (job, epoch) in active {
                match JobLock::is_held(&home, &job)? {
                    true => running.push(job),
                    false => idle.push((job, epoch)),
                }
            }
            Ok::<_, StoreError>((running, idle))
        })
        .await??;
        if !idle.is_empty()
            && let Err(error) = self.store.mark_idle(idle).await
        {
            tracing::debug!(%error, "cannot update the index of running jobs");
        }
        Ok(running)
    }

    /// Keeps the status of a job current until [`StatusTasks::finish`].
    pub(crate) fn track_status(&self, job: &JobId) {
        let (finish, finished) = oneshot::channel();
        let (session, job) = (self.clone(), job.clone());
        // A task that held its own sender would outlive a request that is dropped.
        let session = Self { status_tasks: StatusTasks::default(), ..session };
        let task = tokio::spawn(async move {
            if let Err(error) = session.follow_status(&job, finished).await {
                tracing::debug!(%job, error = %error.message, "cannot follow the job's journal");
            }
        });
        self.status_tasks.add((finish, task));
    }

    /// Folds the stored journal, and not the runner's events, so that a status is that of exactly
    /// the records which it counts.
    async fn follow_status(
        &self,
        job: &JobId,
        mut finished: oneshot::Receiver<()>,
    ) -> Result<(), EngineError> {
        let (mut fold, mut length) = (None, 0);
        loop {
            let grown = async {
                sleep(SAVE_INTERVAL).await;
                self.store.wait_for_record(job, length).await?;
                self.store.length(job).await
            };
            // After a failed read, the next round tries again.
            length = tokio::select! {
                _ = &mut finished => break,
                grown = grown => grown.unwrap_or(length),
            };
            if length >= LONG_JOURNAL {
                fold = JournalFold::read(&*self.store, job, fold).await.ok();
                self.save_statuses(&Vec::from_iter(fold.as_ref().map(JobStatus::new))).await;
            }
        }
        let last = [JobStatus::new(&JournalFold::read(&*self.store, job, fold).await?)];
        // Read the epoch before the lock: a takeover in between then voids the update.
        let epoch = self.store.epoch(job).await?;
        let idle = (!JobLock::is_held(&self.home, job)?).then(|| (job.clone(), epoch));
        let marks = self.store.mark_idle(idle.into_iter().collect());
        Ok(tokio::join!(self.save_statuses(&last), marks).1?)
    }
}

#[cfg(test)]
#[path = "status_cache_tests.rs"]
mod tests;
