//! What the system tables tell of the cluster. `system.peers_v2` has neither who is up nor who
//! joins, and may keep rows of nodes that are long gone.
use crate::{
    error::unreadable,
    rows::{Cell, needed},
    session::Session,
};
use quorate_ports::{CqlError, CqlFault, Heartbeats, OwnState, SchemaTold};
use quorate_ring::{Address, HostId, Keyspace, KeyspaceName, parse::replication_of_options};
use std::collections::BTreeMap;

/// What a node's tables have of each node's tokens, its own included.
pub(crate) type Owners = BTreeMap<Address, (Option<HostId>, Cell)>;

/// None where the node's release lacks the table.
pub(crate) fn if_told<T>(answer: Result<T, CqlError>) -> Result<Option<T>, CqlError> {
    match answer {
        Err(error) if error.fault == CqlFault::Untold && error.hint.is_empty() => Ok(None),
        answer => answer.map(Some),
    }
}

/// Two columns that `system.local` and the peers have alike, of every node.
async fn of_all(
    session: &Session,
    [one, other]: [&str; 2],
) -> Result<BTreeMap<Address, [Cell; 2]>, CqlError> {
    let columns = ["peer", one, other];
    let mut rows = match if_told(session.select(columns, "system.peers_v2").await)? {
        Some(rows) => rows,
        None => session.select(columns, "system.peers").await?,
    };
    rows.push(session.local(["broadcast_address", one, other]).await?);
    let keyed = |[address, one, other]: [Cell; 3]| {
        Ok((Address(needed(address.inet(), "address")?), [one, other]))
    };
    rows.into_iter().map(keyed).collect()
}

pub(crate) async fn own(session: &Session) -> Result<OwnState, CqlError> {
    let [host_id, generation] = session.local(["host_id", "gossip_generation"]).await?;
    Ok(OwnState {
        host_id: HostId::new(needed(host_id.uuid(), "host_id")?),
        serving: true,
        generation: needed(generation.count(), "gossip_generation")?,
    })
}

pub(crate) async fn owners(session: &Session) -> Result<Owners, CqlError> {
    let rows = of_all(session, ["host_id", "tokens"]).await?.into_iter();
    Ok(rows
        .map(|(address, [id, tokens])| (address, (id.uuid().map(HostId::new), tokens)))
        .collect())
}

pub(crate) async fn schema(session: &Session) -> Result<SchemaTold, CqlError> {
    let mut told = SchemaTold::default();
    let rows = of_all(session, ["schema_version", "release_version"]).await?;
    for (address, [version, release]) in rows {
        if let Some(version) = version.uuid() {
            told.versions.entry(version).or_default().push(address);
        }
        if let Some(release) = release.text() {
            told.releases.entry(release.into()).or_default().push(address);
        }
    }
    Ok(told)
}

pub(crate) async fn keyspaces(session: &Session) -> Result<Vec<Keyspace>, CqlError> {
    let keyspace = |[name, replication]: &[Cell; 2]| {
        let name = needed(name.text(), "keyspace_name")?;
        let mut options = needed(replication.map(), "replication")?;
        let class = needed(options.iter().position(|(key, _)| key == "class"), "class")?;
        let (_, class) = options.remove(class);
        let replication = replication_of_options(&class, &options)
            .map_err(|expected| unreadable(format!("keyspace {name}: expected {expected}")))?;
        Ok(Keyspace { name: KeyspaceName::new(name), replication })
    };
    let rows = session.select(["keyspace_name", "replication"], "system_schema.keyspaces").await?;
    rows.iter().map(keyspace).collect()
}

pub(crate) async fn smallest_gc_grace(
    session: &Session,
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

pub(crate) async fn heartbeats(session: &Session) -> Result<Heartbeats, CqlError> {
    let columns = ["host_id", "generation", "heartbeat"];
    let rows = session.select(columns, "system_views.gossip_info").await?;
    let beat = |[id, generation, version]: &[Cell; 3]| {
        Some((HostId::new(id.text()?), (generation.int()?.into(), version.int()?.into())))
    };
    // Of a node that gossip still has at an old address as well, the newer row stays.
    let mut beats: Vec<_> = rows.iter().filter_map(beat).collect();
    beats.sort();
    Ok(beats.into_iter().collect())
}

/// Whether a setting of `cassandra.yaml` has this value. A release that lacks the setting hasn't.
pub(crate) async fn is_set(session: &Session, name: &str, to: &str) -> Result<bool, CqlError> {
    let from = format!("system_views.settings WHERE name = '{name}'");
    Ok(session.select(["value"], &from).await?.iter().any(|[value]| value.text() == Some(to)))
}
