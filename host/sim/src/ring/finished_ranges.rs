//! The ranges of finished stream sessions. Cassandra keeps them in system tables, also across
//! restarts, and does not stream them again.
use std::collections::{BTreeMap, BTreeSet};

use crate::sim_spec::SimRelease;

/// A keyspace, and the start and the end of a range.
pub(crate) type KeyspaceRange = (String, (i64, i64));

/// The content of one node's tables.
#[derive(Debug, Default)]
pub(crate) struct FinishedRanges {
    /// `system.available_ranges`, which bootstraps and rebuilds write.
    pub(crate) available: BTreeSet<KeyspaceRange>,
    /// `system.transferred_ranges`, which decommissions write. Maps a range and its receiver to
    /// the timestamp of the entry, in microseconds.
    pub(crate) transferred: BTreeMap<(KeyspaceRange, usize), i64>,
    /// The memtable of `transferred` has entries or tombstones.
    pub(crate) is_dirty: bool,
    /// The SSTables of `transferred`.
    pub(crate) sstables: usize,
}

/// Returns the name of the table that a release's decommission reads.
pub(crate) fn transfers_table(version: SimRelease) -> &'static str {
    if version < SimRelease::V4_0_17 { "transferred_ranges" } else { "transferred_ranges_v2" }
}

impl FinishedRanges {
    /// Records a transfer by the process with this gossip generation.
    pub(super) fn add_transfer(&mut self, range: KeyspaceRange, peer: usize, generation: u64) {
        self.transferred.insert((range, peer), generation.cast_signed() * 1_000_000 + 1);
        self.is_dirty = true;
    }

    /// Returns the keyspace and the peer of each row.
    pub(crate) fn transfer_rows(&self) -> Vec<(&str, usize)> {
        let rows = self.transferred.keys().map(|((keyspace, _), peer)| (keyspace.as_str(), *peer));
        Vec::from_iter(BTreeSet::from_iter(rows))
    }

    pub(crate) fn delete_transfers(&mut self, keyspace: &str, timestamp: i64) {
        self.transferred.retain(|((name, _), _), written| name != keyspace || *written > timestamp);
        self.is_dirty = true;
    }

    pub(crate) fn truncate_transfers(&mut self) {
        *self = Self { available: std::mem::take(&mut self.available), ..Self::default() };
    }

    pub(crate) fn flush_transfers(&mut self) {
        self.sstables += usize::from(std::mem::take(&mut self.is_dirty));
    }
}
