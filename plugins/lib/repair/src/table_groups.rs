//! Divides the tables of a large keyspace into groups, each with segments of its own.
//!
//! A repair validates each of its tables once for each set of replicas among its ranges. So a table
//! costs at least one validation per set, and no more while its group has one segment per set.
//! Groups are filled to that size: smaller ones would only start nodetool more often.
//!
//! Groups are not stored. The journal has the tables of each segment, and a retry asks what each
//! table has left.
use crate::{
    segments::{Division, KeyspaceWork},
    table_facts::Table,
};
use quorate_sdk::{Failure, RemainingRanges, RepairQuery, Repairs};
use std::{cmp::Reverse, collections::BTreeMap};

/// Fewer saved validations are not worth another start of nodetool.
const MIN_SAVED_VALIDATIONS: f64 = 20.0;
/// Even empty tables take time, so a segment has no more validations than these.
const MAX_VALIDATIONS: f64 = 4000.0;
/// The journal keeps each answer about remaining ranges. After so many ranges, a retry asks for the
/// smaller tables in groups, and so may repeat some of their segments.
const MAX_SINGLY_ASKED_RANGES: usize = 65_536;

/// A table's name, and its size in segments.
type TableSize = (String, f64);

/// Returns `true` if groups could at least halve the validations.
pub(crate) fn may_help(work: &KeyspaceWork) -> bool {
    work.query.tables.len() != 1
        && matches!(work.division, Division::Size(count) if count > 2.0 * work.replica_sets)
}

/// Lets `work` be repaired in groups, if that helps. `known` must have every table of its keyspace.
/// Of several sizes of a table, the largest counts.
pub(crate) fn set_tables<'a>(work: &mut KeyspaceWork, known: impl Iterator<Item = &'a Table>) {
    let RepairQuery { keyspace, tables, .. } = &work.query;
    let mut sizes = BTreeMap::from_iter(tables.iter().map(|name| (name.clone(), 0)));
    for table in known.filter(|table| table.keyspace == *keyspace) {
        if tables.is_empty() || sizes.contains_key(&table.name) {
            let size = sizes.entry(table.name.clone()).or_default();
            *size = table.bytes.max(*size);
        }
    }
    let Division::Size(count) = work.division else { return };
    let saved = (sizes.len() as f64 - 1.0) * (count - work.replica_sets);
    if may_help(work) && saved >= MIN_SAVED_VALIDATIONS {
        work.table_bytes = sizes.into_iter().collect();
        // A rough order stays the same on most nodes, and from one repair to the next.
        work.table_bytes.sort_by_key(|(_, bytes)| Reverse(bytes.checked_ilog2()));
    }
}

fn pack(work: &KeyspaceWork, tables: &[TableSize]) -> Vec<KeyspaceWork> {
    let (mut groups, mut names, mut count) = (Vec::new(), Vec::new(), 0.0);
    for (index, (name, size)) in tables.iter().enumerate() {
        names.push(name.clone());
        count += size.max(work.replica_sets / MAX_VALIDATIONS);
        if count >= work.replica_sets || index + 1 == tables.len() {
            let mut group = work.clone();
            group.query.tables = std::mem::take(&mut names);
            group.division = Division::Size(std::mem::take(&mut count));
            groups.push(group);
        }
    }
    groups
}

/// Returns the groups of `work`, each with the ranges that it has left. `is_regrouped` says that
/// earlier segments may have had other groups.
pub(crate) fn remaining(
    host: &impl Repairs,
    work: &KeyspaceWork,
    is_regrouped: bool,
) -> Result<Vec<(KeyspaceWork, RemainingRanges)>, Failure> {
    let (Division::Size(count), [_, ..]) = (work.division, &work.table_bytes[..]) else {
        return Ok(vec![(work.clone(), host.remaining(&work.query)?)]);
    };
    let total = work.table_bytes.iter().map(|(_, bytes)| *bytes as f64).sum::<f64>().max(1.0);
    let mut by_progress = Vec::<(RemainingRanges, Vec<TableSize>)>::new();
    let (mut unasked, mut asked_ranges) = (Vec::new(), 0);
    for (name, bytes) in &work.table_bytes {
        let table = (name.clone(), count * *bytes as f64 / total);
        if !is_regrouped || asked_ranges > MAX_SINGLY_ASKED_RANGES {
            unasked.push(table);
            continue;
        }
        let query = RepairQuery { tables: vec![name.clone()], ..work.query.clone() };
        let left = host.remaining(&query)?;
        asked_ranges += left.ranges.len() + left.stranded.len();
        match by_progress.iter_mut().find(|(known, _)| *known == left) {
            Some((_, tables)) => tables.push(table),
            None => by_progress.push((left, vec![table])),
        }
    }
    let base = KeyspaceWork { table_bytes: Vec::new(), is_group: true, ..work.clone() };
    let mut all = Vec::new();
    for (left, tables) in by_progress {
        all.extend(pack(&base, &tables).into_iter().map(|group| (group, left.clone())));
    }
    for group in pack(&base, &unasked) {
        let left = host.remaining(&group.query)?;
        all.push((group, left));
    }
    Ok(all)
}

/// Returns the table of a group that no longer exists, if Cassandra's error says so.
pub(crate) fn dropped_table<'a>(work: &'a KeyspaceWork, failure: &Failure) -> Option<&'a String> {
    let RepairQuery { keyspace, tables, .. } = &work.query;
    let (_, rest) = failure.message.split_once("Unknown keyspace/cf pair (")?;
    tables.iter().find(|table| work.is_group && rest.starts_with(&format!("{keyspace}.{table})")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{segments::divide, test_calls::left, tokens::total_width};
    use quorate_sdk::{Range, testing::Scripted};
    use serde_json::json;
    use std::collections::BTreeSet;

    /// 620 segments of data in 500 tables. Without groups, that is 310,000 validations or more.
    #[test]
    fn validations_grow_with_bytes_plus_tables() {
        let shapes: [fn(u64) -> u64; 3] =
            [|_| 1 << 32, |rank| (1 << 38) / rank, |rank| u64::from(rank < 4) << 39];
        for (sets, bytes) in [1, 16, 250].into_iter().flat_map(|n| shapes.map(|shape| (n, shape))) {
            let ranges = Vec::from_iter((0..sets).map(|index: usize| Range {
                start: (index << 20).to_string(),
                end: ((index + 1) << 20).to_string(),
                replicas: vec!["own".into(), index.to_string()],
            }));
            let tables = Vec::from_iter((1..=500).map(|rank| Table {
                keyspace: "shop".into(),
                name: format!("t{rank}"),
                bytes: bytes(rank),
                ..Table::default()
            }));
            let query = RepairQuery { keyspace: "shop".into(), ..RepairQuery::default() };
            let mut work = KeyspaceWork::new(query, Division::Size(620.0), total_width(&ranges));
            work.replica_sets = sets as f64;
            set_tables(&mut work, tables.iter());
            let host = Scripted::new(vec![left(json!([])); 500].concat());
            let (mut names, mut calls, mut validations) = (Vec::new(), 0, 0);
            for (group, _) in remaining(&host, &work, false).unwrap() {
                names.extend(group.query.tables.clone());
                for segment in divide(&group.into(), ranges.clone()) {
                    calls += 1;
                    validations += (segment.replicas.len() - 1) * segment.work.query.tables.len();
                }
            }
            assert_eq!([names.len(), BTreeSet::from_iter(&names).len()], [500; 2]);
            assert!(calls <= 2 * 620, "{sets} sets: {calls}");
            assert!(validations <= (620 + 500 * sets) * 3 / 2, "{sets} sets: {validations}");
        }
    }
}
