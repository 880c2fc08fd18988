//! The schema of `server.db`.
use crate::files::directories::file_error;
use quorate_engine::EngineError;
use rusqlite::Connection;
use std::{
    error::Error,
    fs::{self, File},
    io,
    os::unix::fs::OpenOptionsExt,
    path::Path,
    time::Duration,
};

/// The version of the schema and of the records in it, in both databases. A release with new
/// records or members must raise it, because an older one would fail on them or ignore them.
pub(crate) const VERSION: i64 = 3;

/// Each table, with its key and its other columns.
pub(crate) const TABLES: [(&str, &str, &str); 6] = [
    ("record", "seq", "body, hash, schedule, kind, at, by, cluster, version"),
    ("checkpoint", "seq", "until"),
    ("snapshot", "seq", "body"),
    ("task", "number", "id, cluster, command, state, by, schedule, created_at, body, runbook"),
    ("reply", "token, key", "request, at, status, body"),
    ("webhook", "name", "seq, scope"),
];

/// The changes from each schema to the next, with the types of PostgreSQL.
const MIGRATIONS: [&str; VERSION as usize - 1] =
    [include_str!("schema_2.sql"), include_str!("schema_3.sql")];

/// Returns the changes from one known schema to a later one.
pub(crate) fn migrations(from: i64, to: i64) -> impl Iterator<Item = &'static str> {
    (2..).zip(MIGRATIONS).filter(move |(next, _)| from < *next && *next <= to).map(|step| step.1)
}

/// The file beside `server.db` with which an admin can go back to the older release.
pub(crate) const COPY_BEFORE_UPGRADE: &str = "before-upgrade.db";

const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// `record` is the journal. `snapshot` and `task` are derived from it.
const SCHEMA_1: &str = "
    BEGIN;
    CREATE TABLE record (
        seq      INTEGER PRIMARY KEY,
        body     TEXT NOT NULL,
        hash     TEXT NOT NULL,
        schedule TEXT
    ) STRICT;
    CREATE INDEX record_by_schedule ON record (schedule, seq) WHERE schedule IS NOT NULL;
    CREATE TABLE snapshot (seq INTEGER PRIMARY KEY, body TEXT NOT NULL) STRICT;
    CREATE TABLE task (
        number     INTEGER PRIMARY KEY,
        id         TEXT    NOT NULL UNIQUE,
        cluster    TEXT    NOT NULL,
        command    TEXT    NOT NULL,
        state      TEXT    NOT NULL,
        by         TEXT    NOT NULL,
        schedule   TEXT,
        created_at INTEGER NOT NULL,
        body       TEXT    NOT NULL
    ) STRICT;
    CREATE INDEX task_by_cluster ON task (cluster, number);
    CREATE INDEX task_by_state ON task (state, number);
    CREATE INDEX task_by_operator ON task (by, number);
    CREATE TABLE reply (
        token   TEXT    NOT NULL,
        key     TEXT    NOT NULL,
        request TEXT    NOT NULL,
        at      INTEGER NOT NULL,
        status  INTEGER NOT NULL,
        body    TEXT    NOT NULL,
        PRIMARY KEY (token, key)
    ) STRICT;
    CREATE INDEX reply_by_time ON reply (at);
    CREATE TABLE webhook (name TEXT PRIMARY KEY, seq INTEGER NOT NULL) STRICT;
    PRAGMA user_version = 1;
    COMMIT;";

pub(super) fn connect(path: &Path) -> rusqlite::Result<Connection> {
    let connection = Connection::open(path)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    // A record must survive a power cut: WAL alone does not flush at every commit.
    connection.pragma_update(None, "synchronous", "FULL")?;
    Ok(connection)
}

/// Writes [`COPY_BEFORE_UPGRADE`] if the database has an older schema. Returns `true` if it did.
pub(super) fn copy_if_older(path: &Path) -> Result<bool, EngineError> {
    let version = || -> Result<i64, EngineError> {
        let read = |from: Connection| from.query_row("PRAGMA user_version", [], |row| row.get(0));
        connect(path).and_then(read).map_err(|error| file_error(path, error))
    };
    if !path.exists() || !(1..VERSION).contains(&version()?) {
        return Ok(false);
    }
    let copy = path.with_file_name(COPY_BEFORE_UPGRADE);
    let partial = copy.with_extension("partial");
    let write = || -> Result<(), Box<dyn Error>> {
        let file =
            File::options().write(true).create(true).truncate(true).mode(0o600).open(&partial)?;
        connect(path)?.execute("VACUUM INTO ?1", [&*partial.to_string_lossy()])?;
        // A server turns this on only in a new database.
        connect(&partial)?.pragma_update(None, "journal_mode", "WAL")?;
        file.sync_all()?;
        fs::rename(&partial, &copy)?;
        Ok(File::open(path.with_file_name(""))?.sync_all()?)
    };
    write().map(|()| true).map_err(|error| {
        // If a leftover stays, the next try overwrites it.
        let _ = fs::remove_file(&partial);
        file_error(&copy, error).hint("nothing has changed; make room for a copy of server.db")
    })
}

/// Creates the database if it is missing, and migrates an older one. No server may be using it.
pub(crate) fn create(path: &Path) -> Result<(), EngineError> {
    match File::options().write(true).create_new(true).mode(0o600).open(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            return Err(file_error(path, error));
        }
        _ => {}
    }
    let open = || -> rusqlite::Result<i64> {
        let connection = connect(path)?;
        let version = connection.query_row("PRAGMA user_version", [], |row| row.get(0))?;
        if version == 0 {
            connection.pragma_update(None, "journal_mode", "WAL")?;
            connection.execute_batch(SCHEMA_1)?;
        }
        if (0..VERSION).contains(&version) {
            let changes = String::from_iter(migrations(version, VERSION));
            let changes = changes.replace("bigint", "INTEGER").replace("/* STRICT */", "STRICT");
            let script = format!("BEGIN; {changes} PRAGMA user_version = {VERSION}; COMMIT");
            connection.execute_batch(&script)?;
        }
        Ok(version)
    };
    match open().map_err(|error| file_error(path, error))? {
        0..=VERSION => Ok(()),
        newer => Err(file_error(path, format!("a newer quorate wrote it (schema {newer})"))
            .hint("start that version of quorate")),
    }
}
