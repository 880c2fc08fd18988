//! The table of a cluster's nodes with their loads and disks, which the query sorts.
use super::{
    cluster_parts::{node_path, reading_age, reading_body, refresh_path},
    node::disk_bar,
};
use crate::{
    dashboard::{
        cluster_status::ClusterStatus,
        fields::Fields,
        page::PageContext,
        widgets::{Action, Tone, card, notice, paginate, sentence, table_with_head},
    },
    requests::readings,
};
use maud::{Markup, html};
use quorate_views::{NodeAnswer, NodeReading, NodeReport, bytes_text};
use std::cmp::Reverse;

const ID: &str = "loads";
const TITLE: &str = "Load and disks";
const ROWS_PER_PAGE: usize = 10;

/// A reading logs in to every node. A larger ring is read only if the user asks for it.
const MAX_NODES_UNASKED: usize = 300;

/// The columns, each with its value of the field `sort`.
const COLUMNS: [(&str, &str); 5] = [
    ("address", "Node"),
    ("place", "Data center and rack"),
    ("load", "Load"),
    ("disk", "Fullest disk"),
    ("snapshots", "Snapshots"),
];
const DEFAULT_ORDER: &str = "disk";

pub(super) fn render(context: &PageContext, status: &ClusterStatus<'_>) -> Markup {
    let (state, query) = (&context.state, &context.query);
    if status.ring.is_none() {
        return html! {};
    }
    if status.nodes.len() > MAX_NODES_UNASKED && !query.is_set("sort") {
        let link = query.link_with(&[("sort", DEFAULT_ORDER)]);
        return card(
            ID,
            TITLE,
            "",
            html! { p.body { a href=(link) { "Read the load and disks of all nodes" } } },
        );
    }
    let reading = readings::all_nodes(state, status.cluster).latest();
    let target = refresh_path(status.cluster) + "?all=1";
    let aside = html! {
        .summary {
            (reading_age(&reading, state.now())) (Action::new("refresh", "Refresh", target))
        }
    };
    card(
        ID,
        TITLE,
        aside,
        reading_body(&reading, "the nodes", |report| table(status, report, query)),
    )
}

/// Sorts sizes from the largest down. A node without the figure comes last.
fn sorted<'a>(nodes: &'a [NodeReading], order: &str) -> Vec<&'a NodeReading> {
    let mut nodes = Vec::from_iter(nodes);
    nodes.sort_by_key(|node| node.member.as_ref().map(|member| member.address));
    match order {
        "address" => {}
        "place" => nodes.sort_by_key(|node| place(node)),
        "load" => nodes.sort_by_key(|node| Reverse(node.load_bytes)),
        "snapshots" => nodes.sort_by_key(|node| Reverse(snapshot_bytes(node))),
        _ => nodes.sort_by_key(|node| Reverse(node.fullest_disk().map(|disk| disk.percent()))),
    }
    nodes
}

fn place(node: &NodeReading) -> Option<String> {
    node.member.as_ref().map(|member| format!("{}, {}", member.data_center, member.rack))
}

fn snapshot_bytes(node: &NodeReading) -> Option<u64> {
    node.snapshots.as_ref().map(|all| all.own_bytes)
}

/// Returns the reason why a reading has no disk.
fn why_no_disk(node: &NodeReading) -> String {
    if let NodeAnswer::Unreachable(why) = &node.answer {
        format!("the machine does not answer: {why}")
    } else if let NodeAnswer::NoLogin(why) = &node.answer {
        format!("the login fails: {why}")
    } else if let Some(directory) = node.missing_directories.first() {
        format!("cannot find {directory}")
    } else {
        // The disks are read first, so their failure is the first note.
        node.notes.first().cloned().unwrap_or_else(|| "`df` shows no disk".into())
    }
}

fn table(status: &ClusterStatus<'_>, report: &NodeReport, query: &Fields) -> Markup {
    let order = query.trimmed("sort").unwrap_or(DEFAULT_ORDER);
    let nodes = sorted(&report.nodes, order);
    let (shown, pager) = paginate(&nodes, ROWS_PER_PAGE, query);
    let head = html! {
        @for (index, (key, title)) in COLUMNS.into_iter().enumerate() {
            @let direction = if index < 2 { "ascending" } else { "descending" };
            th aria-sort=[(key == order).then_some(direction)] {
                a id={ "sort-" (key) } href=(query.link_with(&[("sort", key), ("page", "")])) {
                    (title)
                }
            }
        }
    };
    html! {
        @for note in &report.notes { .body { (notice(Tone::Warn, sentence(note))) } }
        (table_with_head(head, html! { @for node in shown { (row(status, node)) } }))
        (pager)
    }
}

fn row(status: &ClusterStatus<'_>, node: &NodeReading) -> Markup {
    let address = node.member.as_ref().map_or(node.name.clone(), |own| own.address.to_string());
    let size = |bytes: Option<u64>| bytes.map_or("unknown".into(), bytes_text);
    html! {
        tr {
            td.name {
                a.mono href=(node_path(status.cluster, &address)) { (address) }
            }
            td { (place(node).unwrap_or_default()) }
            td data-label="load" { (size(node.load_bytes)) }
            td.progress {
                @match node.fullest_disk() {
                    Some(disk) => {
                        (disk_bar(disk)) span.muted { ", " (bytes_text(disk.free_bytes)) " free" }
                    },
                    None => {
                        span.mark.warn { "not read" } small { (sentence(&why_no_disk(node))) }
                    },
                }
            }
            td data-label="snapshots" { (size(snapshot_bytes(node))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_views::DiskUse;

    #[test]
    fn largest_figure_comes_first_and_a_missing_one_last() {
        let node = |name: &str, load_bytes, used: Option<u64>| {
            let disk = |used_bytes| DiskUse { used_bytes, free_bytes: 10, ..DiskUse::default() };
            let disks = Vec::from_iter(used.map(disk));
            NodeReading { name: name.into(), load_bytes, disks, ..NodeReading::default() }
        };
        let nodes =
            [node("a", Some(9), None), node("b", None, Some(1)), node("c", Some(2), Some(8))];
        let names = |order| String::from_iter(sorted(&nodes, order).iter().map(|it| &*it.name));
        assert_eq!([names("load"), names("disk")], ["acb", "cba"]);
    }

    #[test]
    fn unread_disk_has_its_cause() {
        let mut node = NodeReading::default();
        node.notes.push("the disks are unknown: no file".into());
        assert_eq!(why_no_disk(&node), "the disks are unknown: no file");
        node.missing_directories.push("/data".into());
        assert_eq!(why_no_disk(&node), "cannot find /data");
        node.answer = NodeAnswer::NoLogin("no key".into());
        assert_eq!(why_no_disk(&node), "the login fails: no key");
        node.answer = NodeAnswer::Unreachable("no route".into());
        assert_eq!(why_no_disk(&node), "the machine does not answer: no route");
    }
}
