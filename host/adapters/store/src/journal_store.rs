//! Stores all journals in one SQLite database. A single writer thread commits concurrent appends
//! together.
use crate::{
    database_schema::{BUSY_TIMEOUT, connect, make_private, sqlite_error},
    home::{Home, storage_error},
    journal_owner::{FIRST_EPOCH, append_refusal, disown, job_exists, mark_removing, raise_epoch},
};
use quorate_journal::{JournalEntry, Record, encode};
use quorate_ports::{BoxFuture, JobId, Store, StoreError};
use rusqlite::{Connection, TransactionBehavior, params};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    thread::JoinHandle,
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};

/// Most appends in one transaction.
const MAX_GROUP_SIZE: usize = 512;

/// How long an append waits for another writing process before it reports the database as
/// unavailable.
const APPEND_BUSY_TIMEOUT: Duration = Duration::from_secs(1);

/// How many records are removed in one transaction, which limits the delay of concurrent appends.
const REMOVAL_BATCH_SIZE: usize = 1_000;

/// The pause between two batches, in which other writers get their turn.
const REMOVAL_PAUSE: Duration = Duration::from_millis(10);

/// The name that stands for the job that was last created or imported on this machine.
pub const LATEST_JOB: &str = "last";

/// Lists the jobs in the order of their arrival: the latest import, or else the creation. An
/// `adopted` record with `before` undoes an export and is no import. Beside `max`, SQLite takes
/// `at` from the row that has the maximum.
const JOBS_BY_ARRIVAL: &str = "
    SELECT job FROM (
        SELECT job, at, max(seq) FROM record
        WHERE seq = 0 OR CASE WHEN instr(body, '\"adopted\"') AND json_valid(body) THEN
            json_type(body, '$.record.adopted') IS NOT NULL
            AND json_extract(body, '$.record.adopted.before') IS NULL
        END
        GROUP BY job
    ) ORDER BY at, job";

type AppendReply = oneshot::Sender<Result<(), StoreError>>;

struct AppendRequest {
    job: JobId,
    /// The epoch that this process knows; `None` if the records create the job.
    epoch: Option<i64>,
    lines: Vec<(u64, String)>,
    done: AppendReply,
}

/// The journals of all jobs.
pub struct SqliteStore {
    pub(crate) path: PathBuf,
    writer: Option<mpsc::UnboundedSender<AppendRequest>>,
    thread: Option<JoinHandle<()>>,
    /// The epochs of the jobs that this process made or took over.
    epochs: Mutex<BTreeMap<JobId, i64>>,
}

impl SqliteStore {
    /// Opens the database, and makes it where it doesn't exist.
    ///
    /// # Errors
    /// It can't be opened, or a newer version wrote it.
    pub fn open(home: &Home) -> Result<Self, StoreError> {
        let path = home.database();
        make_private(&path).map_err(|e| storage_error(&path, &e))?;
        let connection = connect(&path, APPEND_BUSY_TIMEOUT)?;
        let (sender, receiver) = mpsc::unbounded_channel();
        let thread = std::thread::Builder::new()
            .name("journal".into())
            .spawn({
                let path = path.clone();
                move || write_loop(connection, &path, receiver)
            })
            .map_err(|e| storage_error(&path, &e))?;
        let (writer, thread) = (Some(sender), Some(thread));
        Ok(Self { path, writer, thread, epochs: Mutex::default() })
    }

    pub(crate) fn connect(&self) -> Result<Connection, StoreError> {
        connect(&self.path, BUSY_TIMEOUT)
    }

    pub(crate) fn error_mapper(&self) -> impl Fn(rusqlite::Error) -> StoreError + '_ {
        |error| sqlite_error(&self.path, &error)
    }

    fn epochs(&self) -> MutexGuard<'_, BTreeMap<JobId, i64>> {
        self.epochs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns all jobs, oldest first, except those that are being removed.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn jobs(&self) -> Result<Vec<JobId>, StoreError> {
        self.query_ids(
            "SELECT job FROM record WHERE seq = 0
             AND job NOT IN (SELECT job FROM owner WHERE removing = 1) ORDER BY at, job",
        )
    }

    /// Returns the jobs whose removal has started and not finished. Some still have all their
    /// records.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn jobs_being_removed(&self) -> Result<Vec<JobId>, StoreError> {
        self.query_ids("SELECT job FROM owner WHERE removing = 1 ORDER BY job")
    }

    /// Digests of the components that any job names.
    ///
    /// # Errors
    /// The database can't be read.
    pub fn used_components(&self) -> Result<BTreeSet<String>, StoreError> {
        let connection = self.connect()?;
        let mut query = connection
            .prepare(
                "SELECT json_extract(body, '$.record.created.command.digest'),
                        json_extract(body, '$.record.created.strategy.digest')
                 FROM record WHERE seq = 0
                 UNION ALL
                 SELECT json_extract(body, '$.record.\"component-replaced\".digest'), NULL
                 FROM record WHERE instr(body, '\"component-replaced\"') AND json_valid(body)",
            )
            .map_err(self.error_mapper())?;
        let digests = |row: &rusqlite::Row<'_>| Ok([row.get(0)?, row.get(1)?]);
        let rows = query.query_map([], digests).map_err(self.error_mapper())?;
        let rows: Vec<[Option<String>; 2]> =
            rows.collect::<Result<_, _>>().map_err(self.error_mapper())?;
        Ok(rows.into_iter().flatten().flatten().collect())
    }

    fn query_ids(&self, query: &str) -> Result<Vec<JobId>, StoreError> {
        let connection = self.connect()?;
        let mut query = connection.prepare(query).map_err(self.error_mapper())?;
        let rows = query.query_map([], |row| row.get(0).map(JobId)).map_err(self.error_mapper())?;
        rows.collect::<Result<_, _>>().map_err(self.error_mapper())
    }

    /// Whether a job's removal was begun and not ended.
    ///
    /// # Errors
    /// The database can't be read.
    pub fn is_removing(&self, job: &JobId) -> Result<bool, StoreError> {
        Ok(self.jobs_being_removed()?.contains(job))
    }

    /// Returns `true` if anything is stored under this id, even a job that is being removed.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn contains(&self, job: &JobId) -> Result<bool, StoreError> {
        job_exists(&self.connect()?, job).map_err(self.error_mapper())
    }

    /// Returns the one job whose id starts with `prefix`. `last` names the job that was last
    /// created or imported, unless a job has exactly that id.
    ///
    /// # Errors
    /// No job or several match, or the job is being removed.
    pub fn find(&self, prefix: &str) -> Result<JobId, StoreError> {
        let mut found = self.jobs()?;
        // Query these second, so that a removal that starts meanwhile cannot hide its job.
        let removing = self.jobs_being_removed()?;
        found.retain(|job| !removing.contains(job));
        let is_an_id = found.iter().chain(&removing).any(|job| job.0 == prefix);
        if prefix == LATEST_JOB && !is_an_id {
            let latest =
                self.query_ids(JOBS_BY_ARRIVAL)?.into_iter().rfind(|job| found.contains(job));
            return latest.ok_or_else(|| StoreError::NoSuchJob(prefix.to_owned()));
        }
        found.extend(removing.iter().cloned());
        found.retain(|job| job.0.starts_with(prefix));
        let found = match (found.len(), found.iter().position(|job| job.0 == prefix)) {
            (_, Some(exact)) => found.swap_remove(exact),
            (1, None) => found.swap_remove(0),
            (0, None) => return Err(StoreError::NoSuchJob(prefix.to_owned())),
            _ => {
                return Err(StoreError::Ambiguous {
                    prefix: prefix.to_owned(),
                    jobs: found.into_iter().map(|job| job.0).collect(),
                });
            }
        };
        match removing.contains(&found) {
            true => Err(StoreError::Removing(found)),
            false => Ok(found),
        }
    }

    /// Makes this process the owner of a job. Appends of the previous owner are refused from now
    /// on.
    ///
    /// # Errors
    /// There is no such job, it is being removed, or the database cannot be written.
    pub fn take_over(&self, job: &JobId) -> Result<(), StoreError> {
        let mut connection = self.connect()?;
        let epoch = raise_epoch(&mut connection, job).map_err(self.error_mapper())?;
        match epoch {
            Some(epoch) => self.epochs().insert(job.clone(), epoch),
            None if self.is_removing(job)? => return Err(StoreError::Removing(job.clone())),
            None => return Err(StoreError::NoSuchJob(job.0.clone())),
        };
        Ok(())
    }

    /// Returns the job's epoch, which rises with each takeover.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn epoch(&self, job: &JobId) -> Result<i64, StoreError> {
        let connection = self.connect()?;
        let query = "SELECT coalesce(max(epoch), 0) FROM owner WHERE job = ?1";
        connection.query_row(query, [&job.0], |row| row.get(0)).map_err(self.error_mapper())
    }

    /// Starts a job's removal, unless the job was taken over since this `epoch`. From here on
    /// nobody can take it over or append to it. Its records stay readable until
    /// [`remove`](Self::remove). Returns `true` if the removal has started.
    ///
    /// # Errors
    /// The database cannot be written.
    pub fn begin_removal(&self, job: &JobId, epoch: i64) -> Result<bool, StoreError> {
        mark_removing(&self.connect()?, job, Some(epoch)).map_err(self.error_mapper())
    }

    /// Removes a job's journal in batches. From the first step on, the job no longer exists and
    /// nobody can append to it.
    ///
    /// # Errors
    /// The database cannot be written. The job then stays among the
    /// [`jobs_being_removed`](Self::jobs_being_removed).
    pub fn remove(&self, job: &JobId) -> Result<(), StoreError> {
        let mut connection = self.connect()?;
        disown(&mut connection, job).map_err(self.error_mapper())?;
        while remove_batch(&connection, job).map_err(self.error_mapper())? == REMOVAL_BATCH_SIZE {
            std::thread::sleep(REMOVAL_PAUSE);
        }
        for table in ["instruction", "owner"] {
            let rest = format!("DELETE FROM {table} WHERE job = ?1");
            connection.execute(&rest, [&job.0]).map_err(self.error_mapper())?;
        }
        Ok(())
    }

    /// All records of a job, oldest first; of one that is being removed, what is left of them.
    ///
    /// # Errors
    /// There is no such job, or a record can't be read.
    pub fn read(&self, job: &JobId) -> Result<Vec<JournalEntry>, StoreError> {
        let records = self.follow(job)?.read_new()?;
        if records.is_empty() {
            return Err(StoreError::NoSuchJob(job.0.clone()));
        }
        Ok(records)
    }
}

impl Drop for SqliteStore {
    fn drop(&mut self) {
        self.writer.take();
        if let Some(thread) = self.thread.take() {
            // A panic of the writer has already been reported to everyone who waited for it.
            let _ = thread.join();
        }
    }
}

impl Store for SqliteStore {
    fn append<'a>(
        &'a self,
        job: &'a JobId,
        records: Vec<JournalEntry>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let to_error = |what: &dyn std::fmt::Display| storage_error(&self.path, what);
            let creates = |record: &JournalEntry| matches!(record.record, Record::Created(_));
            if records.iter().skip(1).any(creates) {
                return Err(StoreError::Exists(job.clone()));
            }
            let epoch = match records.first().is_some_and(creates) {
                true => None,
                false => {
                    let known = self.epochs().get(job).copied();
                    Some(known.ok_or_else(|| StoreError::OwnershipLost(job.clone()))?)
                }
            };
            let lines = records
                .iter()
                .map(|record| Ok((record.at, encode(record).map_err(|e| to_error(&e))?)))
                .collect::<Result<_, StoreError>>()?;
            let (done, written) = oneshot::channel();
            let append = AppendRequest { job: job.clone(), epoch, lines, done };
            let sent = self.writer.as_ref().is_some_and(|writer| writer.send(append).is_ok());
            if !sent {
                return Err(to_error(&"the journal's writer thread has stopped"));
            }
            let written = written
                .await
                .unwrap_or_else(|_| Err(to_error(&"the journal's writer thread has stopped")));
            if written.is_ok() && epoch.is_none() {
                self.epochs().insert(job.clone(), FIRST_EPOCH);
            }
            written
        })
    }
}

fn write_loop(
    mut connection: Connection,
    path: &Path,
    mut receiver: mpsc::UnboundedReceiver<AppendRequest>,
) {
    let mut group = Vec::with_capacity(MAX_GROUP_SIZE);
    while receiver.blocking_recv_many(&mut group, MAX_GROUP_SIZE) > 0 {
        let mut results = write_group(&mut connection, &group)
            .map_err(|e| sqlite_error(path, &e))
            .map(Vec::into_iter);
        for append in group.drain(..) {
            let result = match &mut results {
                Ok(results) => results.next().unwrap_or(Ok(())),
                Err(error) => Err(error.clone()),
            };
            // The caller may be gone; the records are written all the same.
            let _ = append.done.send(result);
        }
    }
}

/// Writes a group of appends in one transaction, skipping those that are refused. Returns the
/// result of each.
fn write_group(
    connection: &mut Connection,
    group: &[AppendRequest],
) -> rusqlite::Result<Vec<Result<(), StoreError>>> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let mut results = Vec::with_capacity(group.len());
    {
        let mut insert = transaction.prepare(
            "INSERT INTO record (job, seq, at, body)
             VALUES (?1, (SELECT coalesce(max(seq) + 1, 0) FROM record WHERE job = ?1), ?2, ?3)",
        )?;
        for append in group {
            let refused = append_refusal(&transaction, &append.job, append.epoch)?;
            if refused.is_none() {
                for (at, body) in &append.lines {
                    insert.execute(params![append.job.0, *at as i64, body])?;
                }
            }
            results.push(refused.map_or(Ok(()), Err));
        }
    }
    transaction.commit()?;
    Ok(results)
}

/// Removes one batch of records, and returns how many it removed.
fn remove_batch(connection: &Connection, job: &JobId) -> rusqlite::Result<usize> {
    connection.execute(
        "DELETE FROM record WHERE job = ?1 AND seq IN
         (SELECT seq FROM record WHERE job = ?1 ORDER BY seq LIMIT ?2)",
        params![job.0, REMOVAL_BATCH_SIZE as i64],
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::ClusterFixture;
    use quorate_schedule::Policy;

    fn home() -> (tempfile::TempDir, Home) {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        (dir, home)
    }

    fn warning(at: u64) -> JournalEntry {
        JournalEntry { at, record: Record::Warning { text: format!("at {at}") } }
    }

    fn created(at: u64) -> JournalEntry {
        let cluster = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1");
        let created = quorate_fixtures::created_record(cluster.topology(), Policy::default());
        JournalEntry { at, record: Record::Created(Box::new(created)) }
    }

    fn times(store: &SqliteStore, job: &JobId) -> Vec<u64> {
        store.read(job).unwrap().iter().map(|record| record.at).collect()
    }

    #[tokio::test]
    async fn records_are_read_in_append_order() {
        let (_dir, home) = home();
        let (one, two) = (JobId("aa1".into()), JobId("aa2".into()));
        {
            let store = SqliteStore::open(&home).unwrap();
            store.append(&one, vec![created(0)]).await.unwrap();
            store.append(&two, vec![created(0)]).await.unwrap();
            for at in 1..50 {
                let both = tokio::join!(
                    store.append(&one, vec![warning(at), warning(1000 + at)]),
                    store.append(&two, vec![warning(at)])
                );
                both.0.unwrap();
                both.1.unwrap();
            }
        }
        let store = SqliteStore::open(&home).unwrap();
        let pairs = (1..50).flat_map(|at| [at, 1000 + at]);
        let expected: Vec<_> = [0].into_iter().chain(pairs).collect();
        assert_eq!(times(&store, &one), expected);
        assert_eq!(store.jobs().unwrap(), [one.clone(), two]);
        assert_eq!(store.find("aa1").unwrap(), one);
        assert!(matches!(store.find("aa"), Err(StoreError::Ambiguous { .. })));
        assert!(matches!(store.find("b"), Err(StoreError::NoSuchJob(_))));
        store.remove(&one).unwrap();
        assert!(matches!(store.read(&one), Err(StoreError::NoSuchJob(_))));
        assert_eq!(store.read(&JobId("aa2".into())).unwrap().len(), 50);
    }

    #[tokio::test]
    async fn jobs_are_listed_by_creation_time() {
        let (_dir, home) = home();
        let store = SqliteStore::open(&home).unwrap();
        let jobs = [JobId("zz".into()), JobId("aa".into()), JobId("OPS-1".into())];
        for (at, job) in (1..).zip(&jobs) {
            store.append(job, vec![created(at)]).await.unwrap();
        }
        assert_eq!(store.jobs().unwrap(), jobs);
    }

    #[tokio::test]
    async fn last_is_newest_job_unless_it_is_an_id() {
        let (_dir, home) = home();
        let store = SqliteStore::open(&home).unwrap();
        assert_eq!(store.find("last"), Err(StoreError::NoSuchJob("last".into())));
        for (at, id, found) in
            [(1, "lastweek", "lastweek"), (2, "aa", "aa"), (3, "last", "last"), (4, "bb", "last")]
        {
            store.append(&JobId(id.into()), vec![created(at)]).await.unwrap();
            assert_eq!(store.find("last").unwrap().0, found);
        }
    }

    #[tokio::test]
    async fn concurrent_job_creation_has_one_winner() {
        let (_dir, home) = home();
        let (one, two) = (SqliteStore::open(&home).unwrap(), SqliteStore::open(&home).unwrap());
        let job = JobId("weekly".into());
        // Both looked, and found nothing.
        assert!(!one.contains(&job).unwrap() && !two.contains(&job).unwrap());
        let made = tokio::join!(
            one.append(&job, vec![created(1), warning(2)]),
            two.append(&job, vec![created(1), warning(2)])
        );
        let (first, second) = match made {
            (Ok(()), Err(error)) => (&one, (&two, error)),
            (Err(error), Ok(())) => (&two, (&one, error)),
            other => panic!("{other:?}"),
        };
        assert_eq!(second.1, StoreError::Exists(job.clone()));
        assert!(second.1.to_string().contains("weekly"));
        assert_eq!(times(first, &job), [1, 2]);
        // The other one owns nothing of it, and the first goes on.
        let error = second.0.append(&job, vec![warning(3)]).await.unwrap_err();
        assert_eq!(error, StoreError::OwnershipLost(job.clone()));
        first.append(&job, vec![warning(4)]).await.unwrap();
        let again = first.append(&job, vec![warning(5), created(5)]).await.unwrap_err();
        assert_eq!(again, StoreError::Exists(job.clone()));
        assert_eq!(times(first, &job), [1, 2, 4]);
    }

    #[tokio::test]
    async fn deposed_process_cannot_append() {
        let (_dir, home) = home();
        let (old, new) = (SqliteStore::open(&home).unwrap(), SqliteStore::open(&home).unwrap());
        let (job, other) = (JobId("aa".into()), JobId("bb".into()));
        old.append(&job, vec![created(1)]).await.unwrap();
        old.append(&other, vec![created(1)]).await.unwrap();
        new.take_over(&job).unwrap();
        // The append to the job that it still owns succeeds, although both are in one group.
        let both =
            tokio::join!(old.append(&job, vec![warning(2)]), old.append(&other, vec![warning(2)]));
        assert_eq!(both.0, Err(StoreError::OwnershipLost(job.clone())));
        assert_eq!(both.1, Ok(()));
        new.append(&job, vec![warning(3)]).await.unwrap();
        // Each that takes it over deposes the one before.
        old.take_over(&job).unwrap();
        old.append(&job, vec![warning(4)]).await.unwrap();
        let deposed = new.append(&job, vec![warning(5)]).await.unwrap_err();
        assert_eq!(deposed, StoreError::OwnershipLost(job.clone()));
        assert_eq!(times(&new, &job), [1, 3, 4]);
        assert_eq!(times(&new, &other), [1, 2]);
        // Removing it deposes as well: a journal never begins anew without a creation.
        new.remove(&job).unwrap();
        let removed = old.append(&job, vec![warning(6)]).await.unwrap_err();
        assert_eq!(removed, StoreError::OwnershipLost(job.clone()));
        assert_eq!(old.take_over(&job), Err(StoreError::NoSuchJob("aa".into())));
        old.append(&job, vec![created(7)]).await.unwrap();
        assert_eq!(times(&old, &job), [7]);
    }

    #[tokio::test]
    async fn busy_database_is_unavailable_not_broken() {
        let (_dir, home) = home();
        let store = SqliteStore::open(&home).unwrap();
        let job = JobId("aa".into());
        store.append(&job, vec![created(1)]).await.unwrap();
        // As a shell with an open transaction does it.
        let other = Connection::open(home.database()).unwrap();
        other.execute_batch("BEGIN IMMEDIATE").unwrap();
        let error = store.append(&job, vec![warning(2)]).await.unwrap_err();
        assert!(matches!(&error, StoreError::Unavailable { .. }), "{error:?}");
        assert!(error.to_string().contains("locked"), "{error}");
        other.execute_batch("ROLLBACK").unwrap();
        store.append(&job, vec![warning(3)]).await.unwrap();
        assert_eq!(times(&store, &job), [1, 3]);
    }

    #[tokio::test]
    async fn large_job_is_removed_in_batches() {
        let (_dir, home) = home();
        let store = SqliteStore::open(&home).unwrap();
        let (job, other) = (JobId("aa".into()), JobId("bb".into()));
        store.append(&other, vec![created(0)]).await.unwrap();
        store.append(&job, vec![created(0)]).await.unwrap();
        store.append(&job, (1..=2_500).map(warning).collect()).await.unwrap();
        let mut connection = store.connect().unwrap();
        disown(&mut connection, &job).unwrap();
        // From here on there is no such job, for nobody; nor can another have its id.
        assert_eq!(store.jobs().unwrap(), std::slice::from_ref(&other));
        assert_eq!(store.jobs_being_removed().unwrap(), std::slice::from_ref(&job));
        let appended = store.append(&job, vec![warning(1)]).await;
        assert_eq!(appended, Err(StoreError::OwnershipLost(job.clone())));
        let made = store.append(&job, vec![created(1)]).await;
        assert_eq!(made, Err(StoreError::Exists(job.clone())));
        assert!(store.take_over(&job).is_err() && store.contains(&job).unwrap());
        // An earlier version reads what is left, and finds no job in it.
        assert_eq!(times(&store, &job)[0], 1);
        assert_eq!(remove_batch(&connection, &job).unwrap(), 1_000);
        // The next removal finishes it.
        store.remove(&job).unwrap();
        assert!(!store.contains(&job).unwrap());
        assert!(store.jobs_being_removed().unwrap().is_empty());
        assert_eq!(times(&store, &other), [0]);
    }

    #[tokio::test]
    async fn job_being_removed_is_readable_and_unowned() {
        let (_dir, home) = home();
        let store = SqliteStore::open(&home).unwrap();
        let (job, other) = (JobId("aa1".into()), JobId("aa2".into()));
        for made in [&job, &other] {
            store.append(made, vec![created(0), warning(1)]).await.unwrap();
        }
        // Somebody took it over after this was read.
        let before = store.epoch(&job).unwrap();
        store.take_over(&job).unwrap();
        assert!(!store.begin_removal(&job, before).unwrap());
        store.append(&job, vec![warning(2)]).await.unwrap();
        assert!(store.begin_removal(&job, store.epoch(&job).unwrap()).unwrap());
        let removing = StoreError::Removing(job.clone());
        assert_eq!(removing.to_string(), "job aa1 is being removed");
        assert_eq!(store.find("aa1"), Err(removing.clone()));
        assert_eq!(store.take_over(&job), Err(removing));
        assert!(matches!(store.find("aa"), Err(StoreError::Ambiguous { .. })));
        assert_eq!(store.find("aa2"), Ok(other.clone()));
        let appended = store.append(&job, vec![warning(2)]).await;
        assert_eq!(appended, Err(StoreError::OwnershipLost(job.clone())));
        assert_eq!(store.jobs().unwrap(), std::slice::from_ref(&other));
        assert_eq!(store.jobs_being_removed().unwrap(), std::slice::from_ref(&job));
        assert!(store.is_removing(&job).unwrap() && !store.is_removing(&other).unwrap());
        // The process that finishes the removal can still read which nodes the job used.
        assert_eq!(times(&store, &job), [0, 1, 2]);
        store.remove(&job).unwrap();
        assert_eq!(store.find("aa1"), Err(StoreError::NoSuchJob("aa1".into())));
    }

    /// As the first version made it.
    const VERSION_1: &str = "
    CREATE TABLE IF NOT EXISTS record (
        job  TEXT    NOT NULL,
        seq  INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        body TEXT    NOT NULL,
        PRIMARY KEY (job, seq)
    ) WITHOUT ROWID, STRICT;
    PRAGMA user_version = 1;";

    #[tokio::test]
    async fn migrates_first_schema_version_without_loss() {
        let (_dir, home) = home();
        let old = Connection::open(home.database()).unwrap();
        old.pragma_update(None, "journal_mode", "WAL").unwrap();
        old.execute_batch(VERSION_1).unwrap();
        let jobs = [JobId("aa".into()), JobId("bb".into())];
        let mut written = BTreeMap::new();
        for (job, many) in jobs.iter().zip([3_u64, 300]) {
            let records: Vec<JournalEntry> =
                [created(0)].into_iter().chain((1..many).map(warning)).collect();
            for (seq, record) in records.iter().enumerate() {
                let values = params![job.0, seq as i64, record.at as i64, encode(record).unwrap()];
                old.execute("INSERT INTO record VALUES (?1, ?2, ?3, ?4)", values).unwrap();
            }
            written.insert(job.clone(), records);
        }
        drop(old);
        for _ in 0..2 {
            let store = SqliteStore::open(&home).unwrap();
            assert_eq!(store.jobs().unwrap(), jobs);
            for job in &jobs {
                assert_eq!(&store.read(job).unwrap(), &written[job]);
            }
        }
        let store = SqliteStore::open(&home).unwrap();
        let version: i64 = store
            .connect()
            .unwrap()
            .query_row("PRAGMA user_version", [], |row| row.get(0))
            .unwrap();
        assert_eq!(version, 3);
        let made = store.append(&jobs[0], vec![created(9)]).await;
        assert_eq!(made, Err(StoreError::Exists(jobs[0].clone())));
        assert!(store.append(&jobs[0], vec![warning(9)]).await.is_err());
        store.take_over(&jobs[0]).unwrap();
        store.append(&jobs[0], vec![warning(9)]).await.unwrap();
        assert_eq!(times(&store, &jobs[0]), [0, 1, 2, 9]);
    }
}
