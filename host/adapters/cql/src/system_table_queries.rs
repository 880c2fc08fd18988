//! Queries of the system tables. `system.peers_v2` shows neither which nodes are up nor which are
//! joining, and may keep rows of nodes that left long ago.
use crate::{
    error::unreadable,
    query_session::CqlSession,
    row_decoder::{Cell, required},
};
use quorate_ports::{CqlError, CqlErrorKind, Heartbeats, OwnState, SchemaReport, TableSchema};
use quorate_ring::{
    Address, ClusterName, HostId, Keyspace, KeyspaceName, METADATA_KEYSPACE, Replication,
    canonical_release, parse::replication_of_options,
};
use std::collections::BTreeMap;

/// Host id and tokens of every node in one node's tables, including its own.
pub(crate) type TokenOwners = BTreeMap<Address, (Option<HostId>, Cell)>;

/// Turns the error for a table that the node's release lacks into `None`.
pub(crate) fn if_table_exists<T>(answer: Result<T, CqlError>) -> Result<Option<T>, CqlError> {
    match answer {
        Err(error) if error.kind == CqlErrorKind::Unsupported && error.hint.is_empty() => Ok(None),
        answer => answer.map(Some),
    }
}

/// Selects, for every node, two columns that `system.local` and the peers table share.
async fn select_all_nodes(
    session: &CqlSession,
    [one, other]: [&str; 2],
) -> Result<BTreeMap<Address, [Cell; 2]>, CqlError> {
    let columns = ["peer", one, other];
    let mut rows = match if_table_exists(session.select(columns, "system.peers_v2").await)? {
        Some(rows) => rows,
        None => session.select(columns, "system.peers").await?,
    };
    rows.push(session.select_local(["broadcast_address", one, other]).await?);
    let keyed = |[address, one, other]: [Cell; 3]| {
        Ok((Address(required(address.inet(), "address")?), [one, other]))
    };
    rows.into_iter().map(keyed).collect()
}

pub(crate) async fn own_state(session: &CqlSession) -> Result<OwnState, CqlError> {
    let [host_id, generation] = session.select_local(["host_id", "gossip_generation"]).await?;
    let mut own = OwnState {
        host_id: HostId::new(required(host_id.uuid(), "host_id")?),
        serving: true,
        generation: required(generation.count(), "gossip_generation")?,
        tokens: Vec::new(),
        cluster: None,
    };
    if own.host_id.is_counter() {
        let [cluster, tokens] = session.select_local(["cluster_name", "tokens"]).await?;
        own.cluster = Some(ClusterName::new(required(cluster.text(), "cluster_name")?));
        own.tokens = tokens.texts().into_iter().flatten().map(String::from).collect();
    }
    Ok(own)
}

pub(crate) async fn token_owners(session: &CqlSession) -> Result<TokenOwners, CqlError> {
    let rows = select_all_nodes(session, ["host_id", "tokens"]).await?.into_iter();
    Ok(rows
        .map(|(address, [id, tokens])| (address, (id.uuid().map(HostId::new), tokens)))
        .collect())
}

pub(crate) async fn schema(session: &CqlSession) -> Result<SchemaReport, CqlError> {
    let mut report = SchemaReport::default();
    let rows = select_all_nodes(session, ["schema_version", "release_version"]).await?;
    // Every round reads this, and nearly all rows are the same.
    for group in Vec::from_iter(rows).chunk_by(|(_, one), (_, other)| one == other) {
        let (_, [version, release]) = &group[0];
        let addresses = || group.iter().map(|(address, _)| *address);
        if let Some(version) = version.uuid() {
            report.versions.entry(version).or_default().extend(addresses());
        }
        if let Some(release) = release.text() {
            report.releases.entry(canonical_release(release)).or_default().extend(addresses());
        }
    }
    Ok(report)
}

pub(crate) async fn keyspaces(session: &CqlSession) -> Result<Vec<Keyspace>, CqlError> {
    let keyspace = |[name, replication]: &[Cell; 2]| {
        let name = required(name.text(), "keyspace_name")?;
        let mut options = required(replication.map(), "replication")?;
        let class = required(options.iter().position(|(key, _)| key == "class"), "class")?;
        let (_, class) = options.remove(class);
        // The table shows drivers this keyspace as NetworkTopologyStrategy, but its replicas are
        // the members of the metadata service, whatever their tokens.
        if name == METADATA_KEYSPACE {
            let factors: Vec<_> = options.iter().map(|(dc, rf)| format!("{dc}={rf}")).collect();
            let replication = Replication::Meta(factors.join(", "));
            return Ok(Keyspace { name: KeyspaceName::new(name), replication });
        }
        let replication = replication_of_options(&class, &options)
            .map_err(|expected| unreadable(format!("keyspace {name}: expected {expected}")))?;
        Ok(Keyspace { name: KeyspaceName::new(name), replication })
    };
    let rows = session.select(["keyspace_name", "replication"], "system_schema.keyspaces").await?;
    rows.iter().map(keyspace).collect()
}

pub(crate) async fn smallest_gc_grace(
    session: &CqlSession,
) -> Result<Option<(u64, String)>, CqlError> {
    let columns = ["keyspace_name", "table_name", "gc_grace_seconds"];
    let rows = session.select(columns, "system_schema.tables").await?;
    let grace = |[keyspace, table, seconds]: &[Cell; 3]| {
        // Each node has its own rows in these two, so no deleted row can come back.
        let is_replicated = |name: &&str| !["system", "system_schema"].contains(name);
        let keyspace = keyspace.text().filter(is_replicated)?;
        let seconds = seconds.count().filter(|seconds| *seconds > 0)?;
        Some((seconds, format!("{keyspace}.{}", table.text()?)))
    };
    Ok(rows.iter().filter_map(grace).min())
}

pub(crate) async fn tables(session: &CqlSession) -> Result<Vec<TableSchema>, CqlError> {
    let table = |[keyspace, name, id, gc_grace, compaction]: &[Cell; 5]| {
        let options = required(compaction.map(), "compaction")?;
        let (_, class) = required(options.into_iter().find(|(key, _)| key == "class"), "class")?;
        Ok(TableSchema {
            keyspace: required(keyspace.text(), "keyspace_name")?.into(),
            name: required(name.text(), "table_name")?.into(),
            id: required(id.uuid(), "id")?,
            gc_grace_s: required(gc_grace.count(), "gc_grace_seconds")?,
            compaction: class,
        })
    };
    let columns = ["keyspace_name", "table_name", "id", "gc_grace_seconds", "compaction"];
    session.select(columns, "system_schema.tables").await?.iter().map(table).collect()
}

pub(crate) async fn heartbeats(session: &CqlSession) -> Result<Heartbeats, CqlError> {
    let columns = ["host_id", "generation", "heartbeat"];
    let rows = session.select(columns, "system_views.gossip_info").await?;
    let beat = |[id, generation, version]: &[Cell; 3]| {
        Some((HostId::new(id.text()?), (generation.int()?.into(), version.int()?.into())))
    };
    // If gossip also has a node at an old address, the newer row wins.
    let mut beats: Vec<_> = rows.iter().filter_map(beat).collect();
    beats.sort();
    Ok(beats.into_iter().collect())
}

/// Returns whether a setting of `cassandra.yaml` has this value; `false` if the release lacks the
/// setting.
pub(crate) async fn setting_equals(
    session: &CqlSession,
    name: &str,
    to: &str,
) -> Result<bool, CqlError> {
    let from = format!("system_views.settings WHERE name = '{name}'");
    Ok(session.select(["value"], &from).await?.iter().any(|[value]| value.text() == Some(to)))
}
