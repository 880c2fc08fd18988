//! Runs SQLite calls on blocking threads, with connections that are used again.
use crate::{
    database_schema::{BUSY_TIMEOUT, connect, sqlite_error},
    home::storage_error,
};
use quorate_ports::{StoreError, StoreFuture};
use rusqlite::Connection;
use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::Semaphore;

/// The maximum number of concurrent reads, and of idle connections.
const POOL_SIZE: usize = 4;

/// The failure of a call: SQLite's error, or one that is final already.
pub(crate) enum CallError {
    Sqlite(rusqlite::Error),
    Store(StoreError),
}

impl CallError {
    /// Converts the failure of a call to the database at `path`.
    pub(crate) fn at(self, path: &Path) -> StoreError {
        match self {
            Self::Sqlite(error) => sqlite_error(path, &error),
            Self::Store(error) => error,
        }
    }
}

impl From<rusqlite::Error> for CallError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Sqlite(error)
    }
}

impl From<StoreError> for CallError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

/// The connections of a store, except that of its write thread.
pub(crate) struct ConnectionPool {
    path: PathBuf,
    idle: Mutex<Vec<Connection>>,
    readers: Arc<Semaphore>,
}

impl ConnectionPool {
    pub(crate) fn new(path: PathBuf) -> Arc<Self> {
        Arc::new(Self {
            path,
            idle: Mutex::default(),
            readers: Arc::new(Semaphore::new(POOL_SIZE)),
        })
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a call on this thread.
    pub(crate) fn run_blocking<T, E: Into<CallError>>(
        &self,
        call: impl FnOnce(&mut Connection) -> Result<T, E>,
    ) -> Result<T, StoreError> {
        let idle = self.idle().pop();
        let mut connection = idle.map_or_else(|| connect(&self.path, BUSY_TIMEOUT), Ok)?;
        // A connection that failed is closed, since its state is unknown.
        let value = call(&mut connection).map_err(|error| error.into().at(&self.path))?;
        let mut idle = self.idle();
        if idle.len() < POOL_SIZE {
            idle.push(connection);
        }
        Ok(value)
    }

    /// Runs a call that only reads, once a connection is free.
    pub(crate) fn read<T: Send + 'static, E: Into<CallError>>(
        self: &Arc<Self>,
        call: impl FnOnce(&mut Connection) -> Result<T, E> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        Box::pin(async move {
            let permit = self.readers.clone().acquire_owned().await;
            let call = move |connection: &mut Connection| {
                let _permit = permit;
                call(connection)
            };
            self.write(call).await
        })
    }

    /// Runs a call that may wait for another process. It does not count against the limit, so that
    /// it keeps no read waiting.
    pub(crate) fn write<T: Send + 'static, E: Into<CallError>>(
        self: &Arc<Self>,
        call: impl FnOnce(&mut Connection) -> Result<T, E> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        let pool = self.clone();
        Box::pin(async move {
            let task = tokio::task::spawn_blocking(move || pool.run_blocking(call));
            task.await.map_err(|error| storage_error(&self.path, &error))?
        })
    }
}
