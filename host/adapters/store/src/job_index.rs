//! Queries of the index of jobs and of their summaries. None of them reads a record.
use crate::{connection_pool::CallError, journal_records::journal_length};
use quorate_ports::{JobId, JobPosition, JournalHead, StoreError, StoredSummary};
use rusqlite::{Connection, OptionalExtension, Params, params};
use std::collections::BTreeMap;

/// The name that stands for the job that was last created or imported on this machine.
pub const LATEST_JOB: &str = "last";

/// The condition that the removal of a row of `job` has not started.
const IS_LISTED: &str =
    "NOT EXISTS (SELECT 1 FROM owner WHERE owner.job = job.id AND removing = 1)";

fn query_ids(
    connection: &Connection,
    query: &str,
    values: impl Params,
) -> rusqlite::Result<Vec<JobId>> {
    connection.prepare(query)?.query_map(values, |row| row.get(0).map(JobId))?.collect()
}

pub(crate) fn jobs_being_removed(connection: &Connection) -> rusqlite::Result<Vec<JobId>> {
    query_ids(connection, "SELECT job FROM owner WHERE removing = 1 ORDER BY job", [])
}

/// Resolves an id, a prefix or [`LATEST_JOB`].
pub(crate) fn find(connection: &mut Connection, prefix: &str) -> Result<JobId, CallError> {
    // One snapshot, so that a removal that starts meanwhile cannot hide its job.
    let snapshot = connection.transaction()?;
    let mut removing = jobs_being_removed(&snapshot)?;
    removing.retain(|job| job.0.starts_with(prefix));
    if let Some(job) = removing.iter().find(|job| job.0 == prefix) {
        return Err(StoreError::Removing(job.clone()).into());
    }
    if let Some(job) = query_ids(&snapshot, "SELECT id FROM job WHERE id = ?1", [prefix])?.pop() {
        return Ok(job);
    }
    if prefix == LATEST_JOB {
        let query = format!(
            "SELECT id FROM job WHERE {IS_LISTED} ORDER BY arrived_at DESC, id DESC LIMIT 1"
        );
        return Ok(only_match(prefix, query_ids(&snapshot, &query, [])?, Vec::new())?);
    }
    // The `+` keeps SQLite from scanning the index of creation times to spare the sorting.
    let query = format!(
        "SELECT id FROM job WHERE id >= ?1 AND id < ?2 AND {IS_LISTED} ORDER BY +created_at, id"
    );
    let found = query_ids(&snapshot, &query, [prefix, &format!("{prefix}{}", char::MAX)])?;
    Ok(only_match(prefix, found, removing)?)
}

/// Returns the one job that a prefix matches. `removing` has the matches that are being removed.
pub(crate) fn only_match(
    prefix: &str,
    found: Vec<JobId>,
    removing: Vec<JobId>,
) -> Result<JobId, StoreError> {
    match (&found[..], &removing[..]) {
        ([], []) => Err(StoreError::NoSuchJob(prefix.to_owned())),
        ([job], []) => Ok(job.clone()),
        ([], [job]) => Err(StoreError::Removing(job.clone())),
        _ => {
            let jobs = found.into_iter().chain(removing).map(|job| job.0).collect();
            Err(StoreError::Ambiguous { prefix: prefix.to_owned(), jobs })
        }
    }
}

pub(crate) fn newest_jobs(
    connection: &Connection,
    before: Option<JobPosition>,
    limit: usize,
) -> rusqlite::Result<Vec<JobPosition>> {
    let (at, id) = before.map_or((i64::MAX, String::new()), |it| (it.created_at as i64, it.job.0));
    let mut query = connection.prepare(&format!(
        "SELECT created_at, id FROM job WHERE (created_at, id) < (?1, ?2) AND {IS_LISTED}
         ORDER BY created_at DESC, id DESC LIMIT ?3"
    ))?;
    let rows = query
        .query_map(params![at, id, i64::try_from(limit).unwrap_or(i64::MAX)], |row| {
            Ok(JobPosition { created_at: row.get::<_, i64>(0)? as u64, job: JobId(row.get(1)?) })
        })?;
    rows.collect()
}

pub(crate) fn jobs_without_summary_prefix(
    connection: &Connection,
    prefix: &str,
) -> rusqlite::Result<Vec<JobId>> {
    let query = format!(
        "SELECT id FROM job LEFT JOIN summary ON summary.job = job.id
         WHERE substr(body, 1, length(?1)) IS NOT ?1 AND {IS_LISTED} ORDER BY created_at, id"
    );
    query_ids(connection, &query, [prefix])
}

pub(crate) fn active_jobs(connection: &Connection) -> rusqlite::Result<Vec<(JobId, i64)>> {
    let mut query = connection.prepare(
        "SELECT id, coalesce(epoch, 0) FROM job LEFT JOIN owner ON owner.job = job.id
         WHERE active = 1 AND removing IS NOT 1 ORDER BY created_at, id",
    )?;
    query.query_map([], |row| Ok((JobId(row.get(0)?), row.get(1)?)))?.collect()
}

pub(crate) fn mark_idle(connection: &Connection, jobs: &[(JobId, i64)]) -> rusqlite::Result<()> {
    let mut update = connection.prepare(
        "UPDATE job SET active = 0
         WHERE id = ?1 AND ?2 = coalesce((SELECT epoch FROM owner WHERE owner.job = ?1), 0)",
    )?;
    jobs.iter().try_for_each(|(job, epoch)| update.execute(params![job.0, epoch]).map(drop))
}

pub(crate) fn heads(
    connection: &mut Connection,
    jobs: Vec<JobId>,
) -> rusqlite::Result<BTreeMap<JobId, JournalHead>> {
    let snapshot = connection.transaction()?;
    let mut query = snapshot.prepare_cached("SELECT length, body FROM summary WHERE job = ?1")?;
    let mut heads = BTreeMap::new();
    for job in jobs {
        let length = journal_length(&snapshot, &job)?;
        let summary = query.query_row([&job.0], |row| {
            Ok(StoredSummary { length: row.get::<_, i64>(0)? as u64, text: row.get(1)? })
        });
        if length > 0 {
            heads.insert(job, JournalHead { length, summary: summary.optional()? });
        }
    }
    Ok(heads)
}

pub(crate) fn save_summaries(
    connection: &Connection,
    summaries: &[(JobPosition, StoredSummary)],
) -> rusqlite::Result<()> {
    // The time of creation tells the job from a later one with the same id.
    let mut upsert = connection.prepare(
        "INSERT INTO summary (job, length, body)
         SELECT id, ?3, ?4 FROM job WHERE id = ?1 AND created_at = ?2
         ON CONFLICT (job) DO UPDATE SET length = ?3, body = ?4 WHERE length <= ?3",
    )?;
    for (JobPosition { created_at, job }, StoredSummary { length, text }) in summaries {
        upsert.execute(params![job.0, *created_at as i64, *length as i64, text])?;
    }
    Ok(())
}
