//! What `health` found: a row for all nodes that are alike, the worst first.
use crate::{counted, doctor::names, table::table, timestamp};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{Gauge, Health, NodeHealth, NodeKey, PortState};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// A process that began less than so many seconds ago is somebody's restart.
const RECENT_S: u64 = 600;

/// Each gauge with its column and its name in JSON.
const GAUGES: [(Gauge, &str, &str); 5] = [
    (Gauge::Latency, "MS", "latency_ms"),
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
    /// What each node is called, by [`NodeId`].
    pub keys: &'a [NodeKey],
    /// What was found.
    pub health: &'a Health,
    /// What else a person should know.
    pub notes: &'a [String],
    /// When the nodes were asked, in milliseconds since 1970.
    pub at: u64,
}

/// What the nodes of a row have in common, in the order that sorts the rows.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Alike<'a> {
    is_well: bool,
    port: Option<PortState>,
    up_for: usize,
    is_idle: Vec<Option<bool>>,
    schema: Option<&'a str>,
}

impl HealthView<'_> {
    fn schema(&self, node: NodeId) -> Option<&str> {
        let mut versions = self.health.schema.versions.iter();
        versions.find(|(_, nodes)| nodes.contains(&node)).map(|(version, _)| version.as_str())
    }

    fn rows(&self) -> BTreeMap<Alike<'_>, Vec<NodeId>> {
        let mut rows: BTreeMap<_, Vec<NodeId>> = BTreeMap::new();
        for (node, told) in &self.health.nodes {
            let work = GAUGES.iter().filter(|(gauge, ..)| *gauge != Gauge::Latency);
            let alike = Alike {
                is_well: self.health.is_well(*node),
                port: told.port,
                up_for: self.health.views.len() - self.health.dissent(*node).count(),
                is_idle: work.map(|(gauge, ..)| told.gauges.get(gauge).map(|n| *n == 0)).collect(),
                schema: self.schema(*node),
            };
            rows.entry(alike).or_default().push(*node);
        }
        rows
    }

    fn cells(&self, alike: &Alike<'_>, nodes: &[NodeId]) -> Vec<String> {
        let span = |gauge: Gauge| {
            let values = nodes.iter().filter_map(|id| self.health.nodes[id].gauges.get(&gauge));
            match values.clone().min().zip(values.max()) {
                None => "-".into(),
                Some((least, most)) if least == most => most.to_string(),
                Some((least, most)) => format!("{least}-{most}"),
            }
        };
        let mut cells = vec![alike.port.map_or("-", PortState::word).to_owned()];
        cells.extend(GAUGES.map(|(gauge, ..)| span(gauge)));
        cells.extend([
            format!("{} of {}", alike.up_for, self.health.views.len()),
            alike.schema.unwrap_or("-").chars().take(8).collect(),
            names(nodes, self.keys),
        ]);
        cells
    }

    /// For people.
    pub fn text(&self) -> String {
        let Health { nodes, silent, .. } = self.health;
        let well = nodes.keys().filter(|node| self.health.is_well(**node)).count();
        let schema = if self.health.schema_is_agreed() { "" } else { "; schemas disagree" };
        let (cluster, all) = (&self.topology.cluster, counted(nodes.len(), "node"));
        let title = format!("{cluster}: {well} of {all} well{schema} ({})", timestamp(self.at));
        let head = [&["CQL"][..], &GAUGES.map(|it| it.1), &["UN FOR", "SCHEMA", "NODES"]].concat();
        let rows = self.rows();
        let mut cells = vec![head.into_iter().map(str::to_owned).collect()];
        cells.extend(rows.iter().map(|(alike, nodes)| self.cells(alike, nodes)));
        let mut lines = vec![title, String::new(), table(&cells)];
        // One node speaks for its row; JSON has all.
        for node in rows.values().map(|nodes| nodes[0]) {
            lines.extend(nodes[&node].problem.iter().map(|why| format!("problem: {why}")));
            if let Some((observer, status)) = self.health.dissent(node).next() {
                let shown = status.map_or("not at all".into(), |status| format!("as {status}"));
                lines.push(format!(
                    "problem: {} shows {} {shown}",
                    self.key(observer),
                    self.key(node)
                ));
            }
        }
        lines.extend(silent.iter().map(|why| format!("problem: an observer gave no view: {why}")));
        lines.extend(self.notes.iter().map(|note| format!("note: {note}")));
        lines.join("\n")
    }

    fn key(&self, node: NodeId) -> &str {
        &self.keys[node.index()].0
    }

    /// For programs. Every field is always there, and null where nothing is known.
    pub fn json(&self) -> Value {
        let node = |(id, told): (&NodeId, &NodeHealth)| {
            let shown = self.health.views.iter().map(|view| {
                let status = view.statuses.get(id).map(ToString::to_string);
                (self.key(view.observer).to_owned(), json!(status))
            });
            let mut value = json!({
                "node": self.key(*id),
                "well": self.health.is_well(*id),
                "cql": told.port.map(PortState::word),
                "shown": shown.collect::<Map<_, _>>(),
                "schema": self.schema(*id),
                "generation": told.started,
                "problem": told.problem,
            });
            for (gauge, _, name) in GAUGES {
                value[name] = json!(told.gauges.get(&gauge));
            }
            value
        };
        json!({
            "format": 1,
            "cluster": self.topology.cluster,
            "at": timestamp(self.at),
            "fine": self.health.is_fine(),
            "schema_agreed": self.health.schema_is_agreed(),
            "nodes": self.health.nodes.iter().map(node).collect::<Vec<_>>(),
            "silent_observers": self.health.silent,
            "notes": self.notes,
        })
    }
}

/// What others do to the cluster, as far as its nodes told: a sentence each. `now` is milliseconds
/// since 1970.
pub fn work_of_others(
    topology: &Topology,
    keys: &[NodeKey],
    told: &BTreeMap<NodeId, NodeHealth>,
    now: u64,
) -> Vec<String> {
    let on = |what: &str, holds: &dyn Fn(&NodeHealth) -> bool| {
        let nodes: Vec<NodeId> = told.keys().copied().filter(|id| holds(&told[id])).collect();
        (!nodes.is_empty()).then(|| format!("{what} on {}", names(&nodes, keys)))
    };
    let is_new = |it: &NodeHealth| it.started.is_some_and(|at| at + RECENT_S > now / 1000);
    let has_reaper = topology.keyspaces.iter().any(|it| it.name.as_str() == "reaper_db");
    let found = [
        on("a repair runs", &|it| it.gauges.get(&Gauge::Repairs).is_some_and(|n| *n > 0)),
        on("auto repair is switched on", &|it| it.repairs_by_itself),
        on("Cassandra started within the last 10 minutes", &is_new),
        has_reaper.then(|| "keyspace reaper_db is there: Reaper may begin repairs any time".into()),
    ];
    found.into_iter().flatten().collect()
}
