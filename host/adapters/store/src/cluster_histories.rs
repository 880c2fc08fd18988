//! The store's interface to the histories of clusters, which outlive their jobs.
use crate::{
    connection_pool::CallError,
    history_queue::add_queued,
    history_rows::{HistoryChange, find},
    journal_store::SqliteStore,
};
use quorate_journal::coverage::ClusterHistory;
use quorate_ports::StoreFuture;
use quorate_ring::RingIdentity;

impl SqliteStore {
    /// Adds the journals' new repairs and backups to the histories. Returns a message for each
    /// journal that cannot be read.
    pub fn update_histories(&self) -> StoreFuture<'_, Vec<String>> {
        let path = self.path.clone();
        self.pool.write(move |connection| add_queued(connection, &path))
    }

    /// Returns the history of the cluster with this ring, as of the last update.
    pub fn history(&self, ring: RingIdentity) -> StoreFuture<'_, Option<ClusterHistory>> {
        let path = self.path.clone();
        self.pool.read(move |connection| {
            Ok::<_, CallError>(find(connection, &path, &[ring])?.map(|(_, history)| history))
        })
    }

    /// Changes or creates the history of the cluster with this ring, and returns it. `edit` is
    /// called again if another process came first.
    pub fn edit_history(
        &self,
        ring: RingIdentity,
        edit: impl Fn(&mut ClusterHistory) + Send + 'static,
    ) -> StoreFuture<'_, ClusterHistory> {
        let (path, rings) = (self.path.clone(), [ring]);
        self.pool.write(move |connection| {
            loop {
                let mut change = HistoryChange::begin(connection, &path, &rings)?;
                edit(&mut change.history);
                if let Some(history) = change.commit(connection, |_| Ok(()))? {
                    return Ok::<_, CallError>(history);
                }
            }
        })
    }
}

#[cfg(test)]
#[path = "cluster_histories_tests.rs"]
mod tests;
