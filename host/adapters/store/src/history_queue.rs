//! Adds the journals' new records to the histories of their clusters. Each is read once.
use crate::{connection_pool::CallError, history_rows::HistoryChange, journal_records::read_from};
use quorate_journal::{
    JobView, JournalEntry, Record,
    coverage::{BACKUP_COMMAND, CompleteBackup},
};
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, params};
use std::{fmt::Display, path::Path};

/// The maximum number of records that are in memory at a time.
const PAGE_SIZE: usize = 1_000;

/// The failure to add a job.
enum AddError {
    /// The journal is damaged, or a newer version wrote it. Other jobs can still be added.
    Journal(String),
    Database(CallError),
}

impl<E: Into<CallError>> From<E> for AddError {
    fn from(error: E) -> Self {
        Self::Database(error.into())
    }
}

/// Empties the queue, oldest job first. Returns a message for each journal that cannot be read; its
/// records stay in the queue.
pub(crate) fn add_queued(
    connection: &mut Connection,
    path: &Path,
) -> Result<Vec<String>, CallError> {
    let query = "SELECT id FROM job WHERE id IN (SELECT job FROM history_queue)
                 ORDER BY +created_at, id";
    let jobs: Vec<JobId> = (connection.prepare(query)?)
        .query_map([], |row| row.get(0).map(JobId))?
        .collect::<Result<_, _>>()?;
    let mut unreadable = Vec::new();
    for job in jobs {
        match (QueuedJob { path, job: &job }).add(connection) {
            Ok(()) => {}
            Err(AddError::Journal(why)) => unreadable.push(not_counted(&job, &why)),
            // The history of this job's cluster is unreadable. Other clusters have their own.
            Err(AddError::Database(CallError::Store(why))) => {
                unreadable.push(not_counted(&job, &why));
            }
            Err(AddError::Database(error)) => return Err(error),
        }
    }
    Ok(unreadable)
}

fn not_counted(job: &JobId, why: &impl Display) -> String {
    format!("repairs and backups of job {job} are not counted: {why}")
}

struct QueuedJob<'a> {
    path: &'a Path,
    job: &'a JobId,
}

impl QueuedJob<'_> {
    /// Returns no record if the job is being removed. Its remover has added it before.
    fn read(
        &self,
        connection: &Connection,
        from_seq: u64,
        limit: usize,
    ) -> Result<Vec<JournalEntry>, AddError> {
        match read_from(connection, self.path, self.job, from_seq, limit) {
            Err(CallError::Store(StoreError::Removing(_))) => Ok(Vec::new()),
            Err(CallError::Store(error)) => Err(AddError::Journal(error.to_string())),
            read => Ok(read?),
        }
    }

    fn fold(&self, connection: &Connection, first: &JournalEntry) -> Result<JobView, AddError> {
        let invalid = |error: quorate_journal::FoldError| AddError::Journal(error.to_string());
        let (mut view, mut length) = (JobView::new(first).map_err(invalid)?, 1);
        loop {
            let page = self.read(connection, length, PAGE_SIZE)?;
            if page.is_empty() {
                return Ok(view);
            }
            page.iter().try_for_each(|entry| view.apply(entry)).map_err(invalid)?;
            length += page.len() as u64;
        }
    }

    fn add(&self, connection: &mut Connection) -> Result<(), AddError> {
        let query = "SELECT seq FROM history_queue WHERE job = ?1 ORDER BY seq";
        let queued: Vec<i64> = (connection.prepare_cached(query)?)
            .query_map([&self.job.0], |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        let Some(first) = self.read(connection, 0, 1)?.pop() else { return Ok(()) };
        let Record::Created(definition) = &first.record else {
            return Err(AddError::Journal(quorate_journal::FoldError::NotCreated.to_string()));
        };
        let topology = &definition.topology;
        // A job that adds hosts may replace all nodes, and only its journal links both rings.
        let needs_fold =
            definition.command.name == BACKUP_COMMAND || !topology.new_hosts.is_empty();
        let view = needs_fold.then(|| self.fold(connection, &first)).transpose()?;
        let last_ring = view.as_ref().map(|view| view.job.topology().identity());
        let mut rings = Vec::from_iter([topology.identity()].into_iter().chain(last_ring));
        rings.retain(|ring| !ring.members.is_empty());
        let dequeue = |connection: &Connection| {
            let delete = "DELETE FROM history_queue WHERE job = ?1 AND seq <= ?2";
            connection.execute(delete, params![self.job.0, queued.last()]).map(drop)
        };
        loop {
            let mut change = HistoryChange::begin(connection, self.path, &rings)?;
            let mut has_news = needs_fold;
            for seq in &queued {
                if let Some(JournalEntry { at, record: Record::Repaired { repaired, .. } }) =
                    self.read(connection, *seq as u64, 1)?.pop()
                {
                    let repairs = change.repairs_of(connection, &repaired.keyspace)?;
                    repairs.add(topology.partitioner, &repaired, at);
                    has_news = true;
                }
            }
            if !has_news || rings.is_empty() {
                return Ok(dequeue(connection)?);
            }
            if let Some(backup) = view.as_ref().and_then(CompleteBackup::of) {
                change.history.add_backup(backup);
            }
            if change.commit(connection, |transaction| dequeue(transaction))?.is_some() {
                return Ok(());
            }
        }
    }
}
