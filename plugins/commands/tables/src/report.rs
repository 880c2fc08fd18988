//! Merges the sizes of all nodes into one table.
use crate::sizes::{NodeSizes, Shape};
use quorate_membership::text::bytes;
use quorate_sdk::NodeValue;
use std::{cmp::Reverse, collections::BTreeMap};

pub(crate) const COLUMNS: [&str; 7] =
    ["TABLE", "SIZE", "PER NODE", "SSTABLES", "MAX PARTITION", "DAILY GROWTH", "NODES THAT DIFFER"];
pub(crate) const NODE_COLUMNS: [&str; 7] =
    ["NODE", "DC", "SIZE", "SSTABLES", "MAX PARTITION", "MAX TOMBSTONES IN A READ", "DAILY GROWTH"];

const MAX_ROWS: usize = 25;
const MAX_NAMED_NODES: usize = 3;

/// A smaller difference from the median can come from one flush.
const MIN_DIFFERENCE_BYTES: u64 = 256 << 20;

/// One table on one node.
struct Replica<'a> {
    node: &'a str,
    data_center: &'a str,
    bytes: u64,
    growth: Option<i64>,
    shape: Shape,
    /// The true size is unknown, and not larger.
    is_limit: bool,
}

/// The rows of the largest tables, and the lines that qualify them.
pub(crate) struct Report {
    pub(crate) rows: Vec<[String; 7]>,
    /// The largest replicas, if the report is about one table.
    pub(crate) node_rows: Vec<[String; 7]>,
    pub(crate) remarks: Vec<String>,
}

impl Report {
    pub(crate) fn new(results: &[NodeValue<NodeSizes>]) -> Self {
        let (mut by_name, mut unread) = (BTreeMap::<&str, Vec<Replica<'_>>>::new(), Vec::new());
        let mut table_count = 0;
        for NodeValue { node, value, .. } in results {
            let Some((data_center, count, sizes)) = value else {
                unread.push(node.as_str());
                continue;
            };
            table_count = table_count.max(*count);
            for &(ref name, bytes, growth, shape) in sizes {
                by_name.entry(name).or_default().push(Replica {
                    node,
                    data_center,
                    bytes,
                    growth,
                    shape,
                    is_limit: false,
                });
            }
        }
        let mut tables = Vec::from_iter(by_name);
        tables.sort_by_cached_key(|(_, replicas)| Reverse(total(replicas)));
        tables.truncate(MAX_ROWS);
        let rows = tables.iter().map(|(name, replicas)| {
            let unlisted = Vec::from_iter(results.iter().filter_map(|it| unlisted(it, name)));
            row(name, replicas, &unlisted, !unread.is_empty())
        });
        let mut remarks = vec!["SIZE counts all replicas, without snapshots.".to_owned()];
        let node_rows = match &tables[..] {
            [(_, replicas)] => node_rows(replicas, &mut remarks),
            _ => Vec::new(),
        };
        if tables.iter().all(|(_, replicas)| growth(replicas).is_none()) {
            remarks[0].push_str(" Run this again on a later day to see the growth.");
        }
        if table_count > tables.len() {
            remarks.push(format!(
                "These are {} of {table_count} tables; see others with --table.",
                tables.len()
            ));
        }
        if let Some(first) = unread.first() {
            let others = match unread.len() - 1 {
                0 => String::new(),
                count => format!(" and {count} more"),
            };
            remarks.push(format!("warning: the tables of {first}{others} were not read"));
        }
        Self { rows: rows.collect(), node_rows, remarks }
    }
}

fn total(replicas: &[Replica<'_>]) -> u64 {
    replicas.iter().map(|replica| replica.bytes).sum()
}

/// Returns the growth on all nodes. A node without an earlier reading, such as a new one, counts
/// like the average of the others.
fn growth(replicas: &[Replica<'_>]) -> Option<i64> {
    let known = Vec::from_iter(replicas.iter().filter_map(|replica| replica.growth));
    (known.iter().sum::<i64>() * replicas.len() as i64).checked_div(known.len() as i64)
}

fn growth_text(change: Option<i64>) -> String {
    let sign = |change: i64| if change < 0 { '-' } else { '+' };
    change.map(|it| format!("{}{}", sign(it), bytes(it.unsigned_abs()))).unwrap_or_default()
}

/// Returns the least and the greatest value, or one if they read the same.
fn span(values: impl Iterator<Item = u64> + Clone, text: fn(u64) -> String) -> String {
    let [least, most] = [values.clone().min(), values.max()].map(|it| text(it.unwrap_or(0)));
    if least == most { most } else { format!("{least} to {most}") }
}

fn node_rows(replicas: &[Replica<'_>], remarks: &mut Vec<String>) -> Vec<[String; 7]> {
    let mut largest = Vec::from_iter(replicas);
    largest.sort_by_key(|replica| Reverse(replica.bytes));
    if let count @ 1.. = largest.len().saturating_sub(MAX_ROWS) {
        remarks.push(format!(
            "These are the {MAX_ROWS} nodes with the most data; see the other {count} with --dc or \
             --rack."
        ));
    }
    let row = |replica: &&Replica<'_>| {
        let Shape { sstables, max_partition_bytes, max_tombstones } = replica.shape;
        [
            replica.node.into(),
            replica.data_center.into(),
            bytes(replica.bytes),
            sstables.to_string(),
            bytes(max_partition_bytes),
            max_tombstones.to_string(),
            growth_text(replica.growth),
        ]
    };
    largest.iter().take(MAX_ROWS).map(row).collect()
}

/// Returns the most that a node can have of a table which its list of the largest ones lacks.
fn unlisted<'a>(result: &'a NodeValue<NodeSizes>, name: &str) -> Option<Replica<'a>> {
    let (data_center, count, sizes) = result.value.as_ref()?;
    let is_cut_off = *count > sizes.len() && sizes.iter().all(|(own, ..)| own != name);
    let bytes = sizes.iter().map(|(_, bytes, ..)| *bytes).min().filter(|_| is_cut_off)?;
    Some(Replica {
        node: &result.node,
        data_center,
        bytes,
        growth: None,
        shape: Shape::default(),
        is_limit: true,
    })
}

fn row(
    name: &str,
    replicas: &[Replica<'_>],
    unlisted: &[Replica<'_>],
    has_unread: bool,
) -> [String; 7] {
    let change = growth(replicas);
    let is_estimate = change.is_some() && replicas.iter().any(|it| it.growth.is_none());
    let lacks_nodes = has_unread || !unlisted.is_empty();
    [
        name.into(),
        format!("{}{}", if lacks_nodes { "over " } else { "" }, bytes(total(replicas))),
        span(replicas.iter().map(|replica| replica.bytes), bytes),
        span(replicas.iter().map(|replica| replica.shape.sstables), |count| count.to_string()),
        bytes(replicas.iter().map(|replica| replica.shape.max_partition_bytes).max().unwrap_or(0)),
        format!("{}{}", if is_estimate { "about " } else { "" }, growth_text(change)),
        unusual_nodes(replicas.iter().chain(unlisted)),
    ]
}

/// Names the nodes with over twice, or under half, the median of their data center. A smaller
/// factor is usual before and after a size-tiered compaction.
fn unusual_nodes<'a>(replicas: impl Iterator<Item = &'a Replica<'a>>) -> String {
    let mut by_center = BTreeMap::<&str, Vec<&Replica<'_>>>::new();
    replicas.for_each(|it| by_center.entry(it.data_center).or_default().push(it));
    let mut texts = Vec::new();
    for mut peers in by_center.into_values().filter(|peers| peers.len() >= 3) {
        peers.sort_by_key(|peer| Reverse(peer.bytes));
        let median = peers[peers.len() / 2].bytes;
        let differs = |peer: &&&Replica<'_>| {
            (peer.bytes > 2 * median || 2 * peer.bytes < median)
                && peer.bytes.abs_diff(median) >= MIN_DIFFERENCE_BYTES
        };
        texts.extend(peers.iter().filter(differs).map(|peer| {
            let limit = if peer.is_limit { "at most " } else { "" };
            format!("{} has {limit}{} (median: {})", peer.node, bytes(peer.bytes), bytes(median))
        }));
    }
    if let more @ 1.. = texts.len().saturating_sub(MAX_NAMED_NODES) {
        texts.truncate(MAX_NAMED_NODES);
        texts.push(format!("{more} more"));
    }
    texts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::RunStatus;

    fn node(
        name: &str,
        data_center: &str,
        gibibytes: u64,
        growth: Option<i64>,
    ) -> NodeValue<NodeSizes> {
        let sizes = vec![
            ("a.small".into(), gibibytes, growth, Shape::from([1; 3])),
            ("b.big".into(), gibibytes << 30, growth, Shape::from([gibibytes; 3])),
        ];
        NodeValue {
            node: name.into(),
            status: RunStatus::Done,
            value: Some((data_center.into(), 2, sizes)),
        }
    }

    #[test]
    fn node_is_compared_within_its_data_center() {
        let sizes = [("n1", "dc1", 4), ("n2", "dc1", 9), ("n3", "dc1", 3), ("n4", "dc2", 40)];
        let report = Report::new(&sizes.map(|(name, dc, size)| node(name, dc, size, Some(-256))));
        let unusual = "n2 has 9.0 GiB (median: 4.0 GiB)";
        assert_eq!(
            report.rows,
            [
                [
                    "b.big",
                    "56.0 GiB",
                    "3.0 GiB to 40.0 GiB",
                    "3 to 40",
                    "40 B",
                    "-1.0 KiB",
                    unusual
                ],
                ["a.small", "56 B", "3 B to 40 B", "1", "1 B", "-1.0 KiB", ""]
            ]
        );
        assert_eq!(report.remarks, ["SIZE counts all replicas, without snapshots."]);
    }

    #[test]
    fn node_whose_list_lacks_a_large_table_is_named() {
        let mut nodes = ["n1", "n2", "n3"].map(|name| node(name, "dc1", 5, None));
        nodes[2].value.as_mut().unwrap().2.pop();
        assert_eq!(Report::new(&nodes).rows[0][6], "n3 has at most 5 B (median: 5.0 GiB)");
    }

    #[test]
    fn only_a_single_table_has_a_row_for_each_node() {
        let mut nodes = [node("n1", "dc1", 1, Some(5)), node("n2", "dc2", 2, None)];
        assert!(Report::new(&nodes).node_rows.is_empty());
        nodes.iter_mut().for_each(|node| drop(node.value.as_mut().unwrap().2.remove(0)));
        assert_eq!(
            Report::new(&nodes).node_rows,
            [
                ["n2", "dc2", "2.0 GiB", "2", "2 B", "2", ""],
                ["n1", "dc1", "1.0 GiB", "1", "1 B", "1", "+5 B"]
            ]
        );
    }

    #[test]
    fn missing_figures_are_never_silent() {
        let mut nodes = [node("n1", "dc1", 1, Some(5)), node("n2", "dc1", 1, None)];
        assert_eq!(
            Report::new(&nodes).rows[0],
            ["b.big", "2.0 GiB", "1.0 GiB", "1", "1 B", "about +10 B", ""]
        );
        nodes[1].value.as_mut().unwrap().2.remove(0);
        assert_eq!(
            Vec::from_iter(Report::new(&nodes).rows.iter().map(|row| &row[1])),
            ["2.0 GiB", "over 1 B"]
        );
        nodes[1].value = None;
        let report = Report::new(&nodes);
        assert_eq!(report.rows[0][1], "over 1.0 GiB");
        assert_eq!(report.remarks[1], "warning: the tables of n2 were not read");
    }
}
