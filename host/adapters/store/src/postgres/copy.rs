//! Copies the jobs of a SQLite store into PostgreSQL, and checks the copy.
use super::{files::SharedFile, outputs::OutputFile, writer::components_of};
use crate::{Home, SqliteStore, home::storage_error};
use quorate_journal::decode;
use quorate_ports::{JobId, StoreError};
use quorate_sql::{Connection, SqliteConnection, TableCopy, sql};
use std::fs;

/// The jobs that are copied: the wanted ones that are not being removed.
const JOBS: &str = "(SELECT id FROM job WHERE id IN (SELECT id FROM temp.wanted)
                     AND id NOT IN (SELECT job FROM owner WHERE removing = 1))";

/// Copies the wanted journals verbatim, with their instructions, components and outputs, the
/// clusters' histories and the pinned host keys. Reads the journals and the histories back and
/// compares them. Returns the numbers of jobs and of records. Blocks.
///
/// The caller has an open transaction in `to`, whose tables are empty.
///
/// # Errors
/// Something cannot be read or written, or the copy differs.
pub fn copy_jobs(
    home: &Home,
    wanted: &[String],
    to: &mut dyn Connection,
) -> Result<(u64, u64), StoreError> {
    let store = SqliteStore::open(home)?;
    let connection = store.connect()?;
    let from = &mut SqliteConnection(&connection, &store.path);
    // One snapshot for all tables.
    from.query(sql!("BEGIN"))?;
    from.query(sql!("CREATE TEMP TABLE wanted (id TEXT PRIMARY KEY)"))?;
    for id in wanted {
        from.query(sql!("INSERT INTO temp.wanted VALUES ($1)", id))?;
    }
    let jobs = format!(
        "(SELECT id, created_at, coalesce((SELECT epoch FROM owner WHERE job = id), 0) AS epoch,
                 (SELECT max(seq) + 1 FROM record WHERE record.job = job.id) AS length,
                 (SELECT coalesce(max(id), 0) FROM instruction WHERE instruction.job = job.id)
                     AS last_instruction
          FROM job WHERE id IN {JOBS})"
    );
    let of_jobs = |table: &str| format!("(SELECT * FROM {table} WHERE +job IN {JOBS})");
    let mut counts = Vec::new();
    for (source, table, key, rest) in [
        (jobs, "job", "id", "created_at, epoch, length, last_instruction"),
        (of_jobs("record"), "job_record", "job, seq", "body"),
        (of_jobs("instruction"), "instruction", "job, id", "at, by, what"),
        (of_jobs("history_queue"), "history_queue", "job, seq", ""),
        ("history".into(), "history", "id", "version, body"),
        ("history_key".into(), "history_key", "key, history", ""),
        ("history_repairs".into(), "history_repairs", "history, keyspace", "body"),
    ] {
        counts.push(TableCopy { source: &source, table, key, rest }.run(from, to)?);
    }
    to.query(sql!("UPDATE job SET active = false"))?;
    for job in from.query(sql!(format!("SELECT id FROM {JOBS}")))?.column()? {
        copy_files_of(home, &JobId(job), from, to)?;
    }
    copy_host_keys(home, to)?;
    Ok((counts[0], counts[1]))
}

fn copy_files_of(
    home: &Home,
    job: &JobId,
    from: &mut dyn Connection,
    to: &mut dyn Connection,
) -> Result<(), StoreError> {
    let query = "SELECT body FROM record
                 WHERE job = $1 AND (seq = 0 OR instr(body, '\"component-replaced\"'))";
    for body in from.query(sql!(query, &job.0))?.column::<String>()? {
        let invalid = |error| storage_error(&home.database(), &format!("job {job}: {error}"));
        for digest in components_of(&decode(&body).map_err(invalid)?) {
            SharedFile::component(home, &digest).upload(to)?;
            let insert = "INSERT INTO job_component VALUES ($1, $2) ON CONFLICT DO NOTHING";
            to.query(sql!(insert, &job.0, digest))?;
        }
    }
    for file in OutputFile::all_of(home, job)? {
        file.upload(0, file.size())?.into_iter().try_for_each(|it| to.query(it).map(drop))?;
    }
    Ok(())
}

fn copy_host_keys(home: &Home, to: &mut dyn Connection) -> Result<(), StoreError> {
    let directory = home.root().join("machines");
    if !directory.exists() {
        return Ok(());
    }
    let fault = |error| storage_error(&directory, &error);
    for entry in fs::read_dir(&directory).map_err(fault)? {
        let entry = entry.map_err(fault)?;
        let (tag, path) = (entry.file_name(), entry.path().join("known_hosts"));
        if path.exists() {
            let (tag, keys) = (&*tag.to_string_lossy(), fs::read(path).map_err(fault)?);
            to.query(sql!("INSERT INTO host_keys VALUES ($1, $2)", tag, keys))?;
        }
    }
    Ok(())
}
