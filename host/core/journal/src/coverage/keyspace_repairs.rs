//! All repairs of one keyspace, and their summary for each table.
use super::repair_times::{Extent, Position, RepairTimes, TimeGrid};
use quorate_contract::RepairedRanges;
use quorate_ring::Partitioner;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The tables of a repair.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Tables {
    Only(BTreeSet<String>),
    AllExcept(BTreeSet<String>),
}

impl Tables {
    fn of(repair: &RepairedRanges) -> Self {
        let excluded = BTreeSet::from_iter(repair.excluded_tables.iter().cloned());
        match repair.tables.is_empty() {
            true => Self::AllExcept(excluded),
            false => Self::Only(&BTreeSet::from_iter(repair.tables.iter().cloned()) - &excluded),
        }
    }

    fn names(&self) -> &BTreeSet<String> {
        let (Self::Only(names) | Self::AllExcept(names)) = self;
        names
    }

    /// `None` stands for a table that no repair names.
    fn contains(&self, table: Option<&str>) -> bool {
        table.is_some_and(|it| self.names().contains(it)) == matches!(self, Self::Only(_))
    }
}

/// The properties of a repair other than its ranges and its time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Scope {
    tables: Tables,
    data_center: Option<String>,
    incremental: bool,
}

impl Scope {
    /// Returns `true` if a repair of this scope counts in a data center, or with `None` in all.
    fn counts(&self, data_center: Option<&str>, needs_full: bool) -> bool {
        !(needs_full && self.incremental)
            && self.data_center.as_deref().is_none_or(|own| Some(own) == data_center)
    }
}

/// The repaired part of the ring, by repairs of any kind and by full ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extents {
    pub(super) any: Extent,
    pub(super) full: Extent,
}

/// The summary of one table's repairs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct TableSummary {
    /// From the repairs in which all data centers took part.
    pub(super) everywhere: Extents,
    /// From those and a data center's own repairs, if it had any.
    by_data_center: BTreeMap<String, Extents>,
}

impl TableSummary {
    pub(super) fn within(&self, data_center: &str) -> Extents {
        *self.by_data_center.get(data_center).unwrap_or(&self.everywhere)
    }
}

/// The summary of one keyspace's repairs. Its size does not depend on the ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyspaceSummary {
    /// The tables that some repair named or excluded.
    pub(super) named: BTreeMap<String, TableSummary>,
    pub(super) others: TableSummary,
    /// The time of the newest repair; `None` if an older quorate made the summary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    newest: Option<u64>,
}

impl KeyspaceSummary {
    pub(super) fn newest(&self) -> u64 {
        self.newest.unwrap_or(self.others.everywhere.any.oldest)
    }
}

/// The newest repair of every token range of a keyspace, for each kind of repair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyspaceRepairs {
    scopes: Vec<(Scope, RepairTimes)>,
}

impl KeyspaceRepairs {
    /// Adds a repair that was journalled at a time. A range whose ends are no tokens of the
    /// partitioner counts as not repaired.
    pub fn add(&mut self, partitioner: Partitioner, repair: &RepairedRanges, journalled_at: u64) {
        let (data_center, incremental) = (repair.data_center.clone(), repair.incremental);
        let scope = Scope { tables: Tables::of(repair), data_center, incremental };
        let index =
            self.scopes.iter().rposition(|(known, _)| *known == scope).unwrap_or_else(|| {
                self.scopes.push((scope, RepairTimes::default()));
                self.scopes.len() - 1
            });
        // A time in the future would hide every later gap.
        let time = repair.began_ms.min(journalled_at);
        for range in &repair.ranges {
            let ends = [&range.start, &range.end].map(|end| Position::parse(partitioner, end));
            if let [Some(start), Some(end)] = ends {
                self.scopes[index].1.raise(&start, &end, time);
            }
        }
    }

    /// Forgets the repairs after a time. Their ranges count as never repaired, since only the
    /// newest repair of a range is kept.
    pub fn forget_after(&mut self, limit: u64) {
        self.scopes.iter_mut().for_each(|(_, times)| times.forget_after(limit));
    }

    /// Drops the scopes whose tables and ranges have all been repaired again, in whatever groups,
    /// and returns the summary. `is_gone` tells whether a table has been dropped since a time. No
    /// summary of another table changes.
    pub(super) fn prune(&mut self, is_gone: impl Fn(&str, u64) -> bool) -> KeyspaceSummary {
        let newest = Vec::from_iter(self.scopes.iter().map(|(_, times)| times.newest()));
        let mut needed = vec![false; newest.len()];
        let summary = self.summary(|table, index| {
            needed[index] = needed[index] || table.is_none_or(|name| !is_gone(name, newest[index]));
        });
        let mut needed = needed.into_iter();
        self.scopes.retain(|_| needed.next() == Some(true));
        if self.scopes.len() == newest.len() { summary } else { self.summary(|_, _| {}) }
    }

    /// `on_use` gets each table with the index of each scope that its summary depends on.
    fn summary(&self, mut on_use: impl FnMut(Option<&str>, usize)) -> KeyspaceSummary {
        let grid = TimeGrid::new(&Vec::from_iter(self.scopes.iter().map(|(_, times)| times)));
        // Many tables share their scopes, and merging them takes as long as the ring is large.
        let mut known = BTreeMap::<Vec<usize>, _>::new();
        let mut summarize = |table: Option<&str>| {
            let scopes = self.scopes.iter().map(|(scope, _)| scope).enumerate();
            let own = Vec::from_iter(scopes.filter(|(_, scope)| scope.tables.contains(table)));
            let mut extents = |data_center: Option<&str>| {
                let [any, full] = [false, true].map(|needs_full| {
                    let counted =
                        own.iter().filter(|(_, scope)| scope.counts(data_center, needs_full));
                    let entry = known.entry(counted.map(|(index, _)| *index).collect());
                    let (extent, used) = entry.or_insert_with_key(|indexes| grid.merge(indexes));
                    used.iter().for_each(|index| on_use(table, *index));
                    *extent
                });
                Extents { any, full }
            };
            let local = BTreeSet::from_iter(
                own.iter().filter_map(|(_, scope)| scope.data_center.as_deref()),
            );
            TableSummary {
                everywhere: extents(None),
                by_data_center: local
                    .into_iter()
                    .map(|it| (it.into(), extents(Some(it))))
                    .collect(),
            }
        };
        let names = BTreeSet::from_iter(self.scopes.iter().flat_map(|it| it.0.tables.names()));
        KeyspaceSummary {
            newest: self.scopes.iter().map(|(_, times)| times.newest()).max(),
            others: summarize(None),
            named: names.into_iter().map(|name| (name.clone(), summarize(Some(name)))).collect(),
        }
    }
}
