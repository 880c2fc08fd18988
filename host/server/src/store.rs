//! The server's journal in SQLite, with the tables that are derived from it.
#[cfg(test)]
mod golden_tests;
mod queries;
mod schema;
mod writer;

pub(crate) use queries::TaskFilter;
pub(crate) use writer::Writer;

use crate::{live::lock, problem::Problem};
use quorate_fleet::Record;
use rusqlite::{Connection, Row, types::Type};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    path::PathBuf,
    sync::{Arc, Mutex},
};
use tokio::sync::Semaphore;

/// The number of connections for reading.
const READERS: usize = 4;

/// The time for which an answer is kept for its `Idempotency-Key`.
const REPLY_LIFETIME_MS: u64 = 86_400_000;

/// The part of an entry that its hash covers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct EntryBody {
    /// The entry's number, from 1.
    pub(crate) seq: u64,
    /// Its time, in milliseconds since 1970.
    pub(crate) at: u64,
    /// The name of the token that caused it; `None` for the server itself.
    pub(crate) by: Option<String>,
    pub(crate) record: Record,
}

/// An entry of the journal, as it is stored.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) seq: u64,
    /// An [`EntryBody`] as JSON.
    pub(crate) body: String,
    pub(crate) hash: String,
}

impl Entry {
    pub(crate) fn parse(&self) -> Result<EntryBody, Problem> {
        serde_json::from_str(&self.body)
            .map_err(|error| Problem::storage(format!("record {}: {error}", self.seq)))
    }
}

/// An `Idempotency-Key`, and the digest of the request that came with it.
#[derive(Clone, Debug)]
pub(crate) struct ReplyKey {
    /// The digest of the token's secret, so that a later token of the same name shares no keys.
    pub(crate) token: String,
    pub(crate) key: String,
    pub(crate) request: String,
}

/// The answer to a request that had an `Idempotency-Key`.
#[derive(Clone, Debug)]
pub(crate) struct StoredReply {
    pub(crate) key: ReplyKey,
    pub(crate) status: u16,
    pub(crate) body: String,
}

fn json_column<T: DeserializeOwned>(row: &Row<'_>, index: usize) -> rusqlite::Result<T> {
    serde_json::from_str(row.get_ref(index)?.as_str()?)
        .map_err(|error| rusqlite::Error::FromSqlConversionFailure(index, Type::Text, error.into()))
}

fn to_json(value: &impl Serialize) -> rusqlite::Result<String> {
    serde_json::to_string(value)
        .map_err(|error| rusqlite::Error::ToSqlConversionFailure(error.into()))
}

/// Reads the database on blocking threads.
#[derive(Clone)]
pub(crate) struct Reader {
    path: PathBuf,
    idle: Arc<Mutex<Vec<Connection>>>,
    slots: Arc<Semaphore>,
}

impl Reader {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, idle: Arc::default(), slots: Arc::new(Semaphore::new(READERS)) }
    }

    /// Runs a query on this thread.
    fn read_blocking<T>(
        &self,
        query: impl FnOnce(&Connection) -> rusqlite::Result<T>,
    ) -> Result<T, Problem> {
        let connection = lock(&self.idle).pop();
        let connection = connection.map_or_else(|| schema::connect(&self.path), Ok)?;
        let result = query(&connection);
        lock(&self.idle).push(connection);
        Ok(result?)
    }

    async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, Problem> {
        let slot = self.slots.clone().acquire_owned().await.map_err(Problem::storage)?;
        let reader = self.clone();
        let read = tokio::task::spawn_blocking(move || {
            let _slot = slot;
            reader.read_blocking(query)
        });
        read.await.map_err(|_| Problem::internal())?
    }
}
