//! The interface of code that runs the same SQL on both databases.
use crate::{
    error::SqlError,
    statement::{Rows, Statement},
};

/// A lock that a transaction holds until its end. On SQLite, all locks are one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lock {
    /// For creating the tables.
    Schema,
    /// For appending to the server's journal.
    ServerJournal,
    /// For changing the history of a cluster.
    Histories,
}

/// A connection whose methods block. The statements of one call take one round trip.
///
/// Dropping it ends an open transaction without a commit. The methods fail with the error of the
/// first statement that fails.
pub trait Connection {
    /// Returns the database's file or address, for messages.
    fn name(&self) -> String;

    /// Runs one statement, in the open transaction if there is one.
    fn query(&mut self, statement: Statement) -> Result<Rows, SqlError>;

    /// Begins a transaction, waits for the lock, and returns the result of a first statement.
    fn begin(&mut self, lock: Lock, first: Statement) -> Result<Rows, SqlError>;

    /// Runs the last statements of a transaction, and returns when it is on disk.
    fn commit(&mut self, last: Vec<Statement>) -> Result<(), SqlError>;

    /// Ends a transaction without a change.
    fn rollback(&mut self) -> Result<(), SqlError>;
}
