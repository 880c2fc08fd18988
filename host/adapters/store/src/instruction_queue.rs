//! The queue of instructions for jobs. Any process may add one; the process that runs the job reads
//! them.
use crate::{database_schema::sqlite_error, home::storage_error};
use quorate_ports::{IssuedInstruction, JobId, StoreError};
use rusqlite::{Connection, OptionalExtension, TransactionBehavior, params};
use std::path::Path;

/// Returns the new instruction's number once it is on disk; `None` if the job doesn't exist.
pub(crate) fn insert(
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

/// Returns the job's instructions with numbers above `above`, in order.
pub(crate) fn read(
    connection: &Connection,
    path: &Path,
    job: &JobId,
    above: u64,
) -> Result<Vec<IssuedInstruction>, StoreError> {
    let to_error = |error| sqlite_error(path, &error);
    let mut query = connection
        .prepare_cached(
            "SELECT id, at, by, what FROM instruction WHERE job = ?1 AND id > ?2 ORDER BY id",
        )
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
