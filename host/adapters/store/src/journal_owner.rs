//! The `owner` table, which decides who may append to a journal: the process that knows the latest
//! epoch, and nobody once the job is being removed.
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior, params};

/// The epoch of the process that created the job.
pub(crate) const FIRST_EPOCH: i64 = 1;

/// Returns why a process with this epoch may not append to a job, or `None` if it may. Without an
/// epoch, the process creates the job and becomes its owner.
pub(crate) fn append_refusal(
    transaction: &Transaction<'_>,
    job: &JobId,
    epoch: Option<i64>,
) -> rusqlite::Result<Option<StoreError>> {
    let Some(epoch) = epoch else {
        if job_exists(transaction, job)? {
            return Ok(Some(StoreError::Exists(job.clone())));
        }
        let mut own = transaction.prepare("INSERT INTO owner (job, epoch) VALUES (?1, ?2)")?;
        own.execute(params![job.0, FIRST_EPOCH])?;
        return Ok(None);
    };
    let mut latest =
        transaction.prepare_cached("SELECT epoch FROM owner WHERE job = ?1 AND removing = 0")?;
    let latest: Option<i64> = latest.query_row([&job.0], |row| row.get(0)).optional()?;
    Ok((latest != Some(epoch)).then(|| StoreError::OwnershipLost(job.clone())))
}

/// Returns `true` if anything is stored under this id.
pub(crate) fn job_exists(connection: &Connection, job: &JobId) -> rusqlite::Result<bool> {
    let query = "SELECT EXISTS (SELECT 1 FROM record WHERE job = ?1)
                     OR EXISTS (SELECT 1 FROM owner WHERE job = ?1)";
    connection.query_row(query, [&job.0], |row| row.get(0))
}

pub(crate) fn is_removing(connection: &Connection, job: &JobId) -> rusqlite::Result<bool> {
    let query = "SELECT EXISTS (SELECT 1 FROM owner WHERE job = ?1 AND removing = 1)";
    connection.query_row(query, [&job.0], |row| row.get(0))
}

/// Returns a job's epoch; 0 if it never had an owner.
pub(crate) fn current_epoch(connection: &Connection, job: &JobId) -> rusqlite::Result<i64> {
    let query = "SELECT coalesce(max(epoch), 0) FROM owner WHERE job = ?1";
    connection.query_row(query, [&job.0], |row| row.get(0))
}

/// Raises a job's epoch and returns it. Returns `None` if there is no such job.
pub(crate) fn raise_epoch(
    connection: &mut Connection,
    job: &JobId,
) -> rusqlite::Result<Option<i64>> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    // An earlier version that still runs makes jobs without an owner.
    let epoch = transaction
        .query_row(
            "INSERT INTO owner (job, epoch)
             SELECT job, 1 FROM record WHERE job = ?1 AND seq = 0
             ON CONFLICT (job) DO UPDATE SET epoch = epoch + 1 WHERE removing = 0
             RETURNING epoch",
            [&job.0],
            |row| row.get(0),
        )
        .optional()?;
    transaction.commit()?;
    Ok(epoch)
}

/// Starts the removal of a job's records: the job is no longer listed, and has no owner. Its first
/// record is deleted, so that nobody mistakes the truncated journal for that of a running job.
pub(crate) fn disown(connection: &mut Connection, job: &JobId) -> rusqlite::Result<()> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    mark_removing(&transaction, job, None)?;
    transaction.execute("DELETE FROM record WHERE job = ?1 AND seq = 0", [&job.0])?;
    transaction.commit()
}

/// Marks a job as being removed, which deposes its owner for good. If `epoch` is given, does so
/// only in that epoch. Returns `true` if the job was marked.
pub(crate) fn mark_removing(
    connection: &Connection,
    job: &JobId,
    epoch: Option<i64>,
) -> rusqlite::Result<bool> {
    let marked = connection.execute(
        "INSERT INTO owner (job, epoch, removing) VALUES (?1, 0, 1)
         ON CONFLICT (job) DO UPDATE SET removing = 1 WHERE epoch = coalesce(?2, epoch)",
        params![job.0, epoch],
    );
    marked.map(|rows| rows > 0)
}
