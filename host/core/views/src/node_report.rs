//! Renders `node show`: all facts about one node, or one line for each of several.
use crate::{
    column_layout::table,
    counted, duration, maintenance_json, maintenance_text,
    node_diagnosis::{caveats, condition_notes, diagnose, next_steps},
    node_reading::{DiskUse, NodeReading},
    stream_progress::bytes_text,
    timestamp,
};
use quorate_ring::parse::{Compaction, StreamPlan};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The most streams, compactions and distinct notes that the text shows.
const MAX_LISTED: usize = 10;

/// The answer of `node show`.
#[derive(Clone, Debug, Default)]
pub struct NodeReport {
    /// The cluster's name in Cassandra, if it is known.
    pub cluster: Option<String>,
    /// The name under which the cluster is saved, if it was selected by that.
    pub saved_name: Option<String>,
    /// The flags that select the cluster in a suggested command, each after a blank.
    pub flags: String,
    /// The selected nodes.
    pub nodes: Vec<NodeReading>,
    /// The reasons why facts about all nodes are missing.
    pub notes: Vec<String>,
    /// The time of the reading, in milliseconds since 1970.
    pub at: u64,
}

fn disk_text(disk: &DiskUse) -> String {
    format!("{}% used, {} free", disk.percent(), bytes_text(disk.free_bytes))
}

fn hint_window_text(left_s: u64) -> String {
    match left_s.saturating_mul(1000) {
        0 => "may be incomplete, so repair the node after its start".into(),
        ms => format!("are stored for {} more; if the node starts later, repair it", duration(ms)),
    }
}

/// Returns a stream's operation, its transferred bytes and all its bytes.
fn stream_totals(plan: &StreamPlan) -> (String, u64, u64) {
    let parts = || plan.sessions.iter().flat_map(|session| [session.received, session.sent]);
    let (done, total) = (parts().map(|part| part.done).sum(), parts().map(|part| part.total).sum());
    (format!("{:?}", plan.operation), done, total)
}

/// Renders the progress of a compaction in its unit.
pub fn compaction_progress(task: &Compaction) -> String {
    let amount = match task.unit.as_str() {
        "bytes" => format!("{} of {}", bytes_text(task.done), bytes_text(task.total)),
        unit => format!("{} of {} {unit}", task.done, task.total),
    };
    match task.percent() {
        Some(percent) => format!("{amount} ({percent}%)"),
        None => amount,
    }
}

fn compaction_json(Compaction { kind, table, done, total, unit }: &Compaction) -> Value {
    json!({"kind": kind, "table": table, "done": done, "total": total, "unit": unit})
}

fn node_notes(node: &NodeReading) -> Vec<String> {
    let missing = node.missing_directories.iter();
    let missing = missing.map(|path| format!("cannot find {path}; check its mount, and --sudo"));
    let notes = missing.chain(condition_notes(node)).chain(node.notes.iter().cloned());
    notes.chain(caveats(node)).collect()
}

impl NodeReport {
    /// Returns `true` if all nodes are up.
    pub fn is_fine(&self) -> bool {
        self.nodes.iter().all(NodeReading::is_up)
    }

    /// Renders the report as text.
    pub fn text(&self) -> String {
        let mut lines = match &self.nodes[..] {
            [node] => self.details(node),
            _ => self.overview(),
        };
        lines.extend(self.notes.iter().map(|note| format!("note: {note}")));
        lines.join("\n").trim_end().into()
    }

    fn details(&self, node: &NodeReading) -> Vec<String> {
        let title = format!("{}: {} ({})", node.name, node.state(), timestamp(self.at));
        let mut lines = vec![title, String::new()];
        let mut row = |label: &str, text: String| lines.push(format!("{label:14}{text}"));
        if let Some((cause, evidence)) = diagnose(node) {
            row("likely cause", cause.text().into());
            for part in evidence.split(" | ").filter(|part| !part.is_empty()) {
                row("", part.into());
            }
            let downtime_s = node.condition.downtime_s(self.at).filter(|_| !node.is_seen_up());
            if let Some(seconds) = downtime_s {
                // A quiet node's last trace is older than its death.
                row("down for", format!("at most {}", duration(seconds.saturating_mul(1000))));
                let window_s = node.condition.effective_hint_window_s();
                row("hints", hint_window_text(window_s.saturating_sub(seconds)));
            }
            if let Some(age_s) = node.traces.log_age_s {
                row("last logged", format!("{} ago", duration(age_s.saturating_mul(1000))));
            }
        }
        if let Some(mark) = &node.condition.mark {
            row("maintenance", maintenance_text(mark, self.at));
        }
        if let Some(member) = &node.member {
            row("ring", format!("{} in {}, {}", member.status, member.data_center, member.rack));
            if let Some(version) = &member.version {
                row("version", version.clone());
            }
        }
        if let Some(jvm) = node.jvm {
            row("uptime", duration(jvm.uptime_s.saturating_mul(1000)));
            let [used, max] = [jvm.heap_used_bytes, jvm.heap_max_bytes].map(bytes_text);
            row("heap", format!("{used} of {max} used"));
        }
        let age = if node.is_seen_up() { "" } else { " (last known)" };
        row("load", node.load_bytes.map_or("unknown".into(), |bytes| bytes_text(bytes) + age));
        for disk in &node.disks {
            row("disk", format!("{}: {} ({})", disk.mount, disk_text(disk), disk.holds.join(", ")));
        }
        if let Some(snapshots) = &node.snapshots {
            let freed = bytes_text(snapshots.own_bytes);
            row(
                "snapshots",
                match snapshots.count {
                    0 => "none".into(),
                    count => format!("{count}; deleting all would free {freed}"),
                },
            );
            for (tag, bytes) in &snapshots.largest {
                row("", format!("{tag}: {} with shared files", bytes_text(*bytes)));
            }
        }
        if let Some(count) = node.compactions {
            row("compactions", format!("{count} pending"));
        }
        let running = node.running_compactions.as_deref().unwrap_or_default();
        for task in running.iter().take(MAX_LISTED) {
            let table = task.table.as_ref().map(|name| format!(" on {name}")).unwrap_or_default();
            row("", format!("{}{table}: {}", task.kind, compaction_progress(task)));
        }
        if running.len() > MAX_LISTED {
            row("", format!("--output json has {} more", running.len() - MAX_LISTED));
        }
        if let Some(stats) = &node.streams {
            row("mode", stats.mode.clone());
            row("streams", stats.streams.len().to_string());
            for (kind, done, total) in stats.streams.iter().take(MAX_LISTED).map(stream_totals) {
                row("", format!("{kind}: {} of {}", bytes_text(done), bytes_text(total)));
            }
        }
        lines.push(String::new());
        let steps = next_steps(node, &self.flags);
        lines.extend(steps.iter().map(|(text, command)| format!("{text}:\n  {command}")));
        lines.extend(node_notes(node).iter().map(|note| format!("note: {note}")));
        lines
    }

    fn overview(&self) -> Vec<String> {
        let mut nodes = Vec::from_iter(&self.nodes);
        nodes.sort_by_key(|node| (node.is_up(), node.condition.mark.is_none()));
        let head = ["NODE", "DC", "RACK", "RING", "STATE", "LOAD", "FULLEST DISK", "SNAPSHOTS"];
        let mut rows = vec![head.map(String::from)];
        let mut notes: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for node in &nodes {
            let member = node.member.as_ref();
            let mark =
                node.condition.mark.as_ref().map_or("", |mark| match mark.is_over(self.at) {
                    true => ", maintenance overdue",
                    false => ", in maintenance",
                });
            let cells = [
                Some(node.name.clone()),
                member.map(|member| member.data_center.to_string()),
                member.map(|member| member.rack.to_string()),
                member.map(|member| member.status.to_string()),
                Some(format!("{}{mark}", node.state())),
                node.load_bytes.map(bytes_text),
                node.fullest_disk().map(disk_text),
                node.snapshots.as_ref().map(|snapshots| bytes_text(snapshots.own_bytes)),
            ];
            rows.push(cells.map(|cell| cell.unwrap_or_else(|| "-".into())));
            let cause = diagnose(node).map(|(cause, _)| cause.text().to_owned());
            for note in cause.into_iter().chain(node_notes(node)) {
                notes.entry(note).or_default().push(&node.name);
            }
        }
        let up = nodes.iter().filter(|node| node.is_up()).count();
        let cluster = self.saved_name.as_ref().or(self.cluster.as_ref());
        let cluster = cluster.map(|name| format!("{name}: ")).unwrap_or_default();
        let (all, at) = (counted(nodes.len(), "node"), timestamp(self.at));
        let mut lines = vec![format!("{cluster}{up} of {all} up ({at})\n"), table(&rows)];
        lines.extend(notes.iter().take(MAX_LISTED).map(|(note, names)| match names.len() {
            1 => format!("note: {}: {note}", names[0]),
            count => format!("note: {} and {} more: {note}", names[0], count - 1),
        }));
        if notes.len() > MAX_LISTED {
            lines.push(format!("note: --output json has {} more", notes.len() - MAX_LISTED));
        }
        if let Some(node) = nodes.first().filter(|node| !node.is_up()) {
            lines
                .push(format!("See the details:\n  quorate node show {}{}", node.name, self.flags));
        }
        lines
    }

    /// Renders the report as JSON. Every field is always present, and null if its value is unknown.
    pub fn json(&self) -> Value {
        json!({
            "format": 1,
            "cluster": self.cluster,
            "at": timestamp(self.at),
            "fine": self.is_fine(),
            "nodes": Vec::from_iter(self.nodes.iter().map(|node| self.node_json(node))),
            "notes": self.notes,
        })
    }

    fn node_json(&self, node: &NodeReading) -> Value {
        let member = node.member.as_ref();
        let disks = node.disks.iter().map(|DiskUse { mount, holds, used_bytes, free_bytes }| {
            json!({
                "mount": mount, "holds": holds, "used_bytes": used_bytes, "free_bytes": free_bytes,
            })
        });
        let snapshots = node.snapshots.as_ref().map(|all| {
            let tags = all.largest.iter().map(|(tag, bytes)| json!({"tag": tag, "bytes": bytes}));
            json!({"count": all.count, "own_bytes": all.own_bytes, "largest": Vec::from_iter(tags)})
        });
        let stream = |plan: &StreamPlan| {
            let (operation, done, total) = stream_totals(plan);
            json!({"operation": operation, "done_bytes": done, "total_bytes": total})
        };
        let cause = diagnose(node)
            .map(|(kind, line)| json!({"kind": kind, "text": kind.text(), "evidence": line}));
        let steps = next_steps(node, &self.flags).into_iter();
        let steps = steps.map(|(text, command)| json!({"text": text, "command": command}));
        let stats = node.streams.as_ref();
        let running = node.running_compactions.as_ref();
        let running = running.map(|tasks| Vec::from_iter(tasks.iter().map(compaction_json)));
        json!({
            "node": node.name,
            "state": node.state(),
            "status": member.map(|member| member.status.to_string()),
            "data_center": member.map(|member| member.data_center.to_string()),
            "rack": member.map(|member| member.rack.to_string()),
            "version": member.and_then(|member| member.version.as_ref()),
            "maintenance": node.condition.mark.as_ref().map(maintenance_json),
            "load_bytes": node.load_bytes,
            "uptime_ms": node.jvm.map(|jvm| jvm.uptime_s.saturating_mul(1000)),
            "heap_used_bytes": node.jvm.map(|jvm| jvm.heap_used_bytes),
            "heap_max_bytes": node.jvm.map(|jvm| jvm.heap_max_bytes),
            "disks": Vec::from_iter(disks),
            "snapshots": snapshots,
            "pending_compactions": node.compactions,
            "running_compactions": running,
            "mode": stats.map(|stats| &stats.mode),
            "streams": stats.map(|stats| Vec::from_iter(stats.streams.iter().map(stream))),
            "cause": cause,
            "next": Vec::from_iter(steps),
            "notes": node_notes(node),
        })
    }
}
