//! Adds the journals' new records to the histories of their clusters. Each is read once.
use crate::history_rows::{HistoryChange, HistoryError, unreadable};
use quorate_journal::{
    FoldError, JobView, JournalEntry, Record,
    coverage::{BackupReports, ChangedBackups, JobStores, RepairCycle},
};
use quorate_ports::{JobId, StoreError};
use quorate_sql::{Connection, Lock, Statement, sql};

/// The maximum number of records that are in memory at a time.
const PAGE_SIZE: usize = 1_000;

/// The number of jobs that share one commit, if they add nothing to a history.
const BATCH_SIZE: usize = 256;

/// Reads records of a job from a number on, up to a limit.
type RecordReader<'a> = &'a dyn Fn(&JobId, u64, usize) -> Result<Vec<JournalEntry>, StoreError>;

/// Empties the queue, oldest job first. Returns a message for each journal that cannot be read; its
/// records stay in the queue.
pub(crate) fn add_queued(
    database: &mut dyn Connection,
    reader: RecordReader<'_>,
) -> Result<Vec<String>, StoreError> {
    let query = "SELECT id FROM job WHERE id IN (SELECT job FROM history_queue)
                 ORDER BY +created_at, id";
    let mut messages = Vec::new();
    let jobs = Vec::from_iter(database.query(sql!(query))?.column()?.into_iter().map(JobId));
    for batch in jobs.chunks(BATCH_SIZE) {
        let mut dequeues = Vec::new();
        for job in batch {
            match (QueuedJob { reader, job }).add(database) {
                Ok(dequeue) => dequeues.extend(dequeue),
                Err(HistoryError::Unreadable(why)) => messages
                    .push(format!("repairs and backups of job {job} are not counted: {why}")),
                Err(HistoryError::Database(error)) => return Err(error),
            }
        }
        if !dequeues.is_empty() {
            database.begin(Lock::Histories, sql!("SELECT 1"))?;
            database.commit(dequeues)?;
        }
    }
    Ok(messages)
}

/// Returns `true` for a report about backups. Writers queue these records themselves, since the
/// trigger in `cluster_histories.sql` is part of a released schema.
pub(crate) fn is_backup_report(body: &str) -> bool {
    body[..body.floor_char_boundary(80)].contains(r#""record":{"backup-reported":"#)
}

/// Adds a change that names its ring to that ring's history, if there is one.
fn add_to_named_ring(
    database: &mut dyn Connection,
    changed: &ChangedBackups,
) -> Result<(), HistoryError> {
    while let Some(mut change) = HistoryChange::of_known(database, changed.ring.as_slice())? {
        change.history.change_backups(changed);
        if change.commit(database, None)?.is_some() {
            break;
        }
    }
    Ok(())
}

struct QueuedJob<'a> {
    reader: RecordReader<'a>,
    job: &'a JobId,
}

impl QueuedJob<'_> {
    /// Returns no record if the job is being removed. Its remover has added it before.
    fn read(&self, from_seq: u64, limit: usize) -> Result<Vec<JournalEntry>, HistoryError> {
        match (self.reader)(self.job, from_seq, limit) {
            Err(StoreError::Removing(_)) => Ok(Vec::new()),
            Err(error @ StoreError::Unavailable { .. }) => Err(HistoryError::Database(error)),
            read => read.map_err(HistoryError::Unreadable),
        }
    }

    fn fold(
        &self,
        database: &dyn Connection,
        first: &JournalEntry,
        reports: &mut BackupReports,
    ) -> Result<JobView, HistoryError> {
        let invalid = |error: FoldError| unreadable(database, error);
        let (mut view, mut length) = (JobView::new(first).map_err(invalid)?, 1);
        loop {
            let page = self.read(length, PAGE_SIZE)?;
            if page.is_empty() {
                return Ok(view);
            }
            page.iter().try_for_each(|entry| view.apply(entry)).map_err(invalid)?;
            page.iter().for_each(|entry| reports.apply(&view, entry));
            length += page.len() as u64;
        }
    }

    /// Applies the records that the cycle does not have yet.
    fn advance(&self, mut cycle: RepairCycle) -> Result<RepairCycle, HistoryError> {
        loop {
            let page = self.read(cycle.next_seq, PAGE_SIZE)?;
            if page.is_empty() {
                return Ok(cycle);
            }
            page.iter().for_each(|entry| cycle.apply(entry));
        }
    }

    /// If the job has nothing to add, returns the statement that takes it from the queue.
    fn add(&self, database: &mut dyn Connection) -> Result<Option<Statement>, HistoryError> {
        let query = "SELECT seq FROM history_queue WHERE job = $1 ORDER BY seq";
        let queued: Vec<u64> = database.query(sql!(query, &self.job.0))?.column()?;
        let Some(first) = self.read(0, 1)?.pop() else { return Ok(None) };
        let Record::Created(definition) = &first.record else {
            return Err(unreadable(database, FoldError::NotCreated));
        };
        let topology = &definition.topology;
        // A job that adds hosts may replace all nodes, and only its journal links both rings.
        let needs_fold =
            BackupReports::count_for(&definition.command) || !topology.new_hosts.is_empty();
        let mut reports = BackupReports::default();
        let view = needs_fold.then(|| self.fold(database, &first, &mut reports)).transpose()?;
        for changed in &reports.changes {
            add_to_named_ring(database, changed)?;
        }
        let last_ring = view.as_ref().map(|view| view.job.topology().identity());
        let mut rings = Vec::from_iter([topology.identity()].into_iter().chain(last_ring));
        rings.retain(|ring| !ring.members.is_empty());
        let mut repairs = Vec::new();
        for seq in &queued {
            if let Some(JournalEntry { at, record: Record::Repaired { repaired, .. } }) =
                self.read(*seq, 1)?.pop()
            {
                repairs.push((repaired, at));
            }
        }
        let delete = "DELETE FROM history_queue WHERE job = $1 AND seq <= $2";
        let dequeue = sql!(delete, &self.job.0, queued.last().copied());
        let new_cycle = RepairCycle::new(definition);
        if !needs_fold && new_cycle.is_none() && repairs.is_empty() {
            return Ok(Some(dequeue));
        }
        if rings.is_empty() {
            return Ok(database.query(dequeue).map(|_| None)?);
        }
        loop {
            let mut change = HistoryChange::begin(database, &rings)?;
            if let Some(cycle) = change.history.cycles.get(self.job).or(new_cycle.as_ref()) {
                let cycle = self.advance(cycle.clone())?;
                change.history.cycles.set(cycle);
            }
            for (tables, at) in &reports.restores {
                change.history.add_restore(tables, *at);
            }
            for (repaired, at) in &repairs {
                let of_keyspace = change.repairs_of(database, &repaired.keyspace)?;
                of_keyspace.add(topology.partitioner, repaired, *at);
            }
            if let Some(view) = &view
                && let Some(backup) = reports.complete_backup(view)
            {
                change.history.add_backup(backup, &JobStores::of(&view.definition));
            }
            if let Some(drill) = &reports.drill.result {
                change.history.drills.add(drill);
            }
            for changed in reports.changes.iter().filter(|changed| changed.ring.is_none()) {
                change.history.change_backups(changed);
            }
            if change.commit(database, Some(dequeue.clone()))?.is_some() {
                return Ok(None);
            }
        }
    }
}
