//! Reads the ring from a node before 4.0, whose `describecluster` lists no keyspaces.
//!
//! Replication comes from the operator (`--rf`); else from `cqlsh`, if it works on the node; else
//! it is inferred from the ranges of every keyspace.
use crate::{
    Nodetool, NodetoolError,
    read_ranges::{KeyspaceRanges, describe_ranges},
};
use quorate_ports::{NodeHost, ReplicationOverrides};
use quorate_ring::{
    Address, ClusterDescription, DataCenter, HostId, Keyspace, KeyspaceName, Replication,
    RingMember,
    parse::{self, CqlKeyspaces, GossipEndpoint, KEYSPACES_QUERY, ParseError, SchemaDescription},
};
use std::collections::{BTreeMap, BTreeSet};

/// A cluster description assembled from several commands of a node before 4.0.
pub(crate) struct LegacyDescription {
    /// Excludes the keyspaces in `unknown_keyspaces`.
    pub(crate) cluster: ClusterDescription,
    /// Keyspaces whose replication the cluster did not report. The operator may have given it.
    pub(crate) unknown_keyspaces: Vec<KeyspaceName>,
    /// Notes for the operator.
    pub(crate) notes: Vec<String>,
}

/// The local keyspaces of every version that does not report replication.
const LOCAL_KEYSPACES: [&str; 2] = ["system", "system_schema"];

/// Queries what `describecluster` omits before 4.0.
pub(crate) async fn describe_legacy(
    nodetool: &Nodetool,
    seed: &NodeHost,
    schema: SchemaDescription,
    members: &[RingMember],
    given: &ReplicationOverrides,
) -> Result<LegacyDescription, NodetoolError> {
    let release = nodetool.query(seed, &["version"], parse::version);
    let gossip = nodetool.query(seed, &["gossipinfo"], parse::gossipinfo);
    let names = nodetool.query(seed, &["tablestats"], parse::tablestats_keyspaces);
    let (release, gossip, names) = tokio::try_join!(release, gossip, names)?;
    require_legacy_release(nodetool, seed, &release)?;
    let mut legacy = LegacyDescription {
        cluster: description(schema, members, &gossip),
        unknown_keyspaces: names
            .into_iter()
            .filter(|name| !LOCAL_KEYSPACES.contains(&name.as_str()))
            .collect(),
        notes: Vec::new(),
    };
    if legacy.unknown_keyspaces.iter().any(|name| !given.contains_key(name)) {
        match keyspaces_from_cqlsh(nodetool, seed, members, &legacy.cluster, &gossip).await {
            Ok(keyspaces) => {
                legacy.cluster.keyspaces = keyspaces;
                legacy.unknown_keyspaces.clear();
            }
            Err(why) => legacy.notes.push(format!(
                "Cassandra {release} does not report the replication of keyspaces, and cqlsh \
                 failed too ({why}); inferring it from each keyspace's ranges"
            )),
        }
    }
    Ok(legacy)
}

/// Reads the ranges of every keyspace whose replication is unknown.
pub(crate) async fn all_ranges(
    nodetool: &Nodetool,
    seed: &NodeHost,
    names: Vec<KeyspaceName>,
) -> Result<KeyspaceRanges<KeyspaceName>, NodetoolError> {
    let named = names.into_iter().map(|name| (name.clone(), name)).collect();
    describe_ranges(nodetool, seed, named).await
}

/// Fails unless `release` is before 4.0. Only then are the schema versions all that
/// `describecluster` prints; from a later release such output is truncated.
pub(crate) fn require_legacy_release(
    nodetool: &Nodetool,
    target: &NodeHost,
    release: &str,
) -> Result<(), NodetoolError> {
    let major = release.split('.').next().and_then(|major| major.parse::<u32>().ok());
    if major.is_some_and(|major| major < 4) {
        return Ok(());
    }
    let error = ParseError {
        command: "nodetool describecluster".into(),
        line_number: 0,
        line: None,
        expected: format!(
            "the keyspaces, which Cassandra {release} prints (is the output truncated?)"
        ),
    };
    Err(nodetool.truncated_error(target, &["describecluster"], error))
}

fn description(
    schema: SchemaDescription,
    members: &[RingMember],
    gossip: &BTreeMap<Address, GossipEndpoint>,
) -> ClusterDescription {
    // Nothing counts the nodes but the members themselves.
    let mut data_centers: BTreeMap<DataCenter, u32> = BTreeMap::new();
    for member in members {
        *data_centers.entry(member.data_center.clone()).or_default() += 1;
    }
    let local = |name| Keyspace { name: KeyspaceName::new(name), replication: Replication::Local };
    ClusterDescription {
        name: schema.name,
        partitioner: schema.partitioner,
        schema_versions: schema.schema_versions,
        unreachable: schema.unreachable,
        data_centers,
        versions: parse::gossip_releases(gossip),
        keyspaces: LOCAL_KEYSPACES.map(local).into(),
    }
}

/// Reads the keyspaces with the node's `cqlsh`. The error says why that failed.
async fn keyspaces_from_cqlsh(
    nodetool: &Nodetool,
    seed: &NodeHost,
    members: &[RingMember],
    cluster: &ClusterDescription,
    gossip: &BTreeMap<Address, GossipEndpoint>,
) -> Result<Vec<Keyspace>, String> {
    let response = match query_keyspaces(nodetool, seed, None).await {
        Err(NodetoolError::Failed { .. }) => {
            // By default cqlsh connects to 127.0.0.1, where many nodes don't listen.
            let info = nodetool.query(seed, &["info"], parse::info).await;
            let info = info.map_err(|error| error.to_string())?;
            let own = gossip.values().find(|node| node.host_id.as_ref() == Some(&info.host_id));
            let address = own.and_then(|node| node.rpc_address).ok_or("no RPC address is known")?;
            query_keyspaces(nodetool, seed, Some(address)).await
        }
        first => first,
    }
    .map_err(|error| error.to_string())?;
    let known: BTreeSet<&HostId> =
        members.iter().filter_map(|member| member.host_id.as_ref()).collect();
    if !known.contains(&response.host_id) {
        return Err(format!("it connected to {}, a node of another cluster", response.host_id));
    }
    if !cluster.schema_versions.contains_key(&response.schema_version) {
        return Err("it reported a different schema version".into());
    }
    Ok(response.keyspaces)
}

async fn query_keyspaces(
    nodetool: &Nodetool,
    seed: &NodeHost,
    address: Option<Address>,
) -> Result<CqlKeyspaces, NodetoolError> {
    let mut words = vec!["--no-color".to_owned(), "-e".into(), KEYSPACES_QUERY.into()];
    words.extend(address.map(|address| address.to_string()));
    nodetool.query_cqlsh(seed, words, parse::cql_keyspaces).await
}
