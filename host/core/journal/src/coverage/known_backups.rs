//! A cluster's recent backups, and what purges and checks have reported about them.
use super::{
    backup::{ChangedBackups, CompleteBackup},
    job_stores::JobStores,
};
use quorate_contract::{BackupChange, ListedBackup, ListedState};
use quorate_schedule::JobId;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Older backups are forgotten, and so no longer count.
const MAX_BACKUPS: usize = 256;
/// The key for the reports of jobs that name no store. They always count.
const UNNAMED_STORE: &str = "";

/// A successful read of all backups in a cluster's saved stores.
#[derive(Clone, Debug)]
pub struct StoreListing {
    /// The history's `expected_backups` from before the read. A later backup may have been
    /// unfinished during the read, so the list says nothing about it.
    pub expected: Vec<u64>,
    /// The stores that were read.
    pub stores: JobStores,
    /// Their backups.
    pub backups: Vec<ListedBackup>,
    /// The time of the read.
    pub at: u64,
}

impl StoreListing {
    /// Returns an entry whose job is unknown. It may be any backup that seems to be absent.
    pub fn unidentified(&self) -> Option<&ListedBackup> {
        self.backups.iter().find(|backup| backup.created_ms == 0)
    }
}

/// The facts about one backup. Those from jobs only grow, so reports may come in any order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct KnownBackup {
    /// `None` unless its job is known to have completed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    job: Option<JobId>,
    /// By the URL of the store.
    stores: BTreeMap<String, StoredBackup>,
    /// The time since which its store no longer lists it as complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_since: Option<u64>,
    /// The saved stores that last listed it as complete, if it was made in others.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    moved_to: BTreeSet<String>,
}

/// The facts about a backup in one store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct StoredBackup {
    /// The backup was made in this store, or the cluster has moved to it. Other stores have copies.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_primary: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    damaged_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    intact_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    removed_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    verified_at: Option<u64>,
}

impl StoredBackup {
    fn lost_at(&self) -> Option<u64> {
        self.damaged_at.filter(|at| Some(*at) >= self.intact_at).or(self.removed_at)
    }
}

impl KnownBackup {
    /// Returns `true` if the backup is known to belong to another store.
    fn is_copy(&self, url: &str) -> bool {
        url != UNNAMED_STORE
            && self.stores.get(url).is_none_or(|stored| !stored.is_primary)
            && self.stores.values().any(|stored| stored.is_primary)
    }

    fn originals(&self) -> impl Iterator<Item = &StoredBackup> {
        self.stores.iter().filter(|(url, _)| !self.is_copy(url)).map(|(_, stored)| stored)
    }

    /// Returns since when the backup cannot be restored; `None` if it can.
    fn lost_at(&self) -> Option<u64> {
        self.reported_lost_at().or(self.missing_since)
    }

    /// Returns when a job purged the backup, or found it damaged.
    fn reported_lost_at(&self) -> Option<u64> {
        self.originals().filter_map(StoredBackup::lost_at).min()
    }

    fn primary_urls(&self) -> impl Iterator<Item = &String> {
        self.stores.iter().filter(|(_, stored)| stored.is_primary).map(|(url, _)| url)
    }

    /// Returns `true` if a job has completed the backup in a named store, and none has purged it.
    fn is_expected(&self) -> bool {
        self.job.is_some() && self.primary_urls().next().is_some() && !self.is_removed()
    }

    fn is_removed(&self) -> bool {
        self.originals().any(|stored| stored.removed_at.is_some())
    }
}

/// The backups by the time at which their jobs were created.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownBackups(BTreeMap<u64, KnownBackup>);

impl KnownBackups {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, backup: CompleteBackup, stores: &JobStores) {
        let known = self.0.entry(backup.began_at).or_default();
        known.job = known.job.take().max(Some(backup.job));
        for url in &stores.urls {
            known.stores.entry(url.clone()).or_default().is_primary = true;
        }
    }

    pub(super) fn change(&mut self, changed: &ChangedBackups) {
        let JobStores { urls, is_saved } = &changed.stores;
        let unnamed = urls.is_empty().then_some(UNNAMED_STORE);
        for url in urls.iter().map(String::as_str).chain(unnamed) {
            for began_at in &changed.backups {
                let known = self.0.entry(*began_at).or_default();
                let stored = known.stores.entry(url.to_owned()).or_default();
                stored.is_primary |= *is_saved;
                let time = match changed.to {
                    BackupChange::Damaged => &mut stored.damaged_at,
                    BackupChange::Intact => &mut stored.intact_at,
                    BackupChange::Removed => &mut stored.removed_at,
                    BackupChange::Verified => &mut stored.verified_at,
                };
                *time = (*time).max(Some(changed.at));
                if changed.to == BackupChange::Verified && stored.is_primary {
                    known.missing_since.take_if(|since| *since < changed.at);
                }
            }
        }
    }

    pub(super) fn expected(&self) -> Vec<u64> {
        self.0.iter().filter(|(_, known)| known.is_expected()).map(|(at, _)| *at).collect()
    }

    pub(super) fn apply_listing(&mut self, listing: &StoreListing) {
        let has_unidentified = listing.unidentified().is_some();
        for began_at in &listing.expected {
            let Some(known) = self.0.get_mut(began_at) else { continue };
            let listed = listing.backups.iter().filter(|backup| backup.created_ms == *began_at);
            let states = Vec::from_iter(listed.map(|backup| backup.state));
            let is_unreadable =
                states.contains(&ListedState::Unreadable) || states.is_empty() && has_unidentified;
            let read = &listing.stores.urls;
            let has_all_stores = known.primary_urls().all(|url| read.contains(url));
            let has_moved_here = !known.moved_to.is_empty() && known.moved_to.is_subset(read);
            if states.contains(&ListedState::Complete) {
                known.missing_since = None;
                known.moved_to = if has_all_stores { BTreeSet::new() } else { read.clone() };
            } else if (has_all_stores || has_moved_here) && !is_unreadable {
                known.missing_since.get_or_insert(listing.at);
            }
        }
    }

    /// Returns the newest backup that would count if its store listed it as complete.
    pub(super) fn newest_missing(&self) -> Option<CompleteBackup> {
        let (at, known) = self.0.iter().rfind(|(_, known)| {
            known.missing_since.is_some() && known.reported_lost_at().is_none()
        })?;
        Some(CompleteBackup { began_at: *at, job: known.job.clone()? })
    }

    pub(super) fn newest_time(&self) -> Option<u64> {
        let stored = self.0.values().flat_map(|known| known.stores.values());
        let changes = stored.filter_map(|one| {
            one.damaged_at.max(one.intact_at).max(one.verified_at).max(one.removed_at)
        });
        let missing = self.0.values().filter_map(|known| known.missing_since);
        changes.chain(missing).max().max(self.0.keys().next_back().copied())
    }

    /// Forgets the backups and the good checks after `now`. Later losses count from `now`.
    pub(super) fn forget_after(&mut self, now: u64) {
        self.0.retain(|began_at, _| *began_at <= now);
        for known in self.0.values_mut() {
            known.missing_since = known.missing_since.min(Some(now));
        }
        for stored in self.0.values_mut().flat_map(|known| known.stores.values_mut()) {
            stored.intact_at.take_if(|at| *at > now);
            stored.verified_at.take_if(|at| *at > now);
            stored.damaged_at = stored.damaged_at.min(Some(now));
            stored.removed_at = stored.removed_at.min(Some(now));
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

    /// Returns `true` if the backup is known, was not removed, and is no copy in these stores.
    pub(super) fn is_stored_in(&self, began_at: u64, stores: &JobStores) -> bool {
        let Some(known) = self.0.get(&began_at) else { return false };
        let JobStores { urls, is_saved } = stores;
        !known.is_removed()
            && (*is_saved || urls.is_empty() || urls.iter().any(|url| !known.is_copy(url)))
    }

    /// Returns the oldest of the last verifications in these stores; `None` if one of them has had
    /// none since its last damage.
    pub(super) fn verified_at(&self, began_at: u64, stores: &JobStores) -> Option<u64> {
        let times = self.in_stores(began_at, stores).map(|stored| {
            stored.and_then(|stored| stored.verified_at.filter(|at| Some(*at) > stored.damaged_at))
        });
        times.min().flatten()
    }

    pub(super) fn is_damaged_in(&self, began_at: u64, stores: &JobStores) -> bool {
        let mut known = self.in_stores(began_at, stores).flatten();
        known.any(|stored| stored.damaged_at > stored.intact_at.max(stored.verified_at))
    }

    fn in_stores<'a>(
        &'a self,
        began_at: u64,
        JobStores { urls, .. }: &'a JobStores,
    ) -> impl Iterator<Item = Option<&'a StoredBackup>> {
        let urls = urls.iter().map(String::as_str).chain(urls.is_empty().then_some(UNNAMED_STORE));
        urls.map(move |url| self.0.get(&began_at)?.stores.get(url))
    }

    /// Returns `true` if a complete backup is damaged, and was not removed.
    pub(super) fn has_damaged(&self) -> bool {
        let mut complete = self.0.values().filter(|known| known.job.is_some());
        complete.any(|known| !known.is_removed() && known.reported_lost_at().is_some())
    }

    /// Returns when a complete backup was last removed, or found damaged or missing.
    pub(super) fn last_loss(&self) -> Option<u64> {
        self.0.values().filter(|known| known.job.is_some()).filter_map(KnownBackup::lost_at).max()
    }
}
