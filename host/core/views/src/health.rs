//! Renders the findings of `health`: one row for each group of similar nodes, the worst first.
use crate::{column_layout::table_within, counted, doctor::node_names, timestamp};
use crate::{first_few, maintenance_json, maintenance_line};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{ClusterHealth, CqlPortState, Gauge, NodeHealth, NodeKey};
use serde_json::{Map, Value, json};
use std::{cmp::Reverse, collections::BTreeMap};

/// A process younger than this counts as a recent restart.
const RECENT_RESTART_S: u64 = 600;

/// Each gauge with its column and its name in JSON.
const GAUGES: [(Gauge, &str, &str); 5] = [
    (Gauge::Latency, "LATENCY(MS)", "latency_ms"),
    (Gauge::Compactions, "COMPACTIONS", "pending_compactions"),
    (Gauge::Streams, "STREAMS", "streams"),
    (Gauge::Hints, "HINTS", "hints"),
    (Gauge::Repairs, "REPAIRS", "repairs"),
];

/// The health of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct HealthView<'a> {
    /// The cluster.
    pub topology: &'a Topology,
    /// The name of each node, indexed by [`NodeId`].
    pub keys: &'a [NodeKey],
    /// The results of the health check.
    pub health: &'a ClusterHealth,
    /// Further notes for the operator.
    pub notes: &'a [String],
    /// The time of the check, in milliseconds since 1970.
    pub at: u64,
}

/// The values that the nodes of a row share, in sort order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RowKey<'a> {
    is_well: bool,
    port: Option<CqlPortState>,
    up_for: usize,
    is_idle: Vec<Option<bool>>,
    schema: Option<&'a str>,
}

impl HealthView<'_> {
    fn schema(&self, node: NodeId) -> Option<&str> {
        let mut versions = self.health.schema.versions.iter();
        versions.find(|(_, nodes)| nodes.contains(&node)).map(|(version, _)| version.as_str())
    }

    fn rows(&self) -> BTreeMap<RowKey<'_>, Vec<NodeId>> {
        let mut rows: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
        for (node, health) in &self.health.nodes {
            let work = GAUGES.iter().filter(|(gauge, ..)| *gauge != Gauge::Latency);
            let row_key = RowKey {
                is_well: self.health.is_node_healthy(*node),
                port: health.port,
                up_for: self.health.views.len()
                    - self.health.observers_not_showing_up(*node).count(),
                is_idle: work
                    .map(|(gauge, ..)| health.gauges.get(gauge).map(|n| *n == 0))
                    .collect(),
                schema: self.schema(*node),
            };
            rows.entry(row_key).or_default().push(*node);
        }
        rows
    }

    fn cells(&self, row_key: &RowKey<'_>, nodes: &[NodeId]) -> Vec<String> {
        let span = |gauge: Gauge| {
            let values = nodes.iter().filter_map(|id| self.health.nodes[id].gauges.get(&gauge));
            match values.clone().min().zip(values.max()) {
                None => "-".into(),
                Some((min, max)) if min == max => max.to_string(),
                Some((min, max)) => format!("{min}-{max}"),
            }
        };
        let mut cells = vec![row_key.port.map_or("-", CqlPortState::as_str).to_owned()];
        cells.extend(GAUGES.map(|(gauge, ..)| span(gauge)));
        cells.extend([
            format!("{} of {} asked", row_key.up_for, self.health.views.len()),
            short_schema_version(row_key.schema.unwrap_or("-")),
            match nodes.len() {
                count @ 4.. if row_key.is_well => format!("{count} nodes"),
                _ => node_names(nodes, self.keys),
            },
        ]);
        cells
    }

    /// Renders the report as text for a page of this width. `cluster` is the name in its title.
    pub fn text(&self, cluster: &str, width: usize) -> String {
        let ClusterHealth { nodes, observer_errors, .. } = self.health;
        let well = nodes.keys().filter(|node| self.health.is_node_healthy(**node)).count();
        let schema = match self.health.schema_is_agreed() {
            true if self.health.is_upgrade_unfinished => "; the upgrade to 6.0 is unfinished",
            true => "",
            false if self.health.schema.versions.is_empty() => "; the schema is unknown",
            false => "; schemas disagree",
        };
        let all = counted(nodes.len(), "node");
        let title = format!("{cluster}: {well} of {all} healthy{schema} ({})", timestamp(self.at));
        let head =
            [&["CQL"][..], &GAUGES.map(|it| it.1), &["SEEN UP BY", "SCHEMA", "NODES"]].concat();
        let rows = self.rows();
        let mut cells = vec![head.into_iter().map(str::to_owned).collect()];
        cells.extend(rows.iter().map(|(row_key, nodes)| self.cells(row_key, nodes)));
        let mut lines = vec![title, String::new(), table_within(&cells, width)];
        lines.extend(self.dropped_line());
        let marks = self.health.marks.iter();
        lines.extend(marks.map(|(node, mark)| maintenance_line(self.key(*node), mark, self.at)));
        // The first node stands for its row; the JSON has all nodes.
        for node in rows.values().map(|nodes| nodes[0]) {
            lines.extend(nodes[&node].problem.iter().map(|why| format!("problem: {why}")));
            if let Some((observer, status)) = self.health.observers_not_showing_up(node).next() {
                let (observer, node) = (self.key(observer), self.key(node));
                lines.push(match status {
                    Some(status) => format!("problem: {observer} shows {node} as {status}"),
                    None => format!("problem: {observer} does not list {node}"),
                });
            }
        }
        lines.extend(
            observer_errors
                .iter()
                .map(|why| format!("problem: a polled node did not answer: {why}")),
        );
        lines.extend(self.notes.iter().map(|note| format!("note: {note}")));
        lines.join("\n")
    }

    /// Names the nodes that have dropped the most messages, and says why counts are missing.
    /// Returns `None` if there is neither a count nor a failed read.
    fn dropped_line(&self) -> Option<String> {
        let nodes = self.health.nodes.iter();
        let mut counts =
            Vec::from_iter(nodes.filter_map(|(id, it)| Some((it.dropped_messages?, *id))));
        let why = self.health.nodes.values().find_map(|it| it.why_dropped_is_unknown.as_ref());
        if counts.is_empty() {
            return why.map(|why| format!("dropped messages were not read: {why}"));
        }
        counts.sort_by_key(|(count, _)| Reverse(*count));
        let most = counts.iter().filter(|(count, _)| *count > 0);
        let most = Vec::from_iter(most.map(|(count, id)| format!("{count} on {}", self.key(*id))));
        let found = if most.is_empty() { "none".into() } else { first_few(&most) };
        let unread = match self.health.nodes.len() - counts.len() {
            0 => String::new(),
            count => format!("; unknown on {}", counted(count, "node")),
        };
        let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
        Some(format!("dropped messages since the start: {found}{unread}{why}"))
    }

    fn key(&self, node: NodeId) -> &str {
        &self.keys[node.index()].0
    }

    /// Renders the report as JSON. Every field is always present, and null if its value is unknown.
    pub fn json(&self) -> Value {
        let node = |(id, health): (&NodeId, &NodeHealth)| {
            let shown = self.health.views.iter().map(|view| {
                let status = view.statuses.get(id).map(ToString::to_string);
                (self.key(view.observer).to_owned(), json!(status))
            });
            let mut value = json!({
                "node": self.key(*id),
                "well": self.health.is_node_healthy(*id),
                "cql": health.port.map(CqlPortState::as_str),
                "shown": shown.collect::<Map<_, _>>(),
                "schema": self.schema(*id),
                "generation": health.started_at_s,
                "dropped_messages": health.dropped_messages,
                "problem": health.problem,
                "maintenance": self.health.marks.get(id).map(maintenance_json),
            });
            for (gauge, _, name) in GAUGES {
                value[name] = json!(health.gauges.get(&gauge));
            }
            value
        };
        json!({
            "format": 1,
            "cluster": self.topology.cluster,
            "at": timestamp(self.at),
            "fine": self.health.is_healthy(),
            "schema_agreed": self.health.schema_is_agreed(),
            "nodes": self.health.nodes.iter().map(node).collect::<Vec<_>>(),
            "silent_observers": self.health.observer_errors,
            "notes": self.notes,
        })
    }
}

/// Returns one sentence for each activity by others that the nodes reported. `now` is in
/// milliseconds since 1970.
pub fn concurrent_activity(
    topology: &Topology,
    keys: &[NodeKey],
    health: &BTreeMap<NodeId, NodeHealth>,
    now: u64,
) -> Vec<String> {
    let on = |what: &str, holds: &dyn Fn(&NodeHealth) -> bool| {
        let nodes: Vec<NodeId> = health.keys().copied().filter(|id| holds(&health[id])).collect();
        (!nodes.is_empty()).then(|| format!("{what} on {}", node_names(&nodes, keys)))
    };
    let is_new =
        |it: &NodeHealth| it.started_at_s.is_some_and(|at| at + RECENT_RESTART_S > now / 1000);
    let has_reaper = topology.keyspaces.iter().any(|it| it.name.as_str() == "reaper_db");
    let found = [
        on("a repair is running", &|it| it.gauges.get(&Gauge::Repairs).is_some_and(|n| *n > 0)),
        on("auto repair is enabled", &|it| it.has_auto_repair),
        on("Cassandra started within the last 10 minutes", &is_new),
        has_reaper
            .then(|| "keyspace reaper_db exists: Reaper may begin a repair at any time".into()),
    ];
    found.into_iter().flatten().collect()
}

/// Returns eight characters that distinguish a schema version. Cassandra 6 counts its versions, so
/// they differ only at the end.
fn short_schema_version(version: &str) -> String {
    let skipped = if version.starts_with("00000000-0000-0000-") { version.len() - 8 } else { 0 };
    version.chars().skip(skipped).take(8).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_with_the_most_dropped_messages_comes_first() {
        let node = |dropped_messages| NodeHealth { dropped_messages, ..NodeHealth::default() };
        let nodes = (0..).map(NodeId).zip([Some(0), Some(2), Some(70), None].map(node)).collect();
        let health = &ClusterHealth { nodes, ..ClusterHealth::default() };
        let topology = &quorate_fixtures::ClusterFixture::new("dc1 r1 4").topology();
        let keys = &["a", "b", "c", "d"].map(|name| NodeKey(name.into()));
        let line = HealthView { topology, keys, health, notes: &[], at: 0 }.dropped_line().unwrap();
        assert!(line.ends_with(": 70 on c, 2 on b; unknown on 1 node"), "{line}");
    }

    #[test]
    fn unread_dropped_messages_have_their_cause() {
        let topology = &quorate_fixtures::ClusterFixture::new("dc1 r1 2").topology();
        let keys = &["a", "b"].map(|name| NodeKey(name.into()));
        let line = |dropped_messages: Option<u64>, why: Option<&str>| {
            let first = NodeHealth { dropped_messages, ..NodeHealth::default() };
            let why_dropped_is_unknown = why.map(String::from);
            let second = NodeHealth { why_dropped_is_unknown, ..NodeHealth::default() };
            let nodes = [(NodeId(0), first), (NodeId(1), second)].into();
            let health = &ClusterHealth { nodes, ..ClusterHealth::default() };
            HealthView { topology, keys, health, notes: &[], at: 0 }.dropped_line()
        };
        assert_eq!(line(None, None), None);
        assert_eq!(line(None, Some("no JMX")).unwrap(), "dropped messages were not read: no JMX");
        assert!(line(Some(0), Some("no JMX")).unwrap().ends_with("unknown on 1 node (no JMX)"));
    }

    #[test]
    fn counted_schema_version_shows_its_end() {
        assert_eq!(short_schema_version("00000000-0000-0000-0000-00000000000a"), "0000000a");
        assert_eq!(short_schema_version("4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76"), "4631f8b1");
    }
}
