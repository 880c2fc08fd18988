//! The backups that a cluster's store had when it was read.
use quorate_contract::{ListedBackup, ListedState};
use quorate_journal::coverage::{ClusterHistory, JobStores};

pub(crate) struct BackupList {
    pub(crate) stores: JobStores,
    /// Newest first.
    pub(crate) backups: Vec<ListedBackup>,
}

/// A listed backup, with the results of this server's checks.
pub(crate) struct CheckedBackup<'a> {
    pub(crate) listed: &'a ListedBackup,
    pub(crate) state: ListedState,
    pub(crate) verified_at: Option<u64>,
}

impl BackupList {
    pub(crate) fn checked(&self, history: &ClusterHistory) -> Vec<CheckedBackup<'_>> {
        let checked = self.backups.iter().map(|listed| {
            let is_damaged = listed.state == ListedState::Damaged
                || history.is_backup_damaged(listed.created_ms, &self.stores);
            let verified_at = history.backup_verified_at(listed.created_ms, &self.stores);
            let state = if is_damaged { ListedState::Damaged } else { listed.state };
            CheckedBackup { listed, state, verified_at: verified_at.filter(|_| !is_damaged) }
        });
        checked.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ListedState::{Complete, Damaged};
    use quorate_contract::BackupChange;
    use quorate_journal::coverage::ChangedBackups;

    #[test]
    fn damage_in_the_store_or_in_the_history_ends_a_verification() {
        let (stores, mut history) = (JobStores::parse("s3://a", true), ClusterHistory::default());
        for (backups, to, at) in
            [(vec![1, 2, 3], BackupChange::Verified, 8), (vec![3], BackupChange::Damaged, 9)]
        {
            let stores = stores.clone();
            history.change_backups(&ChangedBackups { backups, ring: None, stores, to, at });
        }
        let backups = [(1, Complete), (2, Damaged), (3, Complete), (4, Complete)]
            .map(|(created_ms, state)| ListedBackup { created_ms, state, ..Default::default() });
        let list = BackupList { stores, backups: backups.into() };
        let found = list.checked(&history).into_iter().map(|row| (row.state, row.verified_at));
        let expected = [(Complete, Some(8)), (Damaged, None), (Damaged, None), (Complete, None)];
        assert_eq!(Vec::from_iter(found), expected);
    }
}
