//! Renders the token ranges of a keyspace with their replicas.
use quorate_ring::{Keyspace, NodeId, ReplicaMismatch, Replication, Token, Topology};
use serde_json::json;
use std::fmt::Write as _;

/// Finds the keyspace that `--ranges` names.
///
/// # Errors
/// It does not exist, or has no token ranges. Returns the message, and a hint that may be empty.
pub fn keyspace_with_ranges<'a>(
    topology: &'a Topology,
    name: &str,
) -> Result<&'a Keyspace, (String, String)> {
    let keyspace = topology.keyspaces.iter().find(|keyspace| keyspace.name.as_str() == name);
    let keyspace = keyspace.ok_or_else(|| {
        let names: Vec<&str> = topology.keyspaces.iter().map(|ks| ks.name.as_str()).collect();
        (
            format!("--ranges: there is no keyspace {name}"),
            format!("keyspaces: {}", names.join(", ")),
        )
    })?;
    let elsewhere = match &keyspace.replication {
        Replication::Local => "each node has its own copy (LocalStrategy)",
        Replication::Meta(_) => "it is stored by the metadata service (MetaStrategy)",
        Replication::Simple(_) | Replication::NetworkTopology(_) | Replication::Everywhere => {
            return Ok(keyspace);
        }
    };
    Err((format!("--ranges: {name} has no token ranges: {elsewhere}"), String::new()))
}

/// Renders one line per range, `(start, end]  replicas`, with its pending replicas, and then any
/// doubts. EverywhereStrategy has a single line. The text is empty if the keyspace has no ranges.
pub fn ranges_text(topology: &Topology, keyspace: &Keyspace) -> String {
    let mut text = String::new();
    for_each_range(topology, keyspace, |held| {
        let _ = match held.range {
            Some((start, end)) => write!(text, "({start}, {end}] "),
            None => write!(text, "every range "),
        };
        let names = held.replicas.iter().map(|id| {
            let transient = if held.transient.contains(id) { " (transient)" } else { "" };
            format!("{}{transient}", topology.node(*id).address)
        });
        names.for_each(|name| {
            let _ = write!(text, " {name}");
        });
        if !held.pending.is_empty() {
            let _ = write!(text, "  pending: {}", addresses(topology, held.pending).join(" "));
        }
        text.push('\n');
    });
    doubts(topology, keyspace).for_each(|doubt| {
        let _ = writeln!(text, "mismatch: {}", doubt.describe(topology));
    });
    text
}

/// Renders the ranges as JSON, one per line: a large cluster has a quarter of a million.
pub fn ranges_json(topology: &Topology, keyspace: &Keyspace) -> String {
    let doubts: Vec<String> = doubts(topology, keyspace).map(|d| d.describe(topology)).collect();
    let mut text = format!(
        "{{\"format\":1,\"keyspace\":{},\"replication\":{},\"doubts\":{},\"ranges\":[",
        json!(keyspace.name.as_str()),
        json!(keyspace.replication.to_string()),
        json!(doubts),
    );
    let mut first = true;
    for_each_range(topology, keyspace, |held| {
        let (start, end) = held.range.unzip();
        let range = json!({
            "start": start.map(Token::to_string),
            "end": end.map(Token::to_string),
            "replicas": addresses(topology, held.replicas),
            "transient": addresses(topology, held.transient),
            "pending": addresses(topology, held.pending),
        });
        let comma = if std::mem::take(&mut first) { "" } else { "," };
        let _ = write!(text, "{comma}\n{range}");
    });
    text.push_str("\n]}");
    text
}

/// The replicas of a range.
struct RangeReplicas<'a> {
    /// The start (exclusive) and the end; `None` means every range.
    range: Option<(&'a Token, &'a Token)>,
    replicas: &'a [NodeId],
    transient: &'a [NodeId],
    pending: &'a [NodeId],
}

fn for_each_range(
    topology: &Topology,
    keyspace: &Keyspace,
    mut show: impl FnMut(RangeReplicas<'_>),
) {
    if keyspace.replication == Replication::Everywhere {
        for set in topology.everywhere_sets(None).iter() {
            let (replicas, transient, pending) = (set.full, set.transient, set.pending);
            show(RangeReplicas { range: None, replicas, transient, pending });
        }
        return;
    }
    for range in topology.ranges(&keyspace.replication) {
        show(RangeReplicas {
            range: Some((&range.start, &range.end)),
            replicas: &range.natural,
            transient: &range.transient,
            pending: &range.pending,
        });
    }
}

fn addresses(topology: &Topology, nodes: &[NodeId]) -> Vec<String> {
    nodes.iter().map(|id| topology.node(*id).address.to_string()).collect()
}

/// Returns the doubts about ranges with the same replication as this keyspace.
fn doubts<'a>(
    topology: &'a Topology,
    keyspace: &'a Keyspace,
) -> impl Iterator<Item = &'a ReplicaMismatch> {
    topology.mismatches.iter().filter(|doubt| doubt.replication == keyspace.replication)
}
