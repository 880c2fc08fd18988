//! The failure of a statement or a connection.
use quorate_ports::StoreError;
use std::fmt;

/// The causes to which a caller reacts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SqlErrorKind {
    /// The database refused the statement for now, or could not be reached. Nothing was written.
    Temporary,
    /// The connection was lost while the database worked, so a commit may have succeeded.
    Interrupted,
    /// A row with the same key exists.
    Duplicate,
    /// The writer no longer leads its pool.
    Fenced,
    /// A repeat would fail too.
    Permanent,
}

/// A failed statement or connection. It contains no password.
#[derive(Clone, Debug)]
pub struct SqlError {
    /// The cause.
    pub kind: SqlErrorKind,
    /// The database's file or address.
    pub database: String,
    /// The description.
    pub message: String,
}

impl SqlError {
    /// Creates an error that a repeat would not fix.
    pub fn permanent(database: impl fmt::Display, message: impl fmt::Display) -> Self {
        let (database, message) = (database.to_string(), message.to_string());
        Self { kind: SqlErrorKind::Permanent, database, message }
    }
}

impl fmt::Display for SqlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.database, self.message)
    }
}

impl std::error::Error for SqlError {}

impl From<SqlError> for StoreError {
    fn from(SqlError { kind, database: path, message }: SqlError) -> Self {
        match kind {
            SqlErrorKind::Temporary | SqlErrorKind::Interrupted => {
                Self::Unavailable { path, message }
            }
            SqlErrorKind::Duplicate | SqlErrorKind::Fenced | SqlErrorKind::Permanent => {
                Self::Storage { path, message }
            }
        }
    }
}
