//! Compares the nodes' summaries.
use crate::node_summary::{NodeSummary, Row};
use std::{cmp::Reverse, collections::BTreeMap};

const UNSET: &str = "(unset)";

/// The key of a node that was read, and its summary.
pub(crate) type ReadNode<'a> = (&'a str, &'a NodeSummary);

/// A setting that has several values in one group of nodes.
pub(crate) struct Difference<'a> {
    pub(crate) name: &'a str,
    pub(crate) group: &'a str,
    /// Each value with its nodes, the most common first.
    pub(crate) values: Vec<(&'a str, Vec<&'a str>)>,
}

/// Nodes with equal summaries, which are parsed only once.
struct EqualNodes<'a> {
    summary: &'a NodeSummary,
    values: BTreeMap<&'a str, &'a str>,
    nodes: Vec<&'a str>,
}

/// Returns the differences between nodes. A node whose value is unknown is on neither side.
pub(crate) fn between_nodes<'a>(nodes: &[ReadNode<'a>]) -> Vec<Difference<'a>> {
    let mut groups = BTreeMap::<&str, BTreeMap<_, EqualNodes<'_>>>::new();
    for &(node, summary) in nodes {
        let key =
            (&summary.values, &summary.cut_at, summary.lacks_options, summary.lacks_rack_file);
        let equal = groups.entry(&summary.group).or_default().entry(key).or_insert_with(|| {
            let values = summary.values.lines().filter_map(|line| line.split_once(' ')).collect();
            EqualNodes { summary, values, nodes: Vec::new() }
        });
        equal.nodes.push(node);
    }
    let mut differences = Vec::new();
    for (group, sets) in groups {
        let mut names = Vec::from_iter(sets.values().flat_map(|set| set.values.keys().copied()));
        names.sort_unstable();
        names.dedup();
        for name in names {
            let mut by_value = BTreeMap::<&str, Vec<&str>>::new();
            for set in sets.values().filter(|set| set.summary.knows(name)) {
                by_value
                    .entry(set.values.get(name).unwrap_or(&UNSET))
                    .or_default()
                    .extend(&set.nodes);
            }
            if by_value.len() > 1 {
                let mut values = Vec::from_iter(by_value);
                values.sort_by_key(|(_, nodes)| Reverse(nodes.len()));
                differences.push(Difference { name, group, values });
            }
        }
    }
    differences.sort_by_key(|difference| difference.name);
    differences
}

/// Returns each change that a restart would make, with the nodes that it concerns.
pub(crate) fn pending<'a>(nodes: &[ReadNode<'a>]) -> BTreeMap<&'a Row, Vec<&'a str>> {
    let mut changes = BTreeMap::<_, Vec<_>>::new();
    for &(node, summary) in nodes {
        for row in summary.rows.iter().filter(|row| row.is_pending) {
            changes.entry(row).or_default().push(node);
        }
    }
    changes
}
