//! Reads the snapshots of one node, and merges those of all nodes into a table.
use quorate_lifecycle::{Paths, TableChoice};
use quorate_membership::text::{age, bytes, utc};
use quorate_node_data::{answer, step};
use quorate_sdk::{Args, Failure, Files, Host, Node, NodeValue, Script};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const COLUMNS: [&str; 6] = ["TAG", "TAKEN", "AGE", "SIZE", "CONTENT", "NODES"];
/// The host's limit for the value of a run.
const MAX_VALUE_BYTES: usize = 8 << 10;
const MAX_NAMED_NODES: usize = 3;
/// The automatic snapshots of one statement are at most this far apart: a truncation's timeout.
const SAME_STATEMENT_MS: u64 = 60_000;

/// The number of a node's snapshots, and `BYTES SECONDS CONTENT TAG` of the largest.
pub(crate) type NodeSnapshots = (usize, Vec<String>);

pub(crate) fn read<H: Host + Script + Files>(
    node: &Node<H>,
    args: &Args,
) -> Result<NodeSnapshots, Failure> {
    let settings = Paths::find(node, args)?.directory_settings(node)?;
    let directories = settings.with_working_directory(node)?.sstables()?;
    let call = step(node, include_str!("list.sh"), "list_snapshots", &directories);
    let output = answer(
        call.env("WANTED", TableChoice::parse(&[], &args.texts("table")?)?.names().join(" ")),
    )?;
    let total = output.lines().last().and_then(|line| line.strip_prefix("total ")?.parse().ok());
    let total = total.ok_or_else(|| Failure::new("exit", "the list of snapshots is cut off"))?;
    let lines = output.lines().filter_map(|line| line.strip_prefix("snapshot "));
    let mut lines = Vec::from_iter(lines.map(String::from));
    while serde_json::json!([total, lines]).to_string().len() > MAX_VALUE_BYTES {
        lines.pop();
    }
    Ok((total, lines))
}

/// The snapshots with one tag.
#[derive(Default)]
struct ClusterSnapshot<'a> {
    bytes: u64,
    taken_ms: u64,
    contents: BTreeSet<&'a str>,
    nodes: Vec<&'a str>,
    /// The number of further tags that were merged into this one.
    similar: usize,
}

/// Splits the tag of a `TRUNCATE` or `DROP` into its kind and table, and the node's time.
fn automatic(tag: &str) -> Option<((&str, &str), u64)> {
    let (kind, rest) = tag.split_once('-')?;
    let (time, table) = rest.split_once('-')?;
    matches!(kind, "truncated" | "dropped").then_some(((kind, table), time.parse().ok()?))
}

/// Merges the tags of one statement into the earliest, so that a missing node stands out.
fn merge_automatic<'a>(
    by_tag: BTreeMap<&'a str, ClusterSnapshot<'a>>,
) -> Vec<(&'a str, ClusterSnapshot<'a>)> {
    let mut all = Vec::<(&str, ClusterSnapshot<'_>)>::new();
    let mut latest = BTreeMap::<_, (usize, u64)>::new();
    for (tag, snapshot) in by_tag {
        if let Some((subject, time)) = automatic(tag) {
            let key = (subject, snapshot.contents.clone());
            if let Some(&(index, since)) = latest.get(&key)
                && let (_, first) = &mut all[index]
                && time.abs_diff(since) <= SAME_STATEMENT_MS
                && !snapshot.nodes.iter().any(|node| first.nodes.contains(node))
            {
                first.bytes += snapshot.bytes;
                first.nodes.extend(snapshot.nodes);
                first.similar += 1;
                continue;
            }
            latest.insert(key, (all.len(), time));
        }
        all.push((tag, snapshot));
    }
    all
}

fn parse_line(line: &str) -> Option<(u64, u64, &str, &str)> {
    let mut words = line.splitn(4, ' ');
    Some((words.next()?.parse().ok()?, words.next()?.parse().ok()?, words.next()?, words.next()?))
}

fn node_names(nodes: &[&str]) -> String {
    match nodes.split_at_checked(MAX_NAMED_NODES) {
        Some((named, rest @ [_, ..])) => format!("{} and {} more", named.join(", "), rest.len()),
        _ => nodes.join(", "),
    }
}

/// Returns a row for each tag, oldest first.
pub(crate) fn rows(results: &[NodeValue<NodeSnapshots>], now_ms: u64) -> Vec<[String; 6]> {
    let mut by_tag = BTreeMap::<&str, ClusterSnapshot<'_>>::new();
    for result in results {
        let lines = result.value.iter().flat_map(|(_, lines)| lines);
        for (size, seconds, content, tag) in lines.filter_map(|line| parse_line(line)) {
            let snapshot = by_tag.entry(tag).or_default();
            snapshot.bytes += size;
            snapshot.taken_ms = snapshot.taken_ms.max(seconds * 1000);
            snapshot.contents.insert(content);
            snapshot.nodes.push(&result.node);
        }
    }
    let mut all = merge_automatic(by_tag);
    all.sort_by_key(|(_, snapshot)| snapshot.taken_ms);
    let row = |(tag, snapshot): (&str, ClusterSnapshot<'_>)| {
        let mut nodes = format!("{}/{}", snapshot.nodes.len(), results.len());
        if snapshot.nodes.len() < results.len() {
            nodes = format!("{nodes}: {}", node_names(&snapshot.nodes));
        }
        let content = Vec::from_iter(snapshot.contents).join(" or ").replace('/', " ");
        let taken_ms = snapshot.taken_ms;
        let tag = match snapshot.similar {
            0 => tag.into(),
            count => format!("{tag} and {count} similar"),
        };
        [tag, utc(taken_ms), age(taken_ms, now_ms), bytes(snapshot.bytes), content, nodes]
    };
    all.into_iter().map(row).collect()
}

/// Returns a warning for each reason why the table lacks snapshots.
pub(crate) fn gaps(results: &[NodeValue<NodeSnapshots>]) -> Vec<String> {
    let names = |has_gap: fn(Option<&NodeSnapshots>) -> bool| {
        let found = results.iter().filter(|result| has_gap(result.value.as_ref()));
        let found = Vec::from_iter(found.map(|result| result.node.as_str()));
        (!found.is_empty()).then(|| node_names(&found))
    };
    let unread = names(|value| value.is_none())
        .map(|names| format!("warning: the snapshots of {names} were not read"));
    let cut =
        names(|value| value.is_some_and(|(total, lines)| *total > lines.len())).map(|names| {
            format!(
                "warning: only the largest snapshots of {names} are listed; narrow it with --table"
            )
        });
    unread.into_iter().chain(cut).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_node_data::testing::Machine;
    use quorate_sdk::{RunStatus, testing::args};

    fn result(node: &str, value: Option<NodeSnapshots>) -> NodeValue<NodeSnapshots> {
        NodeValue { node: node.into(), status: RunStatus::Done, value }
    }

    #[test]
    fn merges_directories_tables_and_nodes() {
        let machine = Machine::default();
        machine.sh(r#"for to in d1/shop/carts-01/snapshots/a d2/shop/carts-01/snapshots/a \
                d1/shop/gone-02/snapshots/a 'd1/old/t-03/snapshots/b c'; do
                mkdir -p "$to"; echo 1234 >"$to/nb-1-big-Data.db"; touch -d @60 "$to"
            done; rm up"#);
        let node = machine.node("read");
        let all = read(&node, &args([])).unwrap();
        let one = read(&node, &args([("table", serde_json::json!(["old.t"]))])).unwrap();
        let results = [result("n1", Some(all)), result("n2", Some(one))];
        assert_eq!(
            rows(&results, 3 * 86_400_000),
            [
                ["a", "1970-01-01 00:01:00 UTC", "2d", "15 B", "2 tables of shop", "1/2: n1"],
                ["b c", "1970-01-01 00:01:00 UTC", "2d", "10 B", "old.t", "2/2"],
            ]
        );
        assert_eq!(gaps(&results), [""; 0]);
    }

    #[test]
    fn snapshots_of_one_truncation_share_a_row() {
        let with = |node, times: &[u32]| {
            let lines = times.iter().map(|time| format!("5 60 shop.t truncated-{time}-t"));
            result(node, Some((times.len(), lines.collect())))
        };
        let results = [with("n1", &[100_000, 101_000]), with("n2", &[100_007, 200_000])];
        let rows = rows(&results, 0).into_iter().map(|[tag, .., nodes]| format!("{tag} {nodes}"));
        assert_eq!(
            Vec::from_iter(rows),
            [
                "truncated-100000-t and 1 similar 2/2",
                "truncated-101000-t 1/2: n1",
                "truncated-200000-t 1/2: n2"
            ]
        );
    }

    #[test]
    fn missing_snapshots_are_never_silent() {
        let machine = Machine::default();
        let list = || read(&machine.node("read"), &args([]));
        assert_eq!(list().unwrap(), (0, Vec::new()));
        machine.sh("mkdir -p $(seq -f d1/shop/carts-01/snapshots/%0100g 90)");
        let warnings = gaps(&[result("n1", list().ok()), result("n2", None)]);
        assert!(warnings[0].contains("of n2 were not read"), "{warnings:?}");
        assert!(warnings[1].contains("only the largest snapshots of n1"), "{warnings:?}");
        machine.sh("rm -r d1");
        list().unwrap_err();
    }
}
