//! Who may append to a job: the process that knows its newest epoch; nobody once it is being
//! removed.
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior, params};

/// The epoch of the process that made the job.
pub(crate) const FIRST_EPOCH: i64 = 1;

/// Why a process that knows this epoch may not append to a job. Without one it makes the job, and
/// owns it from here on.
pub(crate) fn refuse(
    transaction: &Transaction<'_>,
    job: &JobId,
    epoch: Option<i64>,
) -> rusqlite::Result<Option<StoreError>> {
    let Some(epoch) = epoch else {
        if is_known(transaction, job)? {
            return Ok(Some(StoreError::Exists(job.clone())));
        }
        let mut own = transaction.prepare("INSERT INTO owner (job, epoch) VALUES (?1, ?2)")?;
        own.execute(params![job.0, FIRST_EPOCH])?;
        return Ok(None);
    };
    let mut newest =
        transaction.prepare("SELECT epoch FROM owner WHERE job = ?1 AND removing = 0")?;
    let newest: Option<i64> = newest.query_row([&job.0], |row| row.get(0)).optional()?;
    Ok((newest != Some(epoch)).then(|| StoreError::Deposed(job.clone())))
}

/// Whether anything is kept under this id.
pub(crate) fn is_known(connection: &Connection, job: &JobId) -> rusqlite::Result<bool> {
    let query = "SELECT EXISTS (SELECT 1 FROM record WHERE job = ?1)
                     OR EXISTS (SELECT 1 FROM owner WHERE job = ?1)";
    connection.query_row(query, [&job.0], |row| row.get(0))
}

/// Raises a job's epoch, and gives it; none where there is no such job.
pub(crate) fn raise(connection: &mut Connection, job: &JobId) -> rusqlite::Result<Option<i64>> {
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

/// The first step of removing the records: the job isn't listed any more, and nobody owns it. What
/// is left of its records makes no job, so that nobody takes a journal without its end for that of
/// a job which runs.
pub(crate) fn disown(connection: &mut Connection, job: &JobId) -> rusqlite::Result<()> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    mark(&transaction, job, None)?;
    transaction.execute("DELETE FROM record WHERE job = ?1 AND seq = 0", [&job.0])?;
    transaction.commit()
}

/// Takes a job from whoever owns it, for good; where an epoch is given, only in that one. Whether
/// it was taken.
pub(crate) fn mark(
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
