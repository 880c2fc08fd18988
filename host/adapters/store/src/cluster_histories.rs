//! The store's interface to the histories of clusters, which outlive their jobs.
use crate::{
    history_rows::{edit, find, forget_after},
    journal_records::add_to_histories,
    journal_store::SqliteStore,
};
use quorate_journal::coverage::ClusterHistory;
use quorate_ports::{StoreError, StoreFuture};
use quorate_ring::RingIdentity;
use quorate_sql::SqliteConnection;

/// A change of a history. It is called again if another process came first.
pub type HistoryEdit = Box<dyn Fn(&mut ClusterHistory) + Send>;

/// The histories of clusters: their tables, their repairs and their last backup.
pub trait HistoryStore: Send + Sync {
    /// Adds the journals' new repairs and backups to the histories. Returns a message for each
    /// journal that cannot be read.
    fn update_histories(&self) -> StoreFuture<'_, Vec<String>>;

    /// Returns the history of the cluster with this ring, as of the last update.
    fn history(&self, ring: RingIdentity) -> StoreFuture<'_, Option<ClusterHistory>>;

    /// Changes or creates the history of the cluster with this ring, and returns it.
    fn edit_history(&self, ring: RingIdentity, how: HistoryEdit)
    -> StoreFuture<'_, ClusterHistory>;

    /// Applies [`ClusterHistory::forget_after`] to a history and its repairs, and returns it.
    fn forget_after(&self, ring: RingIdentity, now: u64) -> StoreFuture<'_, ClusterHistory>;
}

impl HistoryStore for SqliteStore {
    fn update_histories(&self) -> StoreFuture<'_, Vec<String>> {
        let path = self.path.clone();
        self.pool.write(move |connection| add_to_histories(connection, &path))
    }

    fn history(&self, ring: RingIdentity) -> StoreFuture<'_, Option<ClusterHistory>> {
        let path = self.path.clone();
        self.pool.read(move |connection| {
            let found = find(&mut SqliteConnection(connection, &path), &[ring])?;
            Ok::<_, StoreError>(found.map(|(_, history)| history))
        })
    }

    fn edit_history(
        &self,
        ring: RingIdentity,
        how: HistoryEdit,
    ) -> StoreFuture<'_, ClusterHistory> {
        let path = self.path.clone();
        self.pool.write(move |connection| {
            edit(&mut SqliteConnection(connection, &path), ring, &how).map_err(StoreError::from)
        })
    }

    fn forget_after(&self, ring: RingIdentity, now: u64) -> StoreFuture<'_, ClusterHistory> {
        let path = self.path.clone();
        self.pool.write(move |connection| {
            forget_after(&mut SqliteConnection(connection, &path), ring, now)
                .map_err(StoreError::from)
        })
    }
}

#[cfg(test)]
#[path = "cluster_histories_tests.rs"]
mod tests;
