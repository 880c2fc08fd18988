//! Reads and removes the records of journals.
use crate::{
    connection_pool::CallError,
    history_queue::add_queued,
    home::storage_error,
    journal_owner::{disown, is_removing},
};
use quorate_journal::{JournalEntry, decode};
use quorate_ports::{JobId, StoreError};
use quorate_sql::SqliteConnection;
use rusqlite::{Connection, params};
use std::{collections::BTreeSet, fmt::Display, path::Path, time::Duration};

/// How many records are removed in one transaction, which limits the delay of concurrent appends.
const REMOVAL_BATCH_SIZE: usize = 1_000;

/// The pause between two batches, in which other writers get their turn.
const REMOVAL_PAUSE: Duration = Duration::from_millis(10);

pub(crate) fn journal_length(connection: &Connection, job: &JobId) -> rusqlite::Result<u64> {
    let query = "SELECT coalesce(max(seq) + 1, 0) FROM record WHERE job = ?1";
    let length: i64 = connection.prepare_cached(query)?.query_row([&job.0], |row| row.get(0))?;
    Ok(length as u64)
}

/// Reads up to `limit` consecutive records. `path` names the database in errors.
pub(crate) fn read_from(
    connection: &Connection,
    path: &Path,
    job: &JobId,
    from_seq: u64,
    limit: usize,
) -> Result<Vec<JournalEntry>, CallError> {
    let from_seq = i64::try_from(from_seq).unwrap_or(i64::MAX);
    let mut query = connection.prepare_cached(
        "SELECT seq, body FROM record WHERE job = ?1 AND seq >= ?2 ORDER BY seq LIMIT ?3",
    )?;
    let mut rows =
        query.query(params![job.0, from_seq, i64::try_from(limit).unwrap_or(i64::MAX)])?;
    let mut records = Vec::new();
    while let Some(row) = rows.next()? {
        let seq: i64 = row.get(0)?;
        let expected = from_seq + records.len() as i64;
        let invalid = |what: &dyn Display| {
            storage_error(path, &format!("record {expected} of job {job}: {what}"))
        };
        if seq != expected {
            return Err(CallError::Store(match is_removing(connection, job)? {
                true => StoreError::Removing(job.clone()),
                false => invalid(&"it is missing"),
            }));
        }
        let line = row.get_ref(1)?.as_str().map_err(|error| invalid(&error))?;
        records.push(decode(line).map_err(|error| invalid(&error))?);
    }
    Ok(records)
}

/// Adds the new records of all journals to the histories. Returns a message for each that cannot
/// be read.
pub(crate) fn add_to_histories(
    connection: &Connection,
    path: &Path,
) -> Result<Vec<String>, StoreError> {
    let read = |job: &JobId, from_seq, limit| {
        read_from(connection, path, job, from_seq, limit).map_err(|error| error.at(path))
    };
    add_queued(&mut SqliteConnection(connection, path), &read)
}

/// Returns the digests of the components that any job names.
pub(crate) fn used_components(connection: &Connection) -> rusqlite::Result<BTreeSet<String>> {
    let mut query = connection.prepare(
        "SELECT json_extract(body, '$.record.created.command.digest'),
                json_extract(body, '$.record.created.strategy.digest')
         FROM record WHERE seq = 0
         UNION ALL
         SELECT json_extract(body, '$.record.\"component-replaced\".digest'), NULL
         FROM record WHERE instr(body, '\"component-replaced\"') AND json_valid(body)",
    )?;
    let rows = query.query_map([], |row| Ok([row.get(0)?, row.get(1)?]))?;
    let rows: Vec<[Option<String>; 2]> = rows.collect::<Result<_, _>>()?;
    Ok(rows.into_iter().flatten().flatten().collect())
}

/// Removes a job's journal in batches. From the first step on, the job no longer exists and nobody
/// can append to it.
pub(crate) fn remove_job(connection: &mut Connection, job: &JobId) -> rusqlite::Result<()> {
    disown(connection, job)?;
    while remove_batch(connection, job)? == REMOVAL_BATCH_SIZE {
        std::thread::sleep(REMOVAL_PAUSE);
    }
    for table in ["instruction", "owner"] {
        connection.execute(&format!("DELETE FROM {table} WHERE job = ?1"), [&job.0])?;
    }
    Ok(())
}

/// Removes one batch of records, and returns how many it removed.
pub(crate) fn remove_batch(connection: &Connection, job: &JobId) -> rusqlite::Result<usize> {
    connection.execute(
        "DELETE FROM record WHERE job = ?1 AND seq IN
         (SELECT seq FROM record WHERE job = ?1 ORDER BY seq LIMIT ?2)",
        params![job.0, REMOVAL_BATCH_SIZE as i64],
    )
}
