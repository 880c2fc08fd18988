//! The database: its schema, its way from earlier ones, and what its errors mean.
use crate::home::{open_private, storage};
use quorate_ports::StoreError;
use rusqlite::{Connection, ErrorCode, OpenFlags, TransactionBehavior, ffi};
use std::{
    fs::{self, File, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

/// The version of the schema, as `user_version` has it.
const VERSION: i64 = 3;

/// How long a statement waits for another process that writes.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

const RECORDS: &str = "
    CREATE TABLE record (
        job  TEXT    NOT NULL,
        seq  INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        body TEXT    NOT NULL,
        PRIMARY KEY (job, seq)
    ) WITHOUT ROWID, STRICT;";

/// Who may append: the process that knows the newest epoch, which rises with each that takes the
/// job over. A job that is being removed has no owner.
const OWNERS: &str = "
    CREATE TABLE owner (
        job      TEXT    NOT NULL PRIMARY KEY,
        epoch    INTEGER NOT NULL,
        removing INTEGER NOT NULL DEFAULT 0
    ) WITHOUT ROWID, STRICT;
    INSERT INTO owner (job, epoch) SELECT job, 0 FROM record WHERE seq = 0;";

/// What people ask of jobs that other processes run.
const INSTRUCTIONS: &str = "
    CREATE TABLE instruction (
        job  TEXT    NOT NULL,
        id   INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        by   TEXT    NOT NULL,
        what TEXT    NOT NULL,
        PRIMARY KEY (job, id)
    ) WITHOUT ROWID, STRICT;";

/// What makes each version of the schema of the one before it.
const STEPS: [&str; VERSION as usize] = [RECORDS, OWNERS, INSTRUCTIONS];

/// What SQLite says of an error: whether it passes by itself.
pub(crate) fn fault(path: &Path, error: &rusqlite::Error) -> StoreError {
    let passes = match error {
        rusqlite::Error::SqliteFailure(error, _) => match error.code {
            ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked | ErrorCode::DiskFull => true,
            // No room for the shared memory; nor, where a quota is used up, for what is written,
            // which some file systems notice when it is flushed. Nothing is committed then.
            _ => [ffi::SQLITE_IOERR_SHMSIZE, ffi::SQLITE_IOERR_WRITE, ffi::SQLITE_IOERR_FSYNC]
                .contains(&error.extended_code),
        },
        _ => false,
    };
    match passes {
        true => {
            StoreError::Unavailable { path: path.display().to_string(), message: error.to_string() }
        }
        false => storage(path, error),
    }
}

/// Makes the database's file where there is none, and takes from others the right to read it and
/// what SQLite keeps beside it. SQLite gives new files beside it the mode of the database.
pub(crate) fn keep_private(path: &Path) -> io::Result<()> {
    // Never opened by hand once it is there: closing it would free the locks that SQLite has on it
    // in this process.
    match open_private(File::options().write(true).create_new(true), path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let beside = |suffix: &str| {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        PathBuf::from(name)
    };
    for path in [path.to_owned(), beside("-wal"), beside("-shm"), beside("-journal")] {
        match fs::metadata(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
            Ok(metadata) if metadata.permissions().mode() & 0o077 == 0 => {}
            Ok(_) => fs::set_permissions(&path, Permissions::from_mode(0o600))?,
        }
    }
    Ok(())
}

/// A connection to the database, which has this version's schema then.
pub(crate) fn connect(path: &Path, patience: Duration) -> Result<Connection, StoreError> {
    let fault = |e: rusqlite::Error| fault(path, &e);
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE
        | OpenFlags::SQLITE_OPEN_CREATE
        | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let mut connection = Connection::open_with_flags(path, flags).map_err(fault)?;
    connection.busy_timeout(PATIENCE).map_err(fault)?;
    match version(&connection).map_err(fault)? {
        VERSION => {}
        0 => {
            begin_wal(&connection).map_err(fault)?;
            migrate(&mut connection).map_err(fault)?;
        }
        1..VERSION => migrate(&mut connection).map_err(fault)?,
        newer => {
            let what = format!("written by a newer version of quorate (schema {newer})");
            return Err(storage(path, &what));
        }
    }
    // What was appended must survive a power cut: WAL alone doesn't flush at every commit.
    connection.pragma_update(None, "synchronous", "FULL").map_err(fault)?;
    connection.busy_timeout(patience).map_err(fault)?;
    Ok(connection)
}

/// Makes SQLite keep what is appended in a file beside the database, for good. SQLite itself waits
/// for no other process that does the same just then.
fn begin_wal(connection: &Connection) -> rusqlite::Result<()> {
    let end = Instant::now() + PATIENCE;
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

fn version(connection: &Connection) -> rusqlite::Result<i64> {
    connection.query_row("PRAGMA user_version", [], |row| row.get(0))
}

/// Brings an empty database, or one of an earlier version, up to this one: all of it or nothing.
fn migrate(connection: &mut Connection) -> rusqlite::Result<()> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    // Another process may have come first.
    let from = version(&transaction)?;
    for step in STEPS.iter().skip(from as usize) {
        transaction.execute_batch(step)?;
    }
    transaction.pragma_update(None, "user_version", VERSION.max(from))?;
    transaction.commit()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_passes_is_told_from_what_is_broken() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        let fault = |error: rusqlite::Error| super::fault(&path, &error);
        let passes = |error: StoreError| matches!(error, StoreError::Unavailable { .. });
        let connection = connect(&path, Duration::ZERO).unwrap();
        let insert = "INSERT INTO record VALUES ('a', 0, 0, hex(zeroblob(99999)))";
        // Full: as it is where the disk is.
        let pages: i64 = connection.query_row("PRAGMA page_count", [], |row| row.get(0)).unwrap();
        connection.pragma_update(None, "max_page_count", pages).unwrap();
        let full = connection.execute(insert, []).unwrap_err();
        assert!(passes(fault(full)));
        connection.pragma_update(None, "max_page_count", 1_000_000).unwrap();
        connection.execute(insert, []).unwrap();
        // Another process writes.
        let other = connect(&path, Duration::ZERO).unwrap();
        other.execute_batch("BEGIN IMMEDIATE").unwrap();
        let busy = connection.execute("DELETE FROM record", []).unwrap_err();
        assert!(passes(fault(busy)));
        other.execute_batch("ROLLBACK").unwrap();
        // No room that shows later, and a disk that can't be read.
        let failed = |code| rusqlite::Error::SqliteFailure(ffi::Error::new(code), None);
        let passing = [ffi::SQLITE_IOERR_SHMSIZE, ffi::SQLITE_IOERR_WRITE, ffi::SQLITE_IOERR_FSYNC];
        assert!(passing.into_iter().all(|code| passes(fault(failed(code)))));
        assert!(!passes(fault(failed(ffi::SQLITE_IOERR_READ))));
        // Read-only, corrupt, no database at all.
        connection.pragma_update(None, "query_only", true).unwrap();
        let read_only = connection.execute("DELETE FROM record", []).unwrap_err();
        assert!(!passes(fault(read_only)));
        let garbage = dir.path().join("garbage.db");
        fs::write(&garbage, [b'x'; 8192]).unwrap();
        let error = connect(&garbage, Duration::ZERO).unwrap_err();
        assert!(matches!(error, StoreError::Storage { .. }), "{error:?}");
    }

    #[test]
    fn many_make_a_database_at_the_same_time() {
        for _ in 0..40 {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("state.db");
            let together = std::sync::Barrier::new(8);
            thread::scope(|scope| {
                for _ in 0..8 {
                    scope.spawn(|| {
                        together.wait();
                        connect(&path, PATIENCE).unwrap();
                    });
                }
            });
        }
    }

    #[test]
    fn a_database_of_a_newer_version_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        connect(&path, PATIENCE).unwrap().pragma_update(None, "user_version", VERSION + 1).unwrap();
        let error = connect(&path, PATIENCE).unwrap_err().to_string();
        let newer = format!("newer version of quorate (schema {})", VERSION + 1);
        assert!(error.contains(&newer), "{error}");
    }

    #[test]
    fn the_database_and_what_lies_beside_it_are_private() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.db");
        let mode = |name: &str| {
            let file = fs::metadata(dir.path().join(name)).unwrap();
            file.permissions().mode() & 0o777
        };
        keep_private(&path).unwrap();
        assert_eq!(mode("state.db"), 0o600);
        let connection = connect(&path, PATIENCE).unwrap();
        connection.execute("INSERT INTO record VALUES ('a', 0, 0, 'x')", []).unwrap();
        let all = ["state.db", "state.db-wal", "state.db-shm"];
        assert_eq!(all.map(mode), [0o600; 3]);
        // As an earlier version made them.
        for name in all {
            fs::set_permissions(dir.path().join(name), Permissions::from_mode(0o644)).unwrap();
        }
        keep_private(&path).unwrap();
        assert_eq!(all.map(mode), [0o600; 3]);
    }
}
