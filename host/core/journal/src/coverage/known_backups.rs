//! A cluster's recent backups, and what purges and checks have reported about them.
use super::backup::{ChangedBackups, CompleteBackup};
use quorate_contract::BackupChange;
use quorate_schedule::JobId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Older backups are forgotten, and so no longer count.
const MAX_BACKUPS: usize = 256;

/// The facts about one backup. Each only grows, so reports may come in any order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct KnownBackup {
    /// `None` unless its job is known to have completed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    job: Option<JobId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    damaged_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    intact_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    removed_at: Option<u64>,
}

impl KnownBackup {
    /// Returns since when the backup cannot be restored; `None` if it can.
    fn lost_at(&self) -> Option<u64> {
        self.damaged_at.filter(|at| Some(*at) >= self.intact_at).or(self.removed_at)
    }
}

/// The backups by the time at which their jobs were created.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownBackups(BTreeMap<u64, KnownBackup>);

impl KnownBackups {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, backup: CompleteBackup) {
        let known = self.0.entry(backup.began_at).or_default();
        known.job = known.job.take().max(Some(backup.job));
    }

    pub(super) fn change(&mut self, changed: &ChangedBackups) {
        for began_at in &changed.backups {
            let known = self.0.entry(*began_at).or_default();
            let time = match changed.to {
                BackupChange::Damaged => &mut known.damaged_at,
                BackupChange::Intact => &mut known.intact_at,
                BackupChange::Removed => &mut known.removed_at,
            };
            *time = (*time).max(Some(changed.at));
        }
    }

    /// Forgets the oldest backups, but not the newest usable one.
    pub(super) fn prune(&mut self) {
        let usable = self.newest_usable().map(|backup| backup.began_at);
        if let Some(oldest) = self.0.keys().nth_back(MAX_BACKUPS - 1).copied() {
            self.0.retain(|began_at, _| *began_at >= oldest || Some(*began_at) == usable);
        }
    }

    pub(super) fn newest_usable(&self) -> Option<CompleteBackup> {
        let mut usable = self.0.iter().rev().filter(|(_, known)| known.lost_at().is_none());
        usable
            .find_map(|(at, known)| Some(CompleteBackup { began_at: *at, job: known.job.clone()? }))
    }

    /// Returns `true` if the backup is known, and was not removed.
    pub(super) fn is_stored(&self, began_at: u64) -> bool {
        self.0.get(&began_at).is_some_and(|known| known.removed_at.is_none())
    }

    /// Returns `true` if a complete backup is damaged, and was not removed.
    pub(super) fn has_damaged(&self) -> bool {
        let mut complete = self.0.values().filter(|known| known.job.is_some());
        complete.any(|known| known.removed_at.is_none() && known.lost_at().is_some())
    }

    /// Returns when a complete backup was last removed or found damaged.
    pub(super) fn last_loss(&self) -> Option<u64> {
        self.0.values().filter(|known| known.job.is_some()).filter_map(KnownBackup::lost_at).max()
    }
}
