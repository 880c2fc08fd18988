//! Reads a journal incrementally while another process may append to it.
use crate::{SqliteStore, database_schema::sqlite_error, home::storage_error};
use quorate_journal::{JournalEntry, decode};
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, params};
use std::path::PathBuf;

/// Reads a job's journal as it grows.
pub struct JournalFollower {
    connection: Connection,
    path: PathBuf,
    job: JobId,
    /// The number of the next record.
    next_seq: i64,
    /// Records may be missing: the job is being removed.
    removing: bool,
}

impl SqliteStore {
    /// Follows a job's journal from its first record on.
    ///
    /// # Errors
    /// The database can't be read.
    pub fn follow(&self, job: &JobId) -> Result<JournalFollower, StoreError> {
        let removing = self.is_removing(job)?;
        let (connection, path) = (self.connect()?, self.path.clone());
        Ok(JournalFollower { connection, path, job: job.clone(), next_seq: 0, removing })
    }
}

impl JournalFollower {
    /// Returns the records appended since the last call, oldest first. For a job that is being
    /// removed, returns those that are left.
    ///
    /// # Errors
    /// A record is missing, or cannot be read.
    pub fn read_new(&mut self) -> Result<Vec<JournalEntry>, StoreError> {
        let to_error = |error| sqlite_error(&self.path, &error);
        let mut query = self
            .connection
            .prepare("SELECT seq, body FROM record WHERE job = ?1 AND seq >= ?2 ORDER BY seq")
            .map_err(to_error)?;
        let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?));
        let rows = query.query_map(params![self.job.0, self.next_seq], row).map_err(to_error)?;
        let mut records = Vec::new();
        for row in rows {
            let (seq, line): (i64, String) = row.map_err(to_error)?;
            let (expected, job) = (self.next_seq, &self.job);
            let invalid = |what: &dyn std::fmt::Display| {
                storage_error(&self.path, &format!("record {expected} of job {job}: {what}"))
            };
            if seq != expected && !self.removing {
                return Err(invalid(&"it is missing"));
            }
            records.push(decode(&line).map_err(|e| invalid(&e))?);
            self.next_seq = seq + 1;
        }
        Ok(records)
    }
}
