//! The queue of instructions for jobs. Any process may add one; the process that runs the job reads
//! them.
use crate::{SqliteStore, database_schema::sqlite_error, home::storage_error};
use quorate_ports::{
    BoxFuture, Instruction, InstructionSource, IssuedInstruction, JobId, StoreError,
};
use rusqlite::{Connection, OptionalExtension, TransactionBehavior, params};
use std::{path::Path, time::Duration};

/// How often to poll for new instructions. The sender of one waits for its answer.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

impl SqliteStore {
    /// Stores an instruction for a job, given `by` an operator `at` a time in milliseconds since
    /// 1970. Its number is above `answered`, the latest that the job's journal knows.
    ///
    /// # Errors
    /// The job no longer exists, or the database cannot be written.
    pub fn instruct(
        &self,
        job: &JobId,
        answered: u64,
        by: &str,
        at: u64,
        instruction: Instruction,
    ) -> Result<IssuedInstruction, StoreError> {
        let text =
            serde_json::to_string(&instruction).map_err(|e| storage_error(&self.path, &e))?;
        let id = insert(&mut self.connect()?, job, answered, by, at, &text)
            .map_err(self.error_mapper())?;
        let id = id.ok_or_else(|| StoreError::NoSuchJob(job.0.clone()))?;
        Ok(IssuedInstruction { id: id as u64, at, by: by.to_owned(), instruction })
    }

    /// Returns the job's instructions with numbers above `above`, in order.
    ///
    /// # Errors
    /// They cannot be read, or a newer version wrote one.
    pub fn instructions(
        &self,
        job: &JobId,
        above: u64,
    ) -> Result<Vec<IssuedInstruction>, StoreError> {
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
) -> Result<Vec<IssuedInstruction>, StoreError> {
    let to_error = |error| sqlite_error(path, &error);
    let mut query = connection
        .prepare("SELECT id, at, by, what FROM instruction WHERE job = ?1 AND id > ?2 ORDER BY id")
        .map_err(to_error)?;
    let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?));
    let rows = query.query_map(params![job.0, above as i64], row).map_err(to_error)?;
    let mut read = Vec::new();
    for row in rows {
        let (id, at, by, instruction): (i64, i64, String, String) = row.map_err(to_error)?;
        let instruction = serde_json::from_str(&instruction).map_err(|error| {
            storage_error(path, &format!("cannot read request {id} for job {job}: {error}"))
        })?;
        read.push(IssuedInstruction { id: id as u64, at: at as u64, by, instruction });
    }
    Ok(read)
}

impl InstructionSource for SqliteStore {
    fn next_instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<IssuedInstruction>, StoreError>> {
        Box::pin(async move {
            let mut connection = self.connect()?;
            loop {
                let (path, job) = (self.path.clone(), job.clone());
                let polled = tokio::task::spawn_blocking(move || {
                    let found = read(&connection, &path, &job, above);
                    (connection, found)
                });
                let (back, found) =
                    polled.await.map_err(|error| storage_error(&self.path, &error))?;
                connection = back;
                match found {
                    Ok(found) if found.is_empty() => tokio::time::sleep(POLL_INTERVAL).await,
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
    use quorate_journal::{JournalEntry, Record};
    use quorate_ports::Store;
    use quorate_schedule::Policy;

    #[tokio::test]
    async fn runner_receives_each_instruction_once() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let [runs, asks] = [(); 2].map(|()| SqliteStore::open(&home).unwrap());
        let job = JobId("aa1".into());
        let ask = |answered, what| asks.instruct(&job, answered, "anna@bastion", 7, what);
        assert!(matches!(ask(0, Instruction::Pause), Err(StoreError::NoSuchJob(_))));
        let cluster = quorate_fixtures::ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1");
        let created = quorate_fixtures::created_record(cluster.topology(), Policy::default());
        let record = JournalEntry { at: 0, record: Record::Created(Box::new(created)) };
        runs.append(&job, vec![record]).await.unwrap();

        let heard = InstructionSource::next_instructions(&runs, &job, 0);
        let (heard, given) = tokio::join!(heard, async { ask(0, Instruction::Pause).unwrap() });
        assert_eq!((given.id, given.at, &*given.by), (1, 7, "anna@bastion"));
        assert_eq!(heard.unwrap(), [given]);
        let stop = ask(0, Instruction::Stop).unwrap();
        assert_eq!(runs.instructions(&job, 1).unwrap(), [stop]);
        // An imported journal has answered more instructions than were ever stored here.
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
        let cluster = quorate_fixtures::ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1");
        let created = quorate_fixtures::created_record(cluster.topology(), Policy::default());
        let record = JournalEntry { at: 0, record: Record::Created(Box::new(created)) };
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
