//! Builds a topology from one node's system tables and its `nodetool status`. Only the latter shows
//! which nodes are up, joining or leaving.
use crate::{
    query_session::CqlSession,
    row_decoder::{Cell, required},
    system_table_queries::{self, TokenOwners},
};
use quorate_ports::{CqlError, SchemaReport, TopologyDifferences};
use quorate_ring::{
    Address, ClusterDescription, ClusterName, Keyspace, Liveness, NodeMode, OwnedToken,
    Partitioner, RingMember, Token, Topology, is_release_before,
};
use std::collections::{BTreeMap, BTreeSet};

/// The cluster as one node's system tables describe it.
pub(crate) struct ClusterTables {
    pub(crate) name: ClusterName,
    partitioner: String,
    schema: SchemaReport,
    keyspaces: Vec<Keyspace>,
    pub(crate) owners: TokenOwners,
}

impl ClusterTables {
    /// Reads the tables. The inner error says why replicas cannot be derived from this node's
    /// tokens.
    pub(crate) async fn read(session: &CqlSession) -> Result<Result<Self, String>, CqlError> {
        let columns = ["cluster_name", "partitioner", "release_version"];
        let [name, partitioner, release] = session.select_local(columns).await?;
        let release = required(release.text(), "release_version")?;
        if session.is_scylla {
            return Ok(Err("ScyllaDB may place replicas by tablets".into()));
        }
        if is_release_before(release, (3, 0)) || !is_release_before(release, (6, 1)) {
            return Ok(Err(format!(
                "quorate does not know the system tables of Cassandra {release}"
            )));
        }
        Ok(Ok(Self {
            name: ClusterName::new(required(name.text(), "cluster_name")?),
            partitioner: required(partitioner.text(), "partitioner")?.into(),
            // Read before the keyspaces: a change in between makes the topology look stale, never
            // fresh.
            schema: system_table_queries::schema(session).await?,
            keyspaces: system_table_queries::keyspaces(session).await?,
            owners: system_table_queries::token_owners(session).await?,
        }))
    }

    /// Builds the topology from the tables and these rows of `status`, or says why they don't fit
    /// together.
    pub(crate) fn to_topology(&self, rows: Vec<RingMember>) -> Result<Topology, String> {
        let partitioner = Partitioner::from_class(&self.partitioner)
            .ok_or_else(|| format!("the partitioner is {}", self.partitioner))?;
        let (mut ring, mut data_centers) = (Vec::new(), BTreeMap::new());
        for row in &rows {
            ring.extend(self.tokens_of(row, partitioner)?);
            *data_centers.entry(row.data_center.clone()).or_default() += 1;
        }
        let all: BTreeSet<Address> = rows.iter().map(|row| row.address).collect();
        let up = rows.iter().filter(|row| row.status.liveness == Liveness::Up);
        let up: BTreeSet<Address> = up.map(|row| row.address).collect();
        let schema_versions = restrict_to(&self.schema.versions, &up);
        if !schema_versions.values().any(|nodes| nodes.len() == up.len()) {
            return Err("the system tables show no schema version that all nodes share".into());
        }
        let description = ClusterDescription {
            name: self.name.clone(),
            partitioner: partitioner.class().into(),
            schema_versions,
            unreachable: all.difference(&up).copied().collect(),
            data_centers,
            versions: restrict_to(&self.schema.releases, &all),
            keyspaces: self.keyspaces.clone(),
        };
        Topology::from_parts(rows, description, ring, &[]).map_err(|error| error.to_string())
    }

    fn tokens_of(
        &self,
        row: &RingMember,
        partitioner: Partitioner,
    ) -> Result<Vec<OwnedToken>, String> {
        let (address, mode) = (row.address, row.status.mode);
        if mode != NodeMode::Normal {
            return Err(format!(
                "{address} is {}, and CQL does not report which ranges are moving",
                row.status
            ));
        }
        let known = self.owners.get(&address).filter(|(id, _)| *id == row.host_id);
        let only = row.token.as_ref().map(|token| Vec::from_iter(partitioner.parse_token(token)));
        let tokens = known
            .and_then(|(_, cell)| sorted_tokens(cell, partitioner))
            .filter(|tokens| only.is_none_or(|only| only == *tokens))
            .ok_or_else(|| format!("the system tables and gossip disagree about {address}"))?;
        Ok(tokens.into_iter().map(|token| OwnedToken { address, mode, token }).collect())
    }
}

/// Parses and sorts the tokens of a cell.
fn sorted_tokens(cell: &Cell, partitioner: Partitioner) -> Option<Vec<Token>> {
    let tokens = cell.texts()?.into_iter().map(|text| partitioner.parse_token(text));
    let mut tokens: Vec<Token> = tokens.collect::<Option<_>>()?;
    tokens.sort_unstable();
    Some(tokens)
}

fn restrict_to(
    lists: &BTreeMap<String, Vec<Address>>,
    nodes: &BTreeSet<Address>,
) -> BTreeMap<String, Vec<Address>> {
    let mut lists = lists.clone();
    lists.values_mut().for_each(|list| list.retain(|address| nodes.contains(address)));
    lists.retain(|_, list| !list.is_empty());
    lists
}

/// Compares a host's tables with a topology.
pub(crate) fn differences(host: &str, owners: &TokenOwners, map: &Topology) -> TopologyDifferences {
    let mut owned = vec![Vec::new(); map.nodes.len()];
    for (token, id) in map.ring.owned() {
        owned[id.index()].push(token.clone());
    }
    let nodes = || map.ids().map(|id| (map.node(id), &owned[id.index()]));
    let table_tokens =
        |address| owners.get(&address).and_then(|(_, it)| sorted_tokens(it, map.partitioner));
    let settled =
        nodes().filter(|(node, own)| node.status.mode == NodeMode::Normal && !own.is_empty());
    let other = settled.filter(|(node, own)| table_tokens(node.address).as_ref() != Some(own));
    let known: BTreeSet<Address> = nodes().map(|(node, _)| node.address).collect();
    let ghosts = || owners.keys().copied().filter(|it| !known.contains(it));
    // A ghost with tokens may be a node that the topology lacks.
    let owning =
        ghosts().filter(|ghost| table_tokens(*ghost).is_some_and(|tokens| !tokens.is_empty()));
    TopologyDifferences {
        ghosts: summarize(ghosts()).map(|all| {
            format!("system.peers of {host} has stale peers, which drivers may try to reach: {all}")
        }),
        tokens: summarize(other.map(|(node, _)| node.address).chain(owning)).map(|all| {
            format!("the system tables of {host} disagree with the ring about the tokens of {all}")
        }),
    }
}

fn summarize(mut addresses: impl Iterator<Item = Address>) -> Option<String> {
    let first: Vec<String> = addresses.by_ref().take(3).map(|it| it.to_string()).collect();
    match addresses.count() {
        0 => (!first.is_empty()).then(|| first.join(", ")),
        more => Some(format!("{} and {more} more", first.join(", "))),
    }
}
