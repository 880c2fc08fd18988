//! Checks that replication factors, racks and data survive a change of the ring.
use super::{ChangeViolation, StageChange, violation::is_expendable};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_contract::ChangeKind;
use quorate_ring::{DataCenter, KeyspaceName, Node, NodeId, NodeMode, Replication, Topology};

/// Returns the replicas that a keyspace asks for in all data centers; 0 if it has no factor.
pub(super) fn total_factor(replication: &Replication) -> u32 {
    match replication {
        Replication::NetworkTopology(factors) => {
            factors.values().map(|factor| factor.total).fold(0, u32::saturating_add)
        }
        Replication::Simple(factor) => factor.total,
        Replication::Everywhere | Replication::Local | Replication::Meta(_) => 0,
    }
}

/// Returns each possible replication of the keyspaces that matter, users' keyspaces first.
pub(super) fn replications(topology: &Topology) -> Vec<(KeyspaceName, Replication)> {
    let mut all = Vec::new();
    for (name, candidate) in topology.replication_candidates() {
        if !is_expendable(name) {
            all.push((name.clone(), candidate.replication));
        }
    }
    all.sort_by_key(|(name, _)| name.as_str().starts_with("system_"));
    all
}

/// Returns the nodes that own ranges, in one data center or in all, except those in `without`.
pub(super) fn owners<'a>(
    topology: &'a Topology,
    center: Option<&DataCenter>,
    without: &[NodeId],
) -> Vec<&'a Node> {
    (topology.ids().filter(|id| !without.contains(id)).map(|id| topology.node(id)))
        .filter(|node| node.status.mode != NodeMode::Joining)
        .filter(|node| center.is_none_or(|center| node.data_center == *center))
        .collect()
}

/// Returns a keyspace that has more replicas than `others` have racks, if none of them is in the
/// rack of `node`. With `node` in the ring, its rack then holds every range of that keyspace.
fn keyspace_needing_rack(
    topology: &Topology,
    node: &Node,
    others: &[&Node],
) -> Option<KeyspaceName> {
    let racks: BTreeSet<_> = others.iter().map(|other| &other.rack).collect();
    if racks.contains(&node.rack) {
        return None;
    }
    replications(topology).into_iter().find_map(|(keyspace, replication)| {
        let Replication::NetworkTopology(factors) = replication else { return None };
        let factor = factors.get(&node.data_center)?.total as usize;
        // With fewer nodes than replicas, every node holds everything in any case.
        (racks.len() < factor && factor <= others.len()).then_some(keyspace)
    })
}

/// Checks that a keyspace has no replica in a data center that is removed. Since 4.1, Cassandra
/// lets `system_auth` drop a data center only when its nodes are gone. That keyspace therefore
/// passes if it has replicas elsewhere.
fn check_emptied(
    keyspace: &KeyspaceName,
    replication: &Replication,
    center: &DataCenter,
    topology: &Topology,
) -> Option<ChangeViolation> {
    let Replication::NetworkTopology(factors) = replication else { return None };
    let has_replicas = |center: &DataCenter| factors.get(center).is_some_and(|it| it.total > 0);
    let is_exempt = keyspace.as_str() == "system_auth"
        && topology.data_centers().into_iter().any(|it| it != center && has_replicas(it));
    (has_replicas(center) && !is_exempt)
        .then(|| ChangeViolation::StillReplicated(keyspace.clone(), center.clone()))
}

impl StageChange {
    /// Checks the ring as it will be after the runs on all of `nodes`.
    pub(crate) fn check_result(
        &self,
        topology: &Topology,
        nodes: &[NodeId],
    ) -> Vec<ChangeViolation> {
        match self.kind {
            ChangeKind::Stop => Vec::new(),
            ChangeKind::Join if self.whole_data_center => Vec::new(),
            ChangeKind::Join => {
                let check =
                    |(index, id): (usize, &NodeId)| self.check_join(topology, *id, &nodes[..index]);
                nodes.iter().enumerate().filter_map(check).collect()
            }
            ChangeKind::Replace => {
                let place = |id: NodeId| (&topology.node(id).data_center, &topology.node(id).rack);
                let pairs = nodes.iter().filter_map(|node| Some((*node, self.dead?)));
                (pairs.filter(|(node, dead)| place(*node) != place(*dead)))
                    .map(|(node, dead)| ChangeViolation::WrongRack { node, dead })
                    .collect()
            }
            ChangeKind::Leave | ChangeKind::Remove | ChangeKind::Assassinate => {
                let departing = nodes.iter().filter_map(|id| self.departing_node(*id));
                let owns = |id: &NodeId| topology.node(*id).status.mode != NodeMode::Joining;
                self.check_departures(topology, &departing.filter(owns).collect::<Vec<_>>())
            }
        }
    }

    /// Checks the join of `id`, which follows those of `earlier`.
    fn check_join(
        &self,
        topology: &Topology,
        id: NodeId,
        earlier: &[NodeId],
    ) -> Option<ChangeViolation> {
        let node = topology.node(id);
        let mut others = owners(topology, Some(&node.data_center), &[id]);
        if others.is_empty() {
            return Some(ChangeViolation::UnknownDataCenter(id));
        }
        let earlier = earlier.iter().map(|id| topology.node(*id));
        others.extend(earlier.filter(|other| other.data_center == node.data_center));
        let keyspace = keyspace_needing_rack(topology, node, &others)?;
        (!self.allow_rack_change).then_some(ChangeViolation::NewRack(id, keyspace))
    }

    fn check_departures(&self, topology: &Topology, departing: &[NodeId]) -> Vec<ChangeViolation> {
        let centers = departing.iter().flat_map(|id| [None, Some(&topology.node(*id).data_center)]);
        let remaining: BTreeMap<Option<&DataCenter>, Vec<&Node>> = BTreeSet::from_iter(centers)
            .into_iter()
            .map(|center| (center, owners(topology, center, departing)))
            .collect();
        let mut violations = Vec::new();
        for (keyspace, replication) in replications(topology) {
            if self.has_coordinator() && self.accept_fewer_replicas.contains(&keyspace) {
                continue;
            }
            let below_factor = remaining.iter().find_map(|(center, nodes)| {
                let factor = match &replication {
                    Replication::NetworkTopology(_) if self.whole_data_center => {
                        return check_emptied(&keyspace, &replication, (*center)?, topology);
                    }
                    Replication::NetworkTopology(factors) => factors.get((*center)?)?.total,
                    Replication::Simple(factor) => center.is_none().then_some(factor.total)?,
                    Replication::Everywhere | Replication::Local | Replication::Meta(_) => 0,
                };
                let nodes_left = nodes.len() as u32;
                (nodes_left < factor).then(|| ChangeViolation::BelowFactor {
                    keyspace: keyspace.clone(),
                    data_center: center.cloned(),
                    factor,
                    nodes_left,
                    is_dead: self.has_coordinator(),
                })
            });
            violations.extend(below_factor);
        }
        for id in departing.iter().filter(|_| !self.allow_rack_change && !self.whole_data_center) {
            let node = topology.node(*id);
            let keyspace =
                keyspace_needing_rack(topology, node, &remaining[&Some(&node.data_center)]);
            violations.extend(keyspace.map(|keyspace| ChangeViolation::LastOfRack(*id, keyspace)));
        }
        violations
    }

    /// Returns, for each node, the violations that arise if its data is discarded: it has ranges
    /// that no other live node has. Empty for a join and a leave, which discard nothing.
    pub(crate) fn missing_sources(
        &self,
        topology: &Topology,
    ) -> BTreeMap<NodeId, Vec<ChangeViolation>> {
        let mut missing: BTreeMap<NodeId, Vec<ChangeViolation>> = BTreeMap::new();
        let bootstraps = matches!(self.kind, ChangeKind::Replace | ChangeKind::Stop);
        if !bootstraps && self.dead.is_none() {
            return missing;
        }
        // A replacement skips a range without a source only if the keyspace has one replica.
        let must_stream = |replication: &Replication| bootstraps && total_factor(replication) > 1;
        let mut groups: BTreeMap<Replication, Vec<KeyspaceName>> = BTreeMap::new();
        for (keyspace, candidate) in topology.replication_candidates() {
            // By default it has one replica, and the dead node's part is lost already.
            let is_lost = keyspace.as_str() == "system_auth" && self.dead.is_some();
            let may_lose =
                is_lost || is_expendable(keyspace) || self.accept_loss.contains(keyspace);
            if !may_lose || must_stream(&candidate.replication) {
                groups.entry(candidate.replication).or_default().push(keyspace.clone());
            }
        }
        for (replication, keyspaces) in groups {
            for node in self.sole_replicas(topology, &replication) {
                let found = missing.entry(node).or_default();
                for keyspace in &keyspaces {
                    let violation = match must_stream(&replication) {
                        true => ChangeViolation::CannotBootstrap(node, keyspace.clone()),
                        false => ChangeViolation::NoSource(node, keyspace.clone()),
                    };
                    if !found.contains(&violation) {
                        found.push(violation);
                    }
                }
            }
        }
        missing
    }

    /// Returns the nodes with a range that no other live node has.
    fn sole_replicas(&self, topology: &Topology, replication: &Replication) -> BTreeSet<NodeId> {
        let mut sole = BTreeSet::new();
        for set in topology.cluster_sets(replication).iter() {
            for node in set.full {
                if set.full.iter().all(|other| other == node || self.also_dead.contains(other)) {
                    sole.insert(*node);
                }
            }
        }
        sole
    }
}
