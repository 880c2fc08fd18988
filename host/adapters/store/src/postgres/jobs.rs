//! The ports [`Store`] and [`HistoryStore`] on PostgreSQL.
use super::{
    change_poll,
    files::SharedFile,
    store::{PostgresStore, write_error},
    writer::PostgresWriter,
};
use crate::{
    HistoryEdit, HistoryStore, LATEST_JOB,
    history_queue::add_queued,
    history_rows::{edit, find, forget_after},
    job_index::only_match,
    waiters::Topic,
};
use quorate_journal::{JournalEntry, coverage::ClusterHistory, decode};
use quorate_ports::{
    Instruction, InstructionSource, IssuedInstruction, JobId, JobPosition, JournalHead,
    JournalWriter, Store, StoreError, StoreFuture, StoredSummary,
};
use quorate_ring::RingIdentity;
use quorate_sql::{FromValue, Rows, Statement, sql};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::ready,
    sync::Arc,
};
use tokio::sync::watch;

/// The most records that one statement reads or removes.
const PAGE_SIZE: usize = 5_000;

fn ids(rows: Rows) -> Result<Vec<JobId>, StoreError> {
    Ok(rows.column()?.into_iter().map(JobId).collect())
}

impl PostgresStore {
    async fn query(&self, statement: Statement) -> Result<Rows, StoreError> {
        Ok(self.shared.queries.query(statement).await?)
    }

    async fn value<T: FromValue>(&self, statement: Statement) -> Result<T, StoreError> {
        Ok(self.query(statement).await?.value()?)
    }

    /// Changes a job, if this server still leads its pool.
    async fn change(&self, job: &JobId, statement: Statement) -> Result<Rows, StoreError> {
        let written = self.shared.queries.write(vec![self.check_leader()?, statement]).await;
        written.map_err(|error| write_error(job, error))
    }

    async fn is_removing(&self, job: &JobId) -> Result<bool, StoreError> {
        self.value(sql!("SELECT EXISTS (SELECT FROM job WHERE id = $1 AND removing)", &job.0)).await
    }

    fn subscribe(&self, job: &JobId, topic: Topic) -> watch::Receiver<()> {
        let (database, waiters) = (&self.shared.queries, &self.shared.waiters);
        self.shared.poll.get_or_init(|| {
            database.runtime().spawn(change_poll::run(database.clone(), Arc::downgrade(waiters)));
        });
        waiters.subscribe(job, topic)
    }

    async fn read_page(
        &self,
        job: &JobId,
        from_seq: u64,
        limit: usize,
    ) -> Result<Vec<JournalEntry>, StoreError> {
        let query = "SELECT seq, body FROM job_record WHERE job = $1 AND seq >= $2
                     ORDER BY seq LIMIT $3";
        let rows: Vec<(u64, String)> =
            self.query(sql!(query, &job.0, from_seq, limit)).await?.all()?;
        let invalid = |seq, what: String| self.error(&format!("record {seq} of job {job}: {what}"));
        if let Some((seq, _)) = (from_seq..).zip(&rows).find(|(seq, row)| *seq != row.0) {
            return Err(match self.is_removing(job).await? {
                true => StoreError::Removing(job.clone()),
                false => invalid(seq, "it is missing".into()),
            });
        }
        let decode_all = move || {
            let decode_row = |(seq, body): (u64, String)| decode(&body).map_err(|it| (seq, it));
            rows.into_iter().map(decode_row).collect::<Result<_, _>>()
        };
        let decoded =
            tokio::task::spawn_blocking(decode_all).await.map_err(|it| self.error(&it))?;
        decoded.map_err(|(seq, error)| invalid(seq, error.to_string()))
    }
}

impl Store for PostgresStore {
    fn create<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>> {
        Box::pin(ready(PostgresWriter::open(self, job, None)))
    }

    /// Also brings the job's components and outputs into this server's home directory.
    fn take_over<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, Arc<dyn JournalWriter>> {
        Box::pin(async move {
            let raise = "UPDATE job SET epoch = epoch + 1, active = true
                         WHERE id = $1 AND NOT removing RETURNING epoch, length";
            let Some(taken) = self.change(job, sql!(raise, &job.0)).await?.first()? else {
                return Err(match self.is_removing(job).await? {
                    true => StoreError::Removing(job.clone()),
                    false => StoreError::NoSuchJob(job.0.clone()),
                });
            };
            let query = sql!("SELECT digest FROM job_component WHERE job = $1", &job.0);
            for digest in self.query(query).await?.column::<String>()? {
                self.download(SharedFile::component(self.home(), &digest)).await?;
            }
            self.align_outputs(job).await?;
            PostgresWriter::open(self, job, Some(taken))
        })
    }

    fn epoch<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, i64> {
        Box::pin(self.value(sql!("SELECT coalesce(max(epoch), 0) FROM job WHERE id = $1", &job.0)))
    }

    fn contains<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, bool> {
        Box::pin(self.value(sql!("SELECT EXISTS (SELECT FROM job WHERE id = $1)", &job.0)))
    }

    fn find<'a>(&'a self, prefix: &'a str) -> StoreFuture<'a, JobId> {
        Box::pin(async move {
            let query = "SELECT id, removing FROM job WHERE id >= $1 AND id < $2
                         ORDER BY created_at, id";
            let matches = self.query(sql!(query, prefix, format!("{prefix}{}", char::MAX))).await?;
            let mut matches: Vec<(String, bool)> = matches.all()?;
            if matches.iter().any(|(id, _)| id == prefix) {
                matches.retain(|(id, _)| id == prefix);
            } else if prefix == LATEST_JOB {
                let newest = self.newest_jobs(None, 1).await?;
                matches = newest.into_iter().map(|position| (position.job.0, false)).collect();
            }
            let with = |is_removing: bool| {
                matches
                    .iter()
                    .filter(|it| it.1 == is_removing)
                    .map(|it| JobId(it.0.clone()))
                    .collect()
            };
            only_match(prefix, with(false), with(true))
        })
    }

    fn newest_jobs(
        &self,
        before: Option<JobPosition>,
        limit: usize,
    ) -> StoreFuture<'_, Vec<JobPosition>> {
        Box::pin(async move {
            let (at, id) = before.map_or((u64::MAX, String::new()), |it| (it.created_at, it.job.0));
            let query = "SELECT created_at, id FROM job WHERE (created_at, id) < ($1, $2)
                         AND NOT removing ORDER BY created_at DESC, id DESC LIMIT $3";
            let rows = self.query(sql!(query, at, id, limit)).await?.all()?;
            let position = |(created_at, id)| JobPosition { created_at, job: JobId(id) };
            Ok(rows.into_iter().map(position).collect())
        })
    }

    fn jobs_without_summary_prefix(&self, prefix: String) -> StoreFuture<'_, Vec<JobId>> {
        let query = "SELECT id FROM job LEFT JOIN summary ON summary.job = id
                     WHERE starts_with(body, $1) IS NOT TRUE AND NOT removing
                     ORDER BY created_at, id";
        Box::pin(async move { ids(self.query(sql!(query, prefix)).await?) })
    }

    fn active_jobs(&self) -> StoreFuture<'_, Vec<(JobId, i64)>> {
        Box::pin(async move {
            let query = "SELECT id, epoch FROM job WHERE active AND NOT removing
                         ORDER BY created_at, id";
            let rows = self.query(sql!(query)).await?.all()?;
            Ok(rows.into_iter().map(|(id, epoch)| (JobId(id), epoch)).collect())
        })
    }

    fn mark_idle(&self, jobs: Vec<(JobId, i64)>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            // One at a time, so that no two transactions wait for each other's rows.
            for (job, epoch) in jobs {
                let update = "UPDATE job SET active = false WHERE id = $1 AND epoch = $2";
                self.query(sql!(update, job.0, epoch)).await?;
            }
            Ok(())
        })
    }

    fn read_from<'a>(
        &'a self,
        job: &'a JobId,
        from_seq: u64,
        limit: usize,
    ) -> StoreFuture<'a, Vec<JournalEntry>> {
        Box::pin(async move {
            let mut records = Vec::new();
            loop {
                let wanted = PAGE_SIZE.min(limit - records.len());
                let page = self.read_page(job, from_seq + records.len() as u64, wanted).await?;
                let is_last = page.len() < wanted;
                records.extend(page);
                if is_last || records.len() == limit {
                    return Ok(records);
                }
            }
        })
    }

    fn length<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, u64> {
        Box::pin(self.value(sql!("SELECT coalesce(max(length), 0) FROM job WHERE id = $1", &job.0)))
    }

    fn wait_for_record<'a>(&'a self, job: &'a JobId, seq: u64) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let mut wakeups = self.subscribe(job, Topic::Records);
            while self.length(job).await? <= seq {
                wakeups.changed().await.map_err(|error| self.error(&error))?;
            }
            Ok(())
        })
    }

    fn heads<'a>(&'a self, jobs: &'a [JobId]) -> StoreFuture<'a, BTreeMap<JobId, JournalHead>> {
        Box::pin(async move {
            let query = "SELECT id, job.length, summary.length, body
                         FROM job LEFT JOIN summary ON summary.job = id WHERE id = ANY($1)";
            let wanted = Vec::from_iter(jobs.iter().map(|job| job.0.clone()));
            let head = |(id, length, folded, text): (_, _, Option<_>, _)| {
                let summary = folded.zip(text).map(|(length, text)| StoredSummary { length, text });
                (JobId(id), JournalHead { length, summary })
            };
            Ok(self.query(sql!(query, wanted)).await?.all()?.into_iter().map(head).collect())
        })
    }

    fn save_summaries(&self, summaries: Vec<(JobPosition, StoredSummary)>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            // The time of creation tells the job from a later one with the same id.
            let upsert = "INSERT INTO summary SELECT id, $3, $4 FROM job
                          WHERE id = $1 AND created_at = $2 AND length >= $3
                          ON CONFLICT (job) DO UPDATE SET length = $3, body = $4
                          WHERE summary.length <= $3";
            let mut summaries = summaries;
            // Concurrent transactions must lock their rows in the same order.
            summaries.sort_by(|one, other| one.0.job.cmp(&other.0.job));
            let save = |(at, it): (JobPosition, StoredSummary)| {
                sql!(upsert, at.job.0, at.created_at, it.length, it.text)
            };
            self.shared.queries.write(summaries.into_iter().map(save).collect()).await?;
            Ok(())
        })
    }

    fn instruct<'a>(
        &'a self,
        job: &'a JobId,
        answered: u64,
        by: &'a str,
        at: u64,
        instruction: Instruction,
    ) -> StoreFuture<'a, IssuedInstruction> {
        Box::pin(async move {
            let text = serde_json::to_string(&instruction).map_err(|error| self.error(&error))?;
            let insert = "WITH next AS (
                              UPDATE job SET last_instruction = greatest(last_instruction, $2) + 1
                              WHERE id = $1 RETURNING last_instruction)
                          INSERT INTO instruction SELECT $1, last_instruction, $3, $4, $5 FROM next
                          RETURNING id";
            let inserted = self.change(job, sql!(insert, &job.0, answered, at, by, text)).await?;
            let (id,) = inserted.first()?.ok_or_else(|| StoreError::NoSuchJob(job.0.clone()))?;
            self.shared.waiters.wake(job, Topic::Instructions);
            Ok(IssuedInstruction { id, at, by: by.into(), instruction })
        })
    }

    fn instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> StoreFuture<'a, Vec<IssuedInstruction>> {
        Box::pin(async move {
            let query = "SELECT id, at, by, what FROM instruction WHERE job = $1 AND id > $2
                         ORDER BY id";
            let parse = |(id, at, by, text): (u64, _, _, String)| {
                let instruction = serde_json::from_str(&text).map_err(|error| {
                    self.error(&format!("cannot read request {id} for job {job}: {error}"))
                })?;
                Ok(IssuedInstruction { id, at, by, instruction })
            };
            self.query(sql!(query, &job.0, above)).await?.all()?.into_iter().map(parse).collect()
        })
    }

    fn begin_removal<'a>(&'a self, job: &'a JobId, epoch: i64) -> StoreFuture<'a, bool> {
        Box::pin(async move {
            let mark = "UPDATE job SET removing = true WHERE id = $1 AND epoch = $2 RETURNING id";
            Ok(!self.change(job, sql!(mark, &job.0, epoch)).await?.0.is_empty())
        })
    }

    fn remove<'a>(&'a self, job: &'a JobId) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            // Its repairs and its backup outlive the job. An unreadable journal has none to keep.
            self.update_histories().await?;
            let mark = "UPDATE job SET removing = true WHERE id = $1 RETURNING length";
            let (length,) = self.change(job, sql!(mark, &job.0)).await?.first()?.unwrap_or((0,));
            for start in (0..length).step_by(PAGE_SIZE) {
                let delete = "DELETE FROM job_record WHERE job = $1 AND seq < $2";
                self.change(job, sql!(delete, &job.0, start + PAGE_SIZE as u64)).await?;
            }
            self.change(job, sql!("DELETE FROM job WHERE id = $1", &job.0)).await.map(drop)
        })
    }

    fn jobs_being_removed(&self) -> StoreFuture<'_, Vec<JobId>> {
        let query = sql!("SELECT id FROM job WHERE removing ORDER BY id");
        Box::pin(async move { ids(self.query(query).await?) })
    }

    fn used_components(&self) -> StoreFuture<'_, BTreeSet<String>> {
        let query = sql!("SELECT DISTINCT digest FROM job_component");
        Box::pin(async move { Ok(self.query(query).await?.column()?.into_iter().collect()) })
    }
}

impl InstructionSource for PostgresStore {
    fn next_instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> StoreFuture<'a, Vec<IssuedInstruction>> {
        Box::pin(async move {
            let mut wakeups = self.subscribe(job, Topic::Instructions);
            loop {
                let found = self.instructions(job, above).await?;
                if !found.is_empty() {
                    return Ok(found);
                }
                wakeups.changed().await.map_err(|error| self.error(&error))?;
            }
        })
    }
}

impl HistoryStore for PostgresStore {
    fn update_histories(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(self.transfer(|store, connection| {
            let read = |job: &JobId, from_seq, limit| {
                store.shared.queries.block_on(store.read_from(job, from_seq, limit))
            };
            add_queued(connection, &read)
        }))
    }

    fn history(&self, ring: RingIdentity) -> StoreFuture<'_, Option<ClusterHistory>> {
        Box::pin(self.transfer(|_, connection| Ok(find(connection, &[ring])?.map(|it| it.1))))
    }

    fn edit_history(
        &self,
        ring: RingIdentity,
        how: HistoryEdit,
    ) -> StoreFuture<'_, ClusterHistory> {
        Box::pin(self.transfer(move |_, connection| Ok(edit(connection, ring, &how)?)))
    }

    fn forget_after(&self, ring: RingIdentity, now: u64) -> StoreFuture<'_, ClusterHistory> {
        Box::pin(self.transfer(move |_, connection| Ok(forget_after(connection, ring, now)?)))
    }
}
