//! SQL statements that run on SQLite and on PostgreSQL, and the connections to PostgreSQL.
//!
//! Nothing here keeps state in a PostgreSQL session: no named statement, no `SET`, no `LISTEN` and
//! no session lock. So it also works through a pooler that shares connections between transactions.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod connection;
mod error;
mod postgres;
mod sqlite;
mod statement;
mod table_copy;

pub use connection::{Connection, Lock};
pub use error::{SqlError, SqlErrorKind};
pub use postgres::{DatabaseUrl, PasswordSource, Postgres, PostgresConnection};
pub use sqlite::{SqliteConnection, sqlite_error};
pub use statement::{FromValue, Row, Rows, Statement, Value};
pub use table_copy::TableCopy;
