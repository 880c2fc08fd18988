//! The database of a session, and what differs between its two kinds.
use crate::EngineError;
use quorate_ports::{Outputs, Store};
use quorate_store::{FileOutputs, HistoryStore, Home, PostgresStore, SqliteStore};
use std::sync::Arc;

#[derive(Clone)]
pub(crate) enum Database {
    /// In the home directory.
    Sqlite(Arc<SqliteStore>),
    /// Shared with other servers.
    Postgres(PostgresStore),
}

impl Database {
    pub(super) fn store(&self) -> Arc<dyn Store> {
        match self {
            Self::Sqlite(store) => store.clone(),
            Self::Postgres(store) => Arc::new(store.clone()),
        }
    }

    pub(crate) fn histories(&self) -> &dyn HistoryStore {
        match self {
            Self::Sqlite(store) => &**store,
            Self::Postgres(store) => store,
        }
    }

    pub(crate) fn outputs(&self, home: &Home) -> Arc<dyn Outputs> {
        match self {
            Self::Sqlite(_) => Arc::new(FileOutputs::new(home)),
            Self::Postgres(store) => Arc::new(store.clone()),
        }
    }

    pub(crate) fn shared(&self) -> Option<&PostgresStore> {
        match self {
            Self::Sqlite(_) => None,
            Self::Postgres(store) => Some(store),
        }
    }

    /// Returns the store for an export or an import.
    pub(crate) fn sqlite(&self) -> Result<&SqliteStore, EngineError> {
        match self {
            Self::Sqlite(store) => Ok(store),
            Self::Postgres(_) => Err(EngineError::usage("jobs in PostgreSQL cannot be exported")),
        }
    }
}
