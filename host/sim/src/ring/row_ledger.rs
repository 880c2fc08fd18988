//! The rows of the user keyspaces and the nodes that hold them. A row is only a token; it is
//! separate from the SSTable files and from the tables that CQL statements write. The writes to
//! roles are rows too, but no report counts them.
use std::collections::{BTreeMap, BTreeSet};

use quorate_oracle::HeldRange;

use crate::repair_history::{RepairRecord, contains};
use crate::roles::AUTH_KEYSPACE;
use crate::seeded_rng::SeededRng;

/// Rows at random tokens in each write, so that later tokens split ranges that have rows.
const SCATTERED_ROWS: usize = 256;

#[derive(Debug)]
struct Row {
    keyspace: usize,
    token: i64,
    holders: BTreeSet<usize>,
    /// The nodes whose cleanup has deleted the row's entry in a secondary index. The tombstone has
    /// the row's timestamp, so it also hides the entry of a copy that arrives later.
    index_tombstones: BTreeSet<usize>,
    /// No replica has missed the write.
    reached_all: bool,
}

impl Row {
    /// Writes to the live natural and pending replicas. Returns `None` if no natural one is live.
    fn write(
        keyspace: usize,
        ranges: &[HeldRange],
        token: i64,
        is_live: impl Fn(usize) -> bool,
    ) -> Option<Self> {
        let range = range_of(ranges, token)?;
        range.replicas.iter().find(|node| is_live(**node))?;
        let mut all = range.replicas.iter().chain(&range.pending).copied();
        let holders = all.clone().filter(|node| is_live(*node)).collect();
        Some(Self {
            keyspace,
            token,
            holders,
            index_tombstones: BTreeSet::new(),
            reached_all: all.all(is_live),
        })
    }
}

/// One row on its way between two nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    row: usize,
    pub(super) range: (i64, i64),
    pub(crate) source: usize,
    pub(crate) target: usize,
}

impl Transfer {
    /// Returns the two ends of its stream session.
    pub(super) const fn session(&self) -> (usize, usize) {
        (self.source, self.target)
    }
}

/// All rows, with the current placement.
#[derive(Debug)]
pub(crate) struct RowLedger {
    /// Each keyspace's name and ascending ranges, with pending replicas.
    pub(super) placement: Vec<(String, Vec<HeldRange>)>,
    rows: Vec<Row>,
}

pub(crate) fn range_of(ranges: &[HeldRange], token: i64) -> Option<&HeldRange> {
    ranges.get(ranges.partition_point(|range| range.end < token)).or(ranges.first())
}

impl RowLedger {
    /// Creates rows that are on all of their replicas.
    pub(super) fn new(placement: Vec<(String, Vec<HeldRange>)>) -> Self {
        let mut ledger = Self { placement, rows: Vec::new() };
        ledger.write(|_| true);
        ledger
    }

    /// Writes rows into every range, on the natural and pending replicas that are live.
    pub(crate) fn write(&mut self, is_live: impl Fn(usize) -> bool) {
        let mut random = SeededRng::new(!(self.rows.len() as u64));
        for (keyspace, (name, ranges)) in self.placement.iter().enumerate() {
            if name == AUTH_KEYSPACE {
                continue;
            }
            let scattered = (0..SCATTERED_ROWS).map(|_| random.next().cast_signed());
            for token in ranges.iter().map(|range| range.end).chain(scattered) {
                self.rows.extend(Row::write(keyspace, ranges, token, &is_live));
            }
        }
    }

    /// Writes one row and returns its index; `None` if it has no live replica.
    pub(crate) fn write_one(
        &mut self,
        keyspace: &str,
        token: i64,
        is_live: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        let keyspace = self.placement.iter().position(|it| it.0 == keyspace)?;
        self.rows.push(Row::write(keyspace, &self.placement[keyspace].1, token, is_live)?);
        Some(self.rows.len() - 1)
    }

    pub(crate) fn holds(&self, node: usize, row: usize) -> bool {
        self.rows[row].holders.contains(&node)
    }

    pub(crate) fn replicas(&self, keyspace: &str, token: i64) -> &[usize] {
        let placed = self.placement.iter().find(|it| it.0 == keyspace);
        placed.and_then(|it| range_of(&it.1, token)).map_or(&[], |range| &range.replicas)
    }

    pub(super) fn keyspace_of(&self, transfer: &Transfer) -> &str {
        &self.placement[self.rows[transfer.row].keyspace].0
    }

    /// Returns a keyspace in which `node` lacks a row that all earlier replicas had.
    pub(crate) fn unstreamed_keyspace(&self, node: usize) -> Option<&str> {
        let lacking = self.user_rows().find(|(_, row, range)| {
            row.reached_all && range.replicas.contains(&node) && !row.holders.contains(&node)
        });
        lacking.map(|(keyspace, ..)| keyspace)
    }

    fn user_rows(&self) -> impl Iterator<Item = (&str, &Row, &HeldRange)> {
        let named = self
            .placed_rows()
            .map(|(_, row, range)| (&*self.placement[row.keyspace].0, row, range));
        named.filter(|it| it.0 != AUTH_KEYSPACE)
    }

    fn placed_rows(&self) -> impl Iterator<Item = (usize, &Row, &HeldRange)> {
        self.rows.iter().enumerate().filter_map(|(index, row)| {
            Some((index, row, range_of(&self.placement[row.keyspace].1, row.token)?))
        })
    }

    /// Plans to copy each row to the `targets` of its range, from a replica that may be a source.
    pub(super) fn plan(
        &self,
        targets: impl Fn(&HeldRange) -> Vec<usize>,
        is_source: impl Fn(usize) -> bool,
    ) -> Vec<Transfer> {
        let mut transfers = Vec::new();
        for (row, Row { holders, .. }, range) in self.placed_rows() {
            let source = range.replicas.iter().copied().find(|node| is_source(*node));
            // One replica streams a range, so the target lacks whatever that replica lacks.
            if let Some(source) = source.filter(|source| holders.contains(source)) {
                let to = |target| Transfer { row, range: (range.start, range.end), source, target };
                transfers.extend(targets(range).into_iter().map(to));
            }
        }
        transfers
    }

    pub(super) fn deliver(&mut self, transfers: &[Transfer]) {
        for transfer in transfers {
            self.rows[transfer.row].holders.insert(transfer.target);
        }
    }

    pub(crate) fn wipe(&mut self, node: usize) {
        for row in &mut self.rows {
            row.holders.remove(&node);
            row.index_tombstones.remove(&node);
        }
    }

    /// Drops the rows of which `node` is no natural replica, those of pending ranges included.
    pub(crate) fn cleanup(&mut self, node: usize, keyspace: Option<&str>) {
        for row in &mut self.rows {
            let (name, ranges) = &self.placement[row.keyspace];
            let owns = range_of(ranges, row.token).is_some_and(|it| it.replicas.contains(&node));
            if !owns
                && keyspace.is_none_or(|keyspace| keyspace == name)
                && row.holders.remove(&node)
            {
                row.index_tombstones.insert(node);
            }
        }
    }

    /// Drops the tombstones of a keyspace's index. An entry that they already hide stays lost.
    pub(crate) fn compact_index(&mut self, node: usize, keyspace: &str) {
        for row in &mut self.rows {
            if self.placement[row.keyspace].0 == keyspace && !row.holders.contains(&node) {
                row.index_tombstones.remove(&node);
            }
        }
    }

    pub(super) fn nodes_with_unindexed_rows(&self, keyspace: &str) -> BTreeSet<usize> {
        let rows = self.rows.iter().filter(|row| self.placement[row.keyspace].0 == keyspace);
        rows.flat_map(|row| &row.holders & &row.index_tombstones).collect()
    }

    pub(crate) fn repair(&mut self, repair: &RepairRecord) {
        for row in &mut self.rows {
            let (name, ranges) = &self.placement[row.keyspace];
            let token = (row.token.wrapping_sub(1), row.token);
            if *name != repair.keyspace || !repair.ranges.iter().any(|it| contains(*it, token)) {
                continue;
            }
            let replicas = range_of(ranges, row.token).into_iter().flat_map(|it| &it.replicas);
            let participants = replicas.filter(|node| repair.replicas.contains(node));
            if participants.clone().any(|node| row.holders.contains(node)) {
                row.holders.extend(participants);
            }
        }
    }

    /// Counts rows by range and finding. `findings` gets a row's replicas and its holders.
    pub(super) fn report(
        &self,
        findings: impl Fn(&[usize], &BTreeSet<usize>) -> Vec<String>,
    ) -> Vec<String> {
        let mut counts: BTreeMap<_, usize> = BTreeMap::new();
        for (keyspace, row, range) in self.user_rows() {
            for finding in findings(&range.replicas, &row.holders) {
                *counts.entry((finding, keyspace, range.start, range.end)).or_default() += 1;
            }
        }
        let lines = counts.into_iter().map(|((finding, keyspace, start, end), count)| {
            format!("{finding} {count} rows of {keyspace} in range ({start}, {end}]")
        });
        lines.collect()
    }
}
