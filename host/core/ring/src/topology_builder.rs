//! Builds a topology from the answers of one observer and checks that they are consistent.
use crate::{
    Address, ClusterDescription, DataCenter, DescribedRing, Keyspace, KeyspaceName, Node, NodeId,
    NodeMode, NodeReplacement, NodeStatus, OwnedToken, Partitioner, Replication, RingMember,
    RingShape, Token, TokenRing, Topology, TopologyError, hashing::ResultCache,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};

/// Maximum number of ranges, over all keyspaces, that are read to compare them with the tokens. One
/// keyspace of a thousand nodes with 256 tokens each prints some 100 MB.
const MAX_COMPARED_RANGES: usize = 100_000;

impl Topology {
    /// One guarded keyspace of every distinct replication: those whose ranges are worth comparing
    /// with the tokens. A user's keyspace is preferred to a system keyspace, then the first by
    /// name. Keyspaces without a living replica are left out; see [`Topology::phantom_keyspaces`].
    pub fn distinct_replications(
        cluster: &ClusterDescription,
        rows: &[RingMember],
    ) -> Vec<Keyspace> {
        let live_dcs = data_centers(rows);
        let mut chosen: BTreeMap<&Replication, &Keyspace> = BTreeMap::new();
        for keyspace in &cluster.keyspaces {
            if keyspace.is_guarded() && has_replicas(&keyspace.replication, &live_dcs) {
                let known = chosen.entry(&keyspace.replication).or_insert(keyspace);
                if preference_key(keyspace) < preference_key(known) {
                    *known = keyspace;
                }
            }
        }
        let mut keyspaces: Vec<Keyspace> = chosen.into_values().cloned().collect();
        keyspaces.sort_by(|a, b| preference_key(a).cmp(&preference_key(b)));
        keyspaces
    }

    /// Selects the keyspaces whose ranges are compared with the tokens: as many as the limit
    /// allows, and at least one. If a node is joining, selects all: it may be replacing a node that
    /// is shown nowhere else.
    pub fn keyspaces_to_compare(
        cluster: &ClusterDescription,
        rows: &[RingMember],
        ring: &[OwnedToken],
    ) -> Vec<Keyspace> {
        let mut keyspaces = Self::distinct_replications(cluster, rows);
        if !rows.iter().any(|row| row.status.mode == NodeMode::Joining) {
            keyspaces.truncate((MAX_COMPARED_RANGES / ring.len().max(1)).max(1));
        }
        keyspaces
    }

    /// Guarded keyspaces that no node replicates, because every data center that they list has no
    /// node (or a factor of 0): a finding to report. They have no ranges and hold nothing.
    pub fn phantom_keyspaces(cluster: &ClusterDescription, rows: &[RingMember]) -> Vec<Keyspace> {
        let live_dcs = data_centers(rows);
        let is_phantom = |k: &&Keyspace| k.is_guarded() && !has_replicas(&k.replication, &live_dcs);
        cluster.keyspaces.iter().filter(is_phantom).cloned().collect()
    }

    /// Builds a topology from the answers of one observer and checks that they are consistent.
    ///
    /// `ranges` holds the output of `describering` for some or all of
    /// [`Topology::distinct_replications`]. If it disagrees with the tokens, the topology gets a
    /// [`ReplicaMismatch`](crate::ReplicaMismatch). The order of the answers changes nothing.
    ///
    /// # Errors
    /// The answers contradict each other; see [`TopologyError`].
    pub fn from_parts(
        rows: Vec<RingMember>,
        cluster: ClusterDescription,
        ring: Vec<OwnedToken>,
        ranges: &[(Keyspace, DescribedRing)],
    ) -> Result<Self, TopologyError> {
        check_keyspaces(&cluster, ranges)?;
        let described: Vec<&DescribedRing> =
            ranges.iter().map(|(_, described)| described).collect();
        let mut topology = Self::assemble(rows, cluster, ring, &described)?;
        topology.compare_ranges(ranges)?;
        Ok(topology)
    }

    /// Builds a topology from an observer that doesn't report replication (before 4.0).
    ///
    /// `ranges` holds the output of `describering` for every keyspace whose placement follows the
    /// tokens; `cluster` lists only the keyspaces that are known without it. A keyspace's
    /// replication comes from `given`, the operator's input, or is inferred from its ranges.
    ///
    /// # Errors
    /// The answers contradict each other or `given`.
    pub fn from_ranges(
        rows: Vec<RingMember>,
        cluster: ClusterDescription,
        ring: Vec<OwnedToken>,
        ranges: Vec<(KeyspaceName, DescribedRing)>,
        given: &BTreeMap<KeyspaceName, Replication>,
    ) -> Result<Self, TopologyError> {
        let described: Vec<&DescribedRing> =
            ranges.iter().map(|(_, described)| described).collect();
        let mut topology = Self::assemble(rows, cluster, ring, &described)?;
        let mut reported = Vec::new();
        for (name, described) in ranges {
            let replication = match given.get(&name) {
                Some(replication) => {
                    let keyspace =
                        Keyspace { name: name.clone(), replication: replication.clone() };
                    topology.check_given_factors(&keyspace, &described)?;
                    reported.push((keyspace, described));
                    replication.clone()
                }
                None => {
                    let inferred = topology.infer_replication(&name, &described)?;
                    let first = inferred.candidates[0].replication.clone();
                    topology.inferred.push(inferred);
                    first
                }
            };
            topology.keyspaces.push(Keyspace { name, replication });
        }
        topology.inferred.sort_by(|a, b| a.keyspace.cmp(&b.keyspace));
        topology.compare_ranges(&reported)?;
        Ok(topology)
    }

    /// Checks the replications that the operator gave against those that the cluster reports.
    ///
    /// # Errors
    /// The first keyspace that differs. A missing keyspace is not an error here.
    pub fn check_given_replications(
        reported: &[Keyspace],
        given: &BTreeMap<KeyspaceName, Replication>,
    ) -> Result<(), TopologyError> {
        let other = reported.iter().find(|keyspace| {
            given.get(&keyspace.name).is_some_and(|given| *given != keyspace.replication)
        });
        match other {
            None => Ok(()),
            Some(keyspace) => Err(TopologyError::GivenReplicationMismatch {
                keyspace: keyspace.name.clone(),
                reported: keyspace.replication.clone(),
            }),
        }
    }

    fn assemble(
        rows: Vec<RingMember>,
        mut cluster: ClusterDescription,
        ring: Vec<OwnedToken>,
        ranges: &[&DescribedRing],
    ) -> Result<Self, TopologyError> {
        let partitioner = Partitioner::from_class(&cluster.partitioner)
            .ok_or_else(|| TopologyError::UnknownPartitioner(cluster.partitioner.clone()))?;
        let shape = RingShape::from_members(&rows);
        let count = |row: &RingMember| row.token_count.or(row.token.as_ref().map(|_| 1));
        let counts: Vec<_> = rows.iter().map(|row| (row.address, count(row))).collect();
        check_node_counts(&rows, &cluster)?;
        let dead = replaced_nodes(&rows, ranges);
        let nodes = nodes(rows, dead, &cluster)?;
        let gossip_only = unknown_addresses(&nodes, &cluster)?;
        let ring = token_ring(&nodes, &counts, ring, ranges, partitioner)?;
        // nodetool and CQL list them in orders of their own.
        cluster.keyspaces.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Self {
            cluster: cluster.name,
            partitioner,
            nodes,
            gone: BTreeSet::new(),
            new_hosts: BTreeSet::new(),
            keyspaces: cluster.keyspaces,
            inferred: Vec::new(),
            schema_versions: cluster.schema_versions,
            ring,
            mismatches: Vec::new(),
            metadata_service: Vec::new(),
            gossip_only,
            shape,
        })
    }

    /// Compares what `describering` shows with what follows from the tokens.
    fn compare_ranges(
        &mut self,
        ranges: &[(Keyspace, DescribedRing)],
    ) -> Result<(), TopologyError> {
        let mut doubts = Vec::new();
        for (keyspace, ranges) in ranges {
            doubts.extend(self.find_mismatch(&keyspace.name, &keyspace.replication, ranges)?);
        }
        doubts.sort_by(|a, b| a.keyspace.cmp(&b.keyspace));
        self.mismatches = doubts;
        Ok(())
    }
}

/// The owners of all tokens, checked against what `status` counts.
fn token_ring(
    nodes: &[Node],
    counts: &[(Address, Option<u32>)],
    rows: Vec<OwnedToken>,
    ranges: &[&DescribedRing],
    partitioner: Partitioner,
) -> Result<TokenRing, TopologyError> {
    let ids: BTreeMap<Address, NodeId> =
        (0..).map(NodeId).zip(nodes).map(|(id, node)| (node.address, id)).collect();
    let mut owned = Vec::with_capacity(rows.len());
    let mut listed = alloc::vec![0; nodes.len()];
    let mut owners = ResultCache::new(rows.len());
    for OwnedToken { address, token, .. } in rows {
        let find = || ids.get(&address).copied().ok_or(address);
        let id = owners.get_or_compute(address, find).map_err(TopologyError::UnknownOwner)?;
        listed[id.index()] += 1;
        owned.push((token, id));
    }
    for (address, counted) in counts {
        let listed = ids.get(address).map_or(0, |id| listed[id.index()]);
        if let Some(counted) = counted.filter(|counted| *counted != listed) {
            return Err(TopologyError::TokenCount { address: *address, counted, listed });
        }
    }
    let counted: BTreeSet<Address> = counts.iter().map(|(address, _)| *address).collect();
    let mut replaced = Vec::new();
    for (dead, node) in (0..).map(NodeId).zip(nodes) {
        if !counted.contains(&node.address) {
            let by = find_replacement(nodes, node, &owned, ranges, partitioner)
                .ok_or(TopologyError::AmbiguousReplacement(node.address))?;
            replaced.push(NodeReplacement { dead, by });
        }
    }
    TokenRing::new(owned, replaced).map_err(TopologyError::DuplicateToken)
}

/// Endpoints of ranges that `status` doesn't list: dead nodes that are being replaced. While a node
/// joins with the tokens of a dead one, `status` and `ring` show the joining node instead;
/// `describering` alone goes on listing the dead one, which counts as a replica until the other has
/// joined (seen on 5.0.4).
fn replaced_nodes(rows: &[RingMember], ranges: &[&DescribedRing]) -> Vec<Node> {
    let shown: BTreeSet<Address> = rows.iter().map(|row| row.address).collect();
    let mut dead: BTreeMap<Address, Node> = BTreeMap::new();
    for (address, (data_center, rack)) in ranges.iter().flat_map(|described| &described.locations) {
        if !shown.contains(address) {
            dead.insert(
                *address,
                Node {
                    host_id: None,
                    address: *address,
                    data_center: data_center.clone(),
                    rack: rack.clone(),
                    status: NodeStatus::DOWN_NORMAL,
                    version: None,
                },
            );
        }
    }
    dead.into_values().collect()
}

/// Finds the joining node that replaces `dead`: the only one in its data center at all of whose
/// tokens `dead` is a replica.
fn find_replacement(
    nodes: &[Node],
    dead: &Node,
    owned: &[(Token, NodeId)],
    ranges: &[&DescribedRing],
    partitioner: Partitioner,
) -> Option<NodeId> {
    let held: BTreeSet<Token> = ranges
        .iter()
        .flat_map(|described| &described.ranges)
        .filter(|range| range.endpoints.contains(&dead.address))
        .filter_map(|range| partitioner.parse_token(&range.end))
        .collect();
    let joins = |(id, node): &(NodeId, &Node)| {
        let mut tokens = owned.iter().filter(|(_, owner)| owner == id).peekable();
        node.status.mode == NodeMode::Joining
            && node.data_center == dead.data_center
            && tokens.peek().is_some()
            && tokens.all(|(token, _)| held.contains(token))
    };
    let mut found = (0..).map(NodeId).zip(nodes).filter(joins).map(|(id, _)| id);
    found.next().filter(|_| found.next().is_none())
}

fn data_centers(rows: &[RingMember]) -> BTreeSet<&DataCenter> {
    rows.iter().map(|row| &row.data_center).collect()
}

/// Whether any living data center holds a replica.
fn has_replicas(replication: &Replication, live_dcs: &BTreeSet<&DataCenter>) -> bool {
    match replication {
        Replication::NetworkTopology(factors) => {
            factors.iter().any(|(name, factor)| factor.total > 0 && live_dcs.contains(name))
        }
        _ => true,
    }
}

/// Sorts user keyspaces first, because explanations name the chosen keyspace and operators know
/// those.
fn preference_key(keyspace: &Keyspace) -> (bool, &KeyspaceName) {
    (keyspace.name.as_str().starts_with("system_"), &keyspace.name)
}

fn nodes(
    rows: Vec<RingMember>,
    dead: Vec<Node>,
    cluster: &ClusterDescription,
) -> Result<Vec<Node>, TopologyError> {
    let versions: BTreeMap<Address, &String> = cluster
        .versions
        .iter()
        .flat_map(|(version, nodes)| nodes.iter().map(move |address| (*address, version)))
        .collect();
    let node = |row: RingMember| Node {
        host_id: row.host_id,
        address: row.address,
        data_center: row.data_center,
        rack: row.rack,
        status: row.status,
        version: versions.get(&row.address).map(|version| (*version).clone()),
    };
    Topology::order_nodes(rows.into_iter().map(node).chain(dead).collect())
}

/// Returns addresses that `describecluster` names but no node has. Fails if a section names an
/// address twice.
fn unknown_addresses(
    nodes: &[Node],
    cluster: &ClusterDescription,
) -> Result<BTreeSet<Address>, TopologyError> {
    let known: BTreeSet<Address> = nodes.iter().map(|node| node.address).collect();
    let schema = cluster.schema_versions.values().flatten();
    let mut reported = BTreeSet::new();
    check_section("schema versions", schema, &mut reported)?;
    check_section("unreachable nodes", cluster.unreachable.iter(), &mut reported)?;
    let mut versions = BTreeSet::new();
    check_section("database versions", cluster.versions.values().flatten(), &mut versions)?;
    Ok(reported.union(&versions).copied().filter(|address| !known.contains(address)).collect())
}

fn check_section<'a>(
    section: &'static str,
    addresses: impl Iterator<Item = &'a Address>,
    reported: &mut BTreeSet<Address>,
) -> Result<(), TopologyError> {
    for &address in addresses {
        if !reported.insert(address) {
            return Err(TopologyError::ListedTwice { section, address });
        }
    }
    Ok(())
}

/// Checks that `status` and `describecluster` count the same nodes. Both count nodes that have
/// tokens.
fn check_node_counts(
    nodes: &[RingMember],
    cluster: &ClusterDescription,
) -> Result<(), TopologyError> {
    let mut rows: BTreeMap<&DataCenter, u32> = BTreeMap::new();
    for node in nodes {
        *rows.entry(&node.data_center).or_default() += 1;
    }
    let names: BTreeSet<&DataCenter> =
        rows.keys().copied().chain(cluster.data_centers.keys()).collect();
    for name in names {
        let counts = (
            rows.get(name).copied().unwrap_or(0),
            cluster.data_centers.get(name).copied().unwrap_or(0),
        );
        if counts.0 != counts.1 {
            return Err(TopologyError::NodeCount {
                data_center: name.clone(),
                rows: counts.0,
                counted: counts.1,
            });
        }
    }
    Ok(())
}

/// Checks that each described keyspace exists with the expected replication.
fn check_keyspaces(
    cluster: &ClusterDescription,
    ranges: &[(Keyspace, DescribedRing)],
) -> Result<(), TopologyError> {
    let shown: BTreeMap<&KeyspaceName, &Replication> =
        cluster.keyspaces.iter().map(|k| (&k.name, &k.replication)).collect();
    match ranges.iter().find(|(ks, _)| shown.get(&ks.name) != Some(&&ks.replication)) {
        None => Ok(()),
        Some((keyspace, _)) => Err(TopologyError::KeyspaceMismatch(keyspace.name.clone())),
    }
}

#[cfg(test)]
#[path = "topology_builder_tests.rs"]
mod tests;
