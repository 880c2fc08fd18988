//! [`PostgresStore`]: its connections, and the right to write.
use super::append_queue::AppendQueue;
use crate::{Home, home::storage_error, waiters::Waiters};
use quorate_ports::{JobId, StoreError};
use quorate_sql::{Postgres, PostgresConnection, SqlError, SqlErrorKind, Statement, sql};
use std::{
    path::Path,
    sync::{Arc, OnceLock},
};

/// The statements that create the store's tables in an empty database.
pub const POSTGRES_TABLES: &str = include_str!("schema.sql");

/// The proof that a process leads a pool. It is void once the pool has another leader or term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The pool's name.
    pub pool: String,
    /// The leader's process.
    pub instance: i64,
    /// The leader's term.
    pub term: u64,
}

pub(super) struct Shared {
    pub(super) home: Home,
    pub(super) queries: Postgres,
    /// For long work on blocking threads, which must not keep a query waiting.
    pub(super) transfers: Postgres,
    pub(super) waiters: Arc<Waiters>,
    /// Is set when the task that polls for the waiters has been started.
    pub(super) poll: OnceLock<()>,
    pub(super) appends: AppendQueue,
    /// Is held while a file of host keys and its row differ.
    pub(super) host_keys: tokio::sync::Mutex<()>,
}

/// The journals of all servers' jobs. Without a [`Fence`], it changes no job. Clones share their
/// connections.
#[derive(Clone)]
pub struct PostgresStore {
    pub(super) shared: Arc<Shared>,
    fence: Option<Fence>,
}

impl PostgresStore {
    /// Creates the store of a database that has [`POSTGRES_TABLES`]. Does not connect.
    pub fn new(database: &Postgres, home: Home) -> Self {
        let waiters = Arc::<Waiters>::default();
        let shared = Shared {
            home,
            queries: database.separate_pool(4),
            transfers: database.separate_pool(3),
            appends: AppendQueue::start(database, waiters.clone()),
            waiters,
            poll: OnceLock::new(),
            host_keys: tokio::sync::Mutex::default(),
        };
        Self { shared: Arc::new(shared), fence: None }
    }

    /// Returns `true`, once, if an append to the job has failed because the database went back to
    /// an older copy.
    pub fn take_rollback(&self, job: &JobId) -> bool {
        self.shared.appends.take_rollback(job)
    }

    /// Returns the same store, for the jobs of one pool.
    pub fn with_fence(&self, fence: Fence) -> Self {
        Self { shared: self.shared.clone(), fence: Some(fence) }
    }

    /// Returns the home directory that has this server's files.
    pub fn home(&self) -> &Home {
        &self.shared.home
    }

    pub(super) fn error(&self, what: &dyn std::fmt::Display) -> StoreError {
        storage_error(Path::new(self.shared.queries.name()), what)
    }

    pub(super) fn fence(&self) -> Result<&Fence, StoreError> {
        self.fence.as_ref().ok_or_else(|| self.error(&"this server does not lead the job's pool"))
    }

    /// Returns the statement that must come first in each transaction that changes a job.
    pub(super) fn check_leader(&self) -> Result<Statement, StoreError> {
        let Fence { pool, instance, term } = self.fence()?;
        Ok(sql!("SELECT check_leader($1, $2, $3)", pool, *instance, *term))
    }

    /// Runs long work on a blocking thread, with a connection of its own.
    pub(super) async fn transfer<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self, &mut PostgresConnection) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (store, mut connection) = (self.clone(), self.shared.transfers.connect().await?);
        let done = tokio::task::spawn_blocking(move || work(&store, &mut connection)).await;
        done.map_err(|error| self.error(&error))?
    }
}

/// Converts the error of a write for a job.
pub(super) fn write_error(job: &JobId, error: SqlError) -> StoreError {
    match error.kind == SqlErrorKind::Fenced {
        true => StoreError::OwnershipLost(job.clone()),
        false => error.into(),
    }
}
