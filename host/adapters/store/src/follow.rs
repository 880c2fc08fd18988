//! A journal that is read while another process may write it.
use crate::{SqliteStore, database::fault, home::storage};
use quorate_journal::{Stamped, decode};
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, params};
use std::path::PathBuf;

/// Reads a job's journal as it grows.
pub struct Follow {
    connection: Connection,
    path: PathBuf,
    job: JobId,
    /// The number of the next record.
    next: i64,
    /// Records may be missing: the job is being removed.
    removing: bool,
}

impl SqliteStore {
    /// Follows a job's journal from its first record on.
    ///
    /// # Errors
    /// The database can't be read.
    pub fn follow(&self, job: &JobId) -> Result<Follow, StoreError> {
        let removing = self.is_removing(job)?;
        let (connection, path) = (self.connect()?, self.path.clone());
        Ok(Follow { connection, path, job: job.clone(), next: 0, removing })
    }
}

impl Follow {
    /// The records since the last call, oldest first; of a job that is being removed, what is left
    /// of them.
    ///
    /// # Errors
    /// A record is missing, or can't be read.
    pub fn news(&mut self) -> Result<Vec<Stamped>, StoreError> {
        let fault = |error| fault(&self.path, &error);
        let mut query = self
            .connection
            .prepare("SELECT seq, body FROM record WHERE job = ?1 AND seq >= ?2 ORDER BY seq")
            .map_err(fault)?;
        let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?));
        let rows = query.query_map(params![self.job.0, self.next], row).map_err(fault)?;
        let mut records = Vec::new();
        for row in rows {
            let (seq, line): (i64, String) = row.map_err(fault)?;
            let (due, job) = (self.next, &self.job);
            let broken = |what: &dyn std::fmt::Display| {
                storage(&self.path, &format!("record {due} of job {job}: {what}"))
            };
            if seq != due && !self.removing {
                return Err(broken(&"it is missing"));
            }
            records.push(decode(&line).map_err(|e| broken(&e))?);
            self.next = seq + 1;
        }
        Ok(records)
    }
}
