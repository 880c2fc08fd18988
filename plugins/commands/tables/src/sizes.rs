//! Reads the sizes of one node's tables, and compares them with an earlier reading.
use quorate_lifecycle::{TableChoice, nodetool::TableStats};
use quorate_membership::text::digest;
use quorate_sdk::{Failure, Host, Node, OnLost, Script};
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, collections::BTreeMap};

const DAY_MS: u64 = 86_400_000;

/// Over a shorter time, flushes and compactions hide the growth.
const MIN_GROWTH_MS: u64 = DAY_MS / 2;

/// The host's limit for the value of a run.
const MAX_VALUE_BYTES: usize = 8 << 10;

/// The number of tables that a node reports.
const MAX_TABLES: usize = 100;

/// A table's name, its bytes, its growth in bytes a day if that is known, and its shape.
pub(crate) type TableSize = (String, u64, Option<i64>, Shape);

/// A table's figures beside its size. They are an array in JSON, because a run's value is small.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "[u64; 3]", into = "[u64; 3]")]
pub(crate) struct Shape {
    pub(crate) sstables: u64,
    pub(crate) max_partition_bytes: u64,
    /// The most tombstones in one read.
    pub(crate) max_tombstones: u64,
}

impl From<[u64; 3]> for Shape {
    fn from([sstables, max_partition_bytes, max_tombstones]: [u64; 3]) -> Self {
        Self { sstables, max_partition_bytes, max_tombstones }
    }
}

impl From<Shape> for [u64; 3] {
    fn from(shape: Shape) -> Self {
        [shape.sstables, shape.max_partition_bytes, shape.max_tombstones]
    }
}

/// A node's data center, the number of its chosen tables, and the largest of those.
pub(crate) type NodeSizes = (String, usize, Vec<TableSize>);

/// A time, and the bytes of each table then.
type Reading = (u64, BTreeMap<String, u64>);

pub(crate) fn read<H: Host + Script>(
    node: &Node<H>,
    choice: &TableChoice,
) -> Result<NodeSizes, Failure> {
    let stats = TableStats::ask(node)?;
    let name = |table: &TableStats| format!("{}.{}", table.keyspace, table.name);
    let known = Vec::from_iter(stats.iter().map(name));
    choice.names().iter().try_for_each(|name| TableChoice::check_exists(name, &known))?;
    let now_ms = node.host().now_ms();
    let today = (now_ms, stats.iter().map(|table| (name(table), table.bytes)).collect());
    let earlier = exchange(node, &today).filter(|(then_ms, _)| then_ms + MIN_GROWTH_MS <= now_ms);
    let size = |table: &TableStats| {
        let growth = earlier.as_ref().map(|(then_ms, sizes)| {
            let before = sizes.get(&name(table)).copied().unwrap_or(0);
            let change = i128::from(table.bytes) - i128::from(before);
            (change * i128::from(DAY_MS) / i128::from(now_ms - then_ms)) as i64
        });
        let TableStats { sstables, max_partition_bytes, max_tombstones, .. } = *table;
        (name(table), table.bytes, growth, Shape { sstables, max_partition_bytes, max_tombstones })
    };
    let chosen = stats.iter().filter(|table| choice.includes(&table.keyspace, &table.name));
    let mut sizes = Vec::from_iter(chosen.map(size));
    sizes.sort_by_key(|(_, bytes, ..)| Reverse(*bytes));
    let mut value = (node.facts().data_center.clone(), sizes.len(), sizes);
    value.2.truncate(MAX_TABLES);
    while serde_json::json!(value).to_string().len() > MAX_VALUE_BYTES {
        value.2.pop();
    }
    Ok(value)
}

/// Leaves a reading in the login's home directory, and returns the oldest one there. A full disk
/// must not hide the sizes, so a failure only warns.
fn exchange<H: Host + Script>(node: &Node<H>, today: &Reading) -> Option<Reading> {
    let (facts, cluster) = (node.facts(), &node.context().cluster);
    let id = digest(&format!("{cluster} {} {:?}", facts.address, facts.host_id));
    let call = node.script(include_str!("history.sh"), [id, (today.0 / DAY_MS).to_string()]);
    let call = call.titled("the history of sizes").stdin(format!("{}\n", serde_json::json!(today)));
    let output = call.on_lost(OnLost::Again).internal().check().and_then(|end| end.stdout.text());
    let output = output.inspect_err(|why| node.warn(&format!("the growth is unknown: {why}")));
    output.ok()?.lines().find_map(|line| serde_json::from_str(line).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_node_data::testing::Machine;
    use quorate_sdk::testing::{BEGIN_OF_2026, Reply, Scripted, exit, printed};

    fn read_with(history: Reply) -> (Vec<TableSize>, Vec<String>) {
        let stats =
            printed("shop carts 10 0 0 0 0 0\nshop orders 500 0 0 7 8 9\nother t 9 0 0 0 0 0\n");
        let facts = quorate_sdk::testing::facts("UN");
        let cluster = Scripted::default().node("UN").context().cluster.clone();
        let id = digest(&format!("{cluster} {} {:?}", facts.address, facts.host_id));
        let call = format!("script [] {id} {}", BEGIN_OF_2026 / DAY_MS).leak();
        let host = Scripted::new([("script [] {quorate:nodetool}", stats), (&*call, history)]);
        let choice = TableChoice::parse(&[], &["shop".into()]).unwrap();
        (read(&host.node("UN"), &choice).unwrap().2, host.lines())
    }

    #[test]
    fn growth_needs_an_old_enough_reading() {
        let growth = |age_ms: u64| {
            let earlier = format!(r#"[{},{{"shop.carts":30}}]"#, BEGIN_OF_2026 - age_ms);
            Vec::from_iter(read_with(printed(&earlier)).0.into_iter().map(|(.., growth, _)| growth))
        };
        assert_eq!(growth(2 * DAY_MS), [Some(250), Some(-10)]);
        assert_eq!(growth(60_000), [None, None]);
    }

    #[test]
    fn full_disk_only_hides_the_growth() {
        let (sizes, lines) = read_with(exit(1, "No space left on device"));
        let shape = Shape { sstables: 7, max_partition_bytes: 8, max_tombstones: 9 };
        assert_eq!(sizes[0], ("shop.orders".into(), 500, None, shape));
        assert_eq!(serde_json::to_string(&shape).unwrap(), "[7,8,9]");
        assert!(lines.iter().any(|line| line.starts_with("warn: the growth is unknown")));
    }

    #[test]
    fn history_has_the_first_reading_of_eight_days() {
        let machine = Machine::default();
        let on_day = |day: u64, more_ms: u64| {
            let oldest = exchange(&machine.node("read"), &(day * DAY_MS + more_ms, [].into()));
            oldest.map(|(then_ms, _)| then_ms)
        };
        assert_eq!([on_day(20_000, 0), on_day(20_000, 5)], [None, Some(20_000 * DAY_MS)]);
        assert!((20_001..=20_008).all(|day| on_day(day, 0) == Some(20_000 * DAY_MS)));
        assert_eq!(on_day(20_009, 0), Some(20_001 * DAY_MS));
    }
}
