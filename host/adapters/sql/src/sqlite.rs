//! [`Connection`] on SQLite.
use crate::{
    connection::{Connection, Lock},
    error::{SqlError, SqlErrorKind},
    statement::{Rows, Statement, Value},
};
use rusqlite::{
    ErrorCode, ffi, params_from_iter,
    types::{Assign, ToSql, ValueRef},
};
use std::path::Path;

/// Converts an error of the SQLite database at `path`.
pub fn sqlite_error(path: &Path, error: &rusqlite::Error) -> SqlError {
    let kind = match error {
        rusqlite::Error::SqliteFailure(error, _) => match (error.code, error.extended_code.get()) {
            (ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked | ErrorCode::DiskFull, _)
            // No room for the shared memory; nor, where a quota is used up, for what is written,
            // which some file systems notice when it is flushed. Nothing is committed then.
            | (_, ffi::SQLITE_IOERR_SHMSIZE | ffi::SQLITE_IOERR_WRITE | ffi::SQLITE_IOERR_FSYNC) => {
                SqlErrorKind::Temporary
            }
            (_, ffi::SQLITE_CONSTRAINT_PRIMARYKEY | ffi::SQLITE_CONSTRAINT_UNIQUE) => {
                SqlErrorKind::Duplicate
            }
            _ => SqlErrorKind::Permanent,
        },
        _ => SqlErrorKind::Permanent,
    };
    SqlError { kind, ..SqlError::permanent(path.display(), error) }
}

impl ToSql for Value {
    fn to_sql(&self, target: Assign<'_>) -> rusqlite::Result<()> {
        match self {
            Self::Null => target.assign_null(),
            Self::Integer(number) => number.to_sql(target),
            Self::Text(text) => text.to_sql(target),
            Self::Bytes(bytes) => bytes.to_sql(target),
            Self::Integers(_) | Self::Texts(_) => {
                Err(rusqlite::Error::ToSqlConversionFailure("SQLite has no arrays".into()))
            }
        }
    }
}

fn read_column(row: &rusqlite::Row<'_>, index: usize) -> rusqlite::Result<Value> {
    Ok(match row.get_ref(index)? {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => Value::Integer(number),
        ValueRef::Blob(bytes) => Value::Bytes(bytes.into()),
        ValueRef::Text(_) | ValueRef::Real(_) => Value::Text(row.get(index)?),
    })
}

/// An open SQLite database, and its path.
pub struct SqliteConnection<'a>(pub &'a rusqlite::Connection, pub &'a Path);

impl SqliteConnection<'_> {
    fn execute(&self, sql: &str) -> Result<(), SqlError> {
        self.0.execute_batch(sql).map_err(|error| sqlite_error(self.1, &error))
    }
}

impl Connection for SqliteConnection<'_> {
    fn name(&self) -> String {
        self.1.display().to_string()
    }

    fn query(&mut self, Statement { sql, values }: Statement) -> Result<Rows, SqlError> {
        let run = || {
            let mut prepared = self.0.prepare_cached(&sql.replace('$', "?"))?;
            let width = prepared.column_count();
            let read =
                |row: &rusqlite::Row<'_>| (0..width).map(|it| read_column(row, it)).collect();
            prepared.query_map(params_from_iter(values), read)?.collect::<Result<_, _>>()
        };
        run().map(Rows).map_err(|error| sqlite_error(self.1, &error))
    }

    fn begin(&mut self, _: Lock, first: Statement) -> Result<Rows, SqlError> {
        self.execute("BEGIN IMMEDIATE")?;
        self.query(first)
    }

    fn commit(&mut self, last: Vec<Statement>) -> Result<(), SqlError> {
        last.into_iter().try_for_each(|statement| self.query(statement).map(drop))?;
        self.execute("COMMIT")
    }

    fn rollback(&mut self) -> Result<(), SqlError> {
        if self.0.is_autocommit() { Ok(()) } else { self.execute("ROLLBACK") }
    }
}

impl Drop for SqliteConnection<'_> {
    fn drop(&mut self) {
        // After a failure, the next transaction on this connection reports the cause.
        let _ = self.rollback();
    }
}
