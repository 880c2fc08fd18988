//! Opens the SQLite database: its schema, migrations, file permissions and error classification.
use crate::home::{open_private, storage_error};
use quorate_ports::StoreError;
use rusqlite::{Connection, ErrorCode, OpenFlags, TransactionBehavior, config::DbConfig};
use std::{
    fs::{self, File, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

/// The version of the schema, as `user_version` has it.
const SCHEMA_VERSION: i64 = 5;

/// How long a statement waits for another process that writes.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(10);

const CREATE_RECORDS: &str = "
    CREATE TABLE record (
        job  TEXT    NOT NULL,
        seq  INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        body TEXT    NOT NULL,
        PRIMARY KEY (job, seq)
    ) WITHOUT ROWID, STRICT;";

/// The owner of each job. Only the process that knows the latest epoch may append, and each
/// takeover raises the epoch. A job that is being removed has no owner.
const CREATE_OWNERS: &str = "
    CREATE TABLE owner (
        job      TEXT    NOT NULL PRIMARY KEY,
        epoch    INTEGER NOT NULL,
        removing INTEGER NOT NULL DEFAULT 0
    ) WITHOUT ROWID, STRICT;
    INSERT INTO owner (job, epoch) SELECT job, 0 FROM record WHERE seq = 0;";

/// Operators' instructions for jobs that other processes run.
const CREATE_INSTRUCTIONS: &str = "
    CREATE TABLE instruction (
        job  TEXT    NOT NULL,
        id   INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        by   TEXT    NOT NULL,
        what TEXT    NOT NULL,
        PRIMARY KEY (job, id)
    ) WITHOUT ROWID, STRICT;";

/// The index of jobs, and their summaries.
const CREATE_JOB_INDEX: &str = include_str!("job_index.sql");

/// The histories of clusters, and the records that are not in them yet.
const CREATE_HISTORIES: &str = include_str!("cluster_histories.sql");

/// The statements that lead from each version of the schema to the next.
const MIGRATIONS: [&str; SCHEMA_VERSION as usize] =
    [CREATE_RECORDS, CREATE_OWNERS, CREATE_INSTRUCTIONS, CREATE_JOB_INDEX, CREATE_HISTORIES];

/// Converts an SQLite error. Transient errors become [`StoreError::Unavailable`].
pub(crate) fn sqlite_error(path: &Path, error: &rusqlite::Error) -> StoreError {
    quorate_sql::sqlite_error(path, error).into()
}

/// Creates the database file if it is missing, and makes it and SQLite's side files private to the
/// user. SQLite gives new side files the mode of the database.
pub(crate) fn make_private(path: &Path) -> io::Result<()> {
    // Never open an existing file here: closing it would release the locks that SQLite holds on it
    // in this process.
    match open_private(File::options().write(true).create_new(true), path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let with_suffix = |suffix: &str| {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        PathBuf::from(name)
    };
    for path in [path.to_owned(), with_suffix("-wal"), with_suffix("-shm"), with_suffix("-journal")]
    {
        match fs::metadata(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
            Ok(metadata) if metadata.permissions().mode() & 0o077 == 0 => {}
            Ok(_) => fs::set_permissions(&path, Permissions::from_mode(0o600))?,
        }
    }
    Ok(())
}

/// Opens a connection, and migrates the database to the current schema.
pub(crate) fn connect(path: &Path, busy_timeout: Duration) -> Result<Connection, StoreError> {
    let to_error = |e: rusqlite::Error| sqlite_error(path, &e);
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE
        | OpenFlags::SQLITE_OPEN_CREATE
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let mut connection = Connection::open_with_flags(path, flags).map_err(to_error)?;
    connection.busy_timeout(BUSY_TIMEOUT).map_err(to_error)?;
    match schema_version(&connection).map_err(to_error)? {
        SCHEMA_VERSION => {}
        0 => {
            enable_wal(&connection).map_err(to_error)?;
            migrate(&mut connection).map_err(to_error)?;
        }
        1..SCHEMA_VERSION => migrate(&mut connection).map_err(to_error)?,
        newer => {
            let what = format!("written by a newer version of quorate (schema {newer})");
            return Err(storage_error(path, &what));
        }
    }
    // What was appended must survive a power cut: WAL alone doesn't flush at every commit.
    connection.pragma_update(None, "synchronous", "FULL").map_err(to_error)?;
    // Otherwise SQLite compiles a statement again for each new value of its parameters.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true).map_err(to_error)?;
    connection.busy_timeout(busy_timeout).map_err(to_error)?;
    Ok(connection)
}

/// Switches the database to WAL mode permanently. Retries, because SQLite does not wait for another
/// process that does the same.
fn enable_wal(connection: &Connection) -> rusqlite::Result<()> {
    let end = Instant::now() + BUSY_TIMEOUT;
    loop {
        match connection.pragma_update(None, "journal_mode", "WAL") {
            Err(error)
                if error.sqlite_error_code() == Some(ErrorCode::DatabaseBusy)
                    && Instant::now() < end =>
            {
                thread::sleep(Duration::from_millis(10));
            }
            done => return done,
        }
    }
}

fn schema_version(connection: &Connection) -> rusqlite::Result<i64> {
    connection.query_row("PRAGMA user_version", [], |row| row.get(0))
}

/// Migrates an empty or older database to the current schema, in one transaction.
fn migrate(connection: &mut Connection) -> rusqlite::Result<()> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    // Another process may have come first.
    let from = schema_version(&transaction)?;
    for step in MIGRATIONS.iter().skip(from as usize) {
        transaction.execute_batch(step)?;
    }
    transaction.pragma_update(None, "user_version", SCHEMA_VERSION.max(from))?;
    transaction.commit()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rusqlite::ffi;

    #[test]
    fn transient_errors_differ_from_permanent_ones() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        let to_error = |error: rusqlite::Error| super::sqlite_error(&path, &error);
        let is_transient = |error: StoreError| matches!(error, StoreError::Unavailable { .. });
        let connection = connect(&path, Duration::ZERO).unwrap();
        let insert = "INSERT INTO record VALUES ('a', 0, 0, hex(zeroblob(99999)))";
        // The same error as on a full disk.
        let pages: i64 = connection.query_row("PRAGMA page_count", [], |row| row.get(0)).unwrap();
        connection.pragma_update(None, "max_page_count", pages).unwrap();
        let full = connection.execute(insert, []).unwrap_err();
        assert!(is_transient(to_error(full)));
        connection.pragma_update(None, "max_page_count", 1_000_000).unwrap();
        connection.execute(insert, []).unwrap();
        // Another process writes.
        let other = connect(&path, Duration::ZERO).unwrap();
        other.execute_batch("BEGIN IMMEDIATE").unwrap();
        let busy = connection.execute("DELETE FROM record", []).unwrap_err();
        assert!(is_transient(to_error(busy)));
        other.execute_batch("ROLLBACK").unwrap();
        // No room that shows later, and a disk that can't be read.
        let failed = |code| rusqlite::Error::SqliteFailure(ffi::Error::new(code), None);
        let transient =
            [ffi::SQLITE_IOERR_SHMSIZE, ffi::SQLITE_IOERR_WRITE, ffi::SQLITE_IOERR_FSYNC];
        assert!(transient.into_iter().all(|code| is_transient(to_error(failed(code)))));
        assert!(!is_transient(to_error(failed(ffi::SQLITE_IOERR_READ))));
        // Read-only, corrupt, no database at all.
        connection.pragma_update(None, "query_only", true).unwrap();
        let read_only = connection.execute("DELETE FROM record", []).unwrap_err();
        assert!(!is_transient(to_error(read_only)));
        let garbage = dir.path().join("garbage.db");
        fs::write(&garbage, [b'x'; 8192]).unwrap();
        let error = connect(&garbage, Duration::ZERO).unwrap_err();
        assert!(matches!(error, StoreError::Storage { .. }), "{error:?}");
    }

    #[test]
    fn concurrent_database_creation_succeeds() {
        for _ in 0..40 {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("state.db");
            let together = std::sync::Barrier::new(8);
            thread::scope(|scope| {
                for _ in 0..8 {
                    scope.spawn(|| {
                        together.wait();
                        connect(&path, BUSY_TIMEOUT).unwrap();
                    });
                }
            });
        }
    }

    #[test]
    fn rejects_newer_schema_version() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        connect(&path, BUSY_TIMEOUT)
            .unwrap()
            .pragma_update(None, "user_version", SCHEMA_VERSION + 1)
            .unwrap();
        let error = connect(&path, BUSY_TIMEOUT).unwrap_err().to_string();
        let newer = format!("newer version of quorate (schema {})", SCHEMA_VERSION + 1);
        assert!(error.contains(&newer), "{error}");
    }

    #[test]
    fn database_and_side_files_are_private() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        let mode = |name: &str| {
            let file = fs::metadata(dir.path().join(name)).unwrap();
            file.permissions().mode() & 0o777
        };
        make_private(&path).unwrap();
        assert_eq!(mode("state.db"), 0o600);
        let connection = connect(&path, BUSY_TIMEOUT).unwrap();
        connection.execute("INSERT INTO record VALUES ('a', 0, 0, 'x')", []).unwrap();
        let all = ["state.db", "state.db-wal", "state.db-shm"];
        assert_eq!(all.map(mode), [0o600; 3]);
        // As an earlier version made them.
        for name in all {
            fs::set_permissions(dir.path().join(name), Permissions::from_mode(0o644)).unwrap();
        }
        make_private(&path).unwrap();
        assert_eq!(all.map(mode), [0o600; 3]);
    }
}
