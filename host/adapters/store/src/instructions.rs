//! Instructions for jobs: left by any process, read by the one that runs the job.
use crate::{SqliteStore, database::fault, home::storage};
use quorate_ports::{BoxFuture, Control, Instructed, Instruction, JobId, StoreError};
use rusqlite::{Connection, OptionalExtension, TransactionBehavior, params};
use std::{path::Path, time::Duration};

/// How often somebody looks whether there are new ones: who gives one waits for its answer.
const GLANCE: Duration = Duration::from_millis(200);

impl SqliteStore {
    /// Leaves an instruction for a job: `by` whom, and `at` which time in milliseconds since 1970.
    /// Its number is above `answered`, the newest that the job's journal knows.
    ///
    /// # Errors
    /// There is no such job any more, or the database can't be written.
    pub fn instruct(
        &self,
        job: &JobId,
        answered: u64,
        by: &str,
        at: u64,
        what: Instruction,
    ) -> Result<Instructed, StoreError> {
        let text = serde_json::to_string(&what).map_err(|e| storage(&self.path, &e))?;
        let id =
            insert(&mut self.connect()?, job, answered, by, at, &text).map_err(self.fault())?;
        let id = id.ok_or_else(|| StoreError::NoSuchJob(job.0.clone()))?;
        Ok(Instructed { id: id as u64, at, by: by.to_owned(), what })
    }

    /// The instructions for a job with numbers above this one, in order.
    ///
    /// # Errors
    /// They can't be read, or a newer version gave one.
    pub fn instructions(&self, job: &JobId, above: u64) -> Result<Vec<Instructed>, StoreError> {
        read(&self.connect()?, &self.path, job, above)
    }
}

/// Returns the new instruction's number once it is on disk; `None` if the job doesn't exist.
fn insert(
    connection: &mut Connection,
    job: &JobId,
    answered: u64,
    by: &str,
    at: u64,
    text: &str,
) -> rusqlite::Result<Option<i64>> {
    // Without a transaction, SQLite commits a statement with `RETURNING` only when the statement is
    // reset, and rusqlite drops the error of a reset.
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let id = transaction
        .query_row(
            "INSERT INTO instruction (job, id, at, by, what)
             SELECT ?1, max(?2, coalesce((SELECT max(id) FROM instruction WHERE job = ?1), 0)) + 1,
                    ?3, ?4, ?5
             WHERE EXISTS (SELECT 1 FROM record WHERE job = ?1 AND seq = 0)
             RETURNING id",
            params![job.0, answered as i64, at as i64, by, text],
            |row| row.get(0),
        )
        .optional()?;
    transaction.commit()?;
    Ok(id)
}

fn read(
    connection: &Connection,
    path: &Path,
    job: &JobId,
    above: u64,
) -> Result<Vec<Instructed>, StoreError> {
    let fault = |error| fault(path, &error);
    let mut query = connection
        .prepare("SELECT id, at, by, what FROM instruction WHERE job = ?1 AND id > ?2 ORDER BY id")
        .map_err(fault)?;
    let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?));
    let rows = query.query_map(params![job.0, above as i64], row).map_err(fault)?;
    let mut read = Vec::new();
    for row in rows {
        let (id, at, by, what): (i64, i64, String, String) = row.map_err(fault)?;
        let what = serde_json::from_str(&what).map_err(|error| {
            storage(path, &format!("instruction {id} for job {job} can't be read: {error}"))
        })?;
        read.push(Instructed { id: id as u64, at: at as u64, by, what });
    }
    Ok(read)
}

impl Control for SqliteStore {
    fn instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<Instructed>, StoreError>> {
        Box::pin(async move {
            let mut connection = self.connect()?;
            loop {
                let (path, job) = (self.path.clone(), job.clone());
                let looked = tokio::task::spawn_blocking(move || {
                    let found = read(&connection, &path, &job, above);
                    (connection, found)
                });
                let (back, found) = looked.await.map_err(|error| storage(&self.path, &error))?;
                connection = back;
                match found {
                    Ok(found) if found.is_empty() => tokio::time::sleep(GLANCE).await,
                    found => return found,
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Home;
    use quorate_journal::{Record, Stamped};
    use quorate_ports::Store;
    use quorate_schedule::Policy;

    #[tokio::test]
    async fn who_runs_a_job_hears_what_another_process_asks_and_each_thing_once() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let [runs, asks] = [(); 2].map(|()| SqliteStore::open(&home).unwrap());
        let job = JobId("aa1".into());
        let ask = |answered, what| asks.instruct(&job, answered, "anna@bastion", 7, what);
        assert!(matches!(ask(0, Instruction::Pause), Err(StoreError::NoSuchJob(_))));
        let cluster = quorate_fixtures::Cluster::new("dc1 r1 1").keyspace("shop", "dc1=1");
        let created = quorate_fixtures::created(cluster.topology(), Policy::default());
        let record = Stamped { at: 0, record: Record::Created(Box::new(created)) };
        runs.append(&job, vec![record]).await.unwrap();

        let heard = Control::instructions(&runs, &job, 0);
        let (heard, given) = tokio::join!(heard, async { ask(0, Instruction::Pause).unwrap() });
        assert_eq!((given.id, given.at, &*given.by), (1, 7, "anna@bastion"));
        assert_eq!(heard.unwrap(), [given]);
        let stop = ask(0, Instruction::Stop).unwrap();
        assert_eq!(runs.instructions(&job, 1).unwrap(), [stop]);
        // A journal that came from elsewhere has answered more than were ever left here.
        assert_eq!(ask(40, Instruction::Resume).unwrap().id, 41);
        runs.remove(&job).unwrap();
        assert_eq!(runs.instructions(&job, 0).unwrap(), []);
    }

    /// A deferred constraint fails at the commit, as a write to a full disk does.
    #[tokio::test]
    async fn failed_commit_of_an_instruction_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let store = SqliteStore::open(&Home::open(&dir.path().join("home")).unwrap()).unwrap();
        let job = JobId("aa1".into());
        let cluster = quorate_fixtures::Cluster::new("dc1 r1 1").keyspace("shop", "dc1=1");
        let created = quorate_fixtures::created(cluster.topology(), Policy::default());
        let record = Stamped { at: 0, record: Record::Created(Box::new(created)) };
        store.append(&job, vec![record]).await.unwrap();
        let trap = "CREATE TABLE parent (id INTEGER PRIMARY KEY);
            CREATE TABLE child (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
            CREATE TRIGGER orphan AFTER INSERT ON instruction BEGIN INSERT INTO child VALUES (1); END";
        store.connect().unwrap().execute_batch(trap).unwrap();

        let error = store.instruct(&job, 0, "anna", 7, Instruction::Stop).unwrap_err();
        assert!(error.to_string().contains("FOREIGN KEY"), "{error}");
        assert_eq!(store.instructions(&job, 0).unwrap(), []);
    }
}
