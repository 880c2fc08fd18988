//! What stands in the tables. Each function gives one cell, by its row's key and its column's name.
use std::collections::BTreeMap;
use std::time::Duration;

use super::PORT;
use super::fault::CqlFault;
use super::value::{Value, one};
use crate::chores::STREAM_ID;
use crate::cluster::Cluster;
use crate::random::Random;
use crate::spec::Replication;
use crate::world::World;

/// The rows of `system_views.settings`.
pub(super) const SETTINGS: [&str; 7] = [
    "cluster_name",
    "endpoint_snitch",
    "hinted_handoff_enabled",
    "native_transport_port",
    "num_tokens",
    "partitioner",
    "storage_port",
];

/// One node's look at the cluster.
pub(super) struct Look<'a> {
    pub(super) world: &'a World,
    pub(super) cluster: &'a Cluster,
    /// The node that is asked.
    pub(super) node: usize,
    pub(super) now: Duration,
    pub(super) fault: Option<CqlFault>,
}

/// The facts of a node, under all the names that the tables have for a fact.
pub(super) fn member(look: &Look<'_>, node: usize, column: &str) -> Value {
    let (member, state) = (&look.world.members[node], look.cluster.node(node));
    match column {
        "key" => one("local"),
        "bootstrapped" => one("COMPLETED"),
        "cluster_name" => one(look.world.spec.cluster_name.as_str()),
        "partitioner" => one("org.apache.cassandra.dht.Murmur3Partitioner"),
        "data_center" | "dc" => one(member.dc.as_str()),
        "rack" => one(member.rack.as_str()),
        "gossip_generation" => one(state.generation),
        "host_id" => one(look.cluster.host_id(node)),
        "release_version" => one(look.world.version_of(node)),
        "schema_version" | "schema" => one(look.world.schema_version(node, state.other_schema)),
        "tokens" => tokens(member.tokens.iter().copied()),
        "native_port" | "native_transport_port" | "rpc_port" => one(PORT),
        "port" | "broadcast_port" | "listen_port" | "peer_port" | "storage_port" => one(7000),
        _ if column == "peer" || column.ends_with("address") => one(member.address),
        _ => Value::Null,
    }
}

pub(super) fn peer(look: &Look<'_>, row: usize, column: &str) -> Value {
    let ghost = row.checked_sub(look.world.members.len());
    match (ghost, column) {
        (None, "tokens") if look.fault == Some(CqlFault::WrongTokens(row)) => other_tokens(look),
        (None, _) => member(look, row, column),
        (Some(0), "peer") => one("192.0.2.1"),
        (Some(0), _) if column != "peer_port" => Value::Null,
        (Some(_), "peer" | "native_address" | "rpc_address") => one("192.0.2.2"),
        (Some(_), "host_id") => one("deaddead-dead-4ead-8ead-deaddeaddead"),
        (Some(_), "tokens") => other_tokens(look),
        (Some(_), _) => member(look, look.node, column),
    }
}

/// A set of texts is sorted as texts are.
fn tokens(numbers: impl Iterator<Item = i64>) -> Value {
    let mut texts: Vec<String> = numbers.map(|token| token.to_string()).collect();
    texts.sort_unstable();
    Value::Many(texts)
}

fn other_tokens(look: &Look<'_>) -> Value {
    let mut random = Random::new(!look.world.spec.seed);
    tokens((0..look.world.spec.vnodes).map(|_| random.next().cast_signed()))
}

pub(super) fn keyspace(look: &Look<'_>, row: usize, column: &str) -> Value {
    let keyspace = &look.world.spec.keyspaces[row];
    match column {
        "keyspace_name" => one(keyspace.name.as_str()),
        "durable_writes" => one(true),
        _ => replication(&keyspace.replication),
    }
}

/// One table for each keyspace, with the `gc_grace_seconds` that real nodes have by default.
pub(super) fn table(look: &Look<'_>, row: usize, column: &str) -> Value {
    let keyspace = look.world.spec.keyspaces[row].name.as_str();
    let (name, gc_grace_seconds) = match keyspace {
        "system" => ("local", 0),
        "system_schema" => ("tables", 604_800),
        "system_traces" => ("events", 0),
        "system_auth" => ("roles", 7_776_000),
        "system_distributed" => ("repair_history", 864_000),
        _ => ("items", 864_000),
    };
    match column {
        "keyspace_name" => one(keyspace),
        "table_name" => one(name),
        _ => one(gc_grace_seconds),
    }
}

fn replication(replication: &Replication) -> Value {
    let (class, factors) = match replication {
        Replication::NetworkTopology(per_dc) => ("NetworkTopologyStrategy", per_dc.clone()),
        Replication::Simple(rf) => ("SimpleStrategy", vec![("replication_factor".to_owned(), *rf)]),
        Replication::Local => ("LocalStrategy", Vec::new()),
    };
    let mut map: BTreeMap<String, String> =
        factors.into_iter().map(|(key, rf)| (key, rf.to_string())).collect();
    map.insert("class".to_owned(), format!("org.apache.cassandra.locator.{class}"));
    Value::Many(map.into_iter().flat_map(|(key, value)| [key, value]).collect())
}

pub(super) fn pool(look: &Look<'_>, row: usize, column: &str) -> Value {
    match column {
        "name" => one(&look.cluster.pools(look.node)[row]),
        "active_tasks" => {
            one(look.cluster.node(look.node).active_tasks(&look.cluster.pools(look.node)[row]))
        }
        "active_tasks_limit" => one(1),
        "completed_tasks" => one(54),
        _ => one(0),
    }
}

pub(super) fn setting(look: &Look<'_>, row: usize, column: &str) -> Value {
    match SETTINGS[row] {
        name if column == "name" => one(name),
        "endpoint_snitch" => one("GossipingPropertyFileSnitch"),
        "hinted_handoff_enabled" => one(true),
        "num_tokens" => one(look.world.spec.vnodes),
        name => member(look, look.node, name),
    }
}

pub(super) fn gossip(look: &Look<'_>, node: usize, column: &str) -> Value {
    let state = look.cluster.node(node);
    let shut_down = state.announced && !state.seen_up;
    match column {
        "generation" => one(state.heart.generation),
        // Real peers give the highest heartbeat to a node that has announced its shutdown.
        "heartbeat" if shut_down => one(i32::MAX),
        "heartbeat" => one(state.heart.beats(look.now)),
        "load" => one(format!("{}.0", look.world.members[node].load_bytes)),
        "rpc_ready" => one(look.cluster.sees_up(look.node, node) && state.serves_clients()),
        "status" | "status_with_port" if shut_down => one("shutdown,true"),
        "status" | "status_with_port" => {
            one(format!("NORMAL,{}", look.world.members[node].tokens[0]))
        }
        _ => member(look, node, column),
    }
}

pub(super) fn hints(look: &Look<'_>, target: usize, column: &str) -> Value {
    match column {
        "files" => one(look.cluster.node(look.node).chores.hints[&target]),
        "status" => one(if look.cluster.sees_up(look.node, target) { "UP" } else { "DOWN" }),
        _ => member(look, target, column),
    }
}

/// A stream comes from the next node of the spec.
pub(super) fn stream(look: &Look<'_>, node: usize, column: &str) -> Value {
    let peer = look.world.members[(node + 1) % look.world.members.len()].address;
    match column {
        "id" => one(STREAM_ID),
        "follower" => one(false),
        "operation" => look.cluster.node(node).chores.streaming.as_deref().map_or(Value::Null, one),
        "peers" => Value::Many(vec![format!("/{peer}:7000")]),
        "status" => one("start"),
        _ => Value::Null,
    }
}
