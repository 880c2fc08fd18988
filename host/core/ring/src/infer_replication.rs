//! Infers a keyspace's replication from its ranges if no node reports it.
//!
//! Before 4.0 nodetool shows only the replicas of each range. If a data center has more nodes than
//! a range has replicas there, that count is its factor. If every node holds every range, the
//! factor may exceed the number of nodes and stays unknown. To tell NetworkTopologyStrategy from
//! SimpleStrategy, the ranges are placed both ways; if both fit, both are guarded.
use crate::{
    Address, DataCenter, DescribedRing, InferredReplication, Keyspace, KeyspaceName, NodeId,
    NodeMode, Replication, ReplicationCandidate, ReplicationFactor, Topology, TopologyError,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

impl Topology {
    /// Returns every candidate replication of every keyspace. A keyspace whose replication is
    /// reported has one.
    pub fn replication_candidates(
        &self,
    ) -> impl Iterator<Item = (&KeyspaceName, ReplicationCandidate)> {
        self.keyspaces.iter().flat_map(|keyspace| {
            let inferred = self.inferred.iter().find(|known| known.keyspace == keyspace.name);
            let candidates = match inferred {
                Some(inferred) => inferred.candidates.clone(),
                None => [ReplicationCandidate::certain(keyspace.replication.clone())].into(),
            };
            candidates.into_iter().map(|candidate| (&keyspace.name, candidate))
        })
    }

    /// Infers the replication of a keyspace from its ranges.
    ///
    /// # Errors
    /// The ranges fit neither strategy, or the ring doesn't have them.
    pub(crate) fn infer_replication(
        &self,
        keyspace: &KeyspaceName,
        described: &DescribedRing,
    ) -> Result<InferredReplication, TopologyError> {
        let owner_counts = self.owner_counts();
        let mut candidates = Vec::new();
        if described.ranges.iter().all(|range| range.endpoints.is_empty()) {
            // The keyspace lists only data centers that have no node.
            candidates
                .push(ReplicationCandidate::certain(Replication::NetworkTopology(BTreeMap::new())));
        }
        for candidate in [
            infer_network_topology(self, described, &owner_counts),
            infer_simple(described, &owner_counts),
        ] {
            let Some(candidate) = candidate else { continue };
            if self.find_mismatch(keyspace, &candidate.replication, described)?.is_none() {
                let more = self.with_joining_replica(&candidate);
                candidates.push(candidate);
                candidates.extend(more);
            }
        }
        match candidates.is_empty() {
            true => Err(TopologyError::UnknownReplication(keyspace.clone())),
            false => Ok(InferredReplication { keyspace: keyspace.clone(), candidates }),
        }
    }

    /// If a node joins a data center with an unknown factor, returns the candidate with more
    /// replicas than nodes. Under it the joining node takes every range, not just some.
    fn with_joining_replica(
        &self,
        candidate: &ReplicationCandidate,
    ) -> Option<ReplicationCandidate> {
        let joins = |dc: &DataCenter| {
            let joins = |id| self.node(id).status.mode == NodeMode::Joining;
            self.ids().any(|id| self.node(id).data_center == *dc && joins(id))
        };
        if !candidate.unknown_rf_dcs.iter().any(joins) {
            return None;
        }
        let mut more = candidate.clone();
        match &mut more.replication {
            Replication::NetworkTopology(factors) => {
                let open =
                    factors.iter_mut().filter(|(dc, _)| candidate.unknown_rf_dcs.contains(*dc));
                open.for_each(|(_, factor)| factor.total += 1);
            }
            Replication::Simple(factor) => factor.total += 1,
            Replication::Everywhere | Replication::Local | Replication::Meta(_) => return None,
        }
        Some(more)
    }

    /// Checks the factors that the operator gave against the number of replicas of each range.
    ///
    /// # Errors
    /// A range has more or fewer.
    pub(crate) fn check_given_factors(
        &self,
        keyspace: &Keyspace,
        described: &DescribedRing,
    ) -> Result<(), TopologyError> {
        let owner_counts = self.owner_counts();
        let everywhere: u32 = owner_counts.values().sum();
        let centers = self.dc_by_address();
        let wrong = |place: Option<&DataCenter>, shown: u32| TopologyError::GivenFactorMismatch {
            keyspace: keyspace.name.clone(),
            data_center: place.cloned(),
            shown,
        };
        for range in &described.ranges {
            let mut shown: BTreeMap<&DataCenter, u32> = BTreeMap::new();
            for center in range.endpoints.iter().filter_map(|endpoint| centers.get(endpoint)) {
                *shown.entry(center).or_default() += 1;
            }
            let all: u32 = shown.values().sum();
            match &keyspace.replication {
                Replication::Simple(factor) if factor.total.min(everywhere) != all => {
                    return Err(wrong(None, all));
                }
                Replication::NetworkTopology(factors) => {
                    for (dc, nodes) in &owner_counts {
                        let given = factors.get(*dc).map_or(0, |factor| factor.total);
                        let shown = shown.get(dc).copied().unwrap_or(0);
                        if given.min(*nodes) != shown {
                            return Err(wrong(Some(dc), shown));
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// How many nodes of each data center can hold a range now.
    fn owner_counts(&self) -> BTreeMap<&DataCenter, u32> {
        let owners: BTreeSet<NodeId> =
            self.ring.owners().into_iter().map(|shown| self.ring.effective_owner(shown)).collect();
        let holds = |id: &NodeId| self.node(*id).status.mode != NodeMode::Joining;
        let mut owner_counts = BTreeMap::new();
        for id in owners.into_iter().filter(holds) {
            *owner_counts.entry(&self.node(id).data_center).or_default() += 1;
        }
        owner_counts
    }

    /// The data center of each address.
    fn dc_by_address(&self) -> BTreeMap<Address, &DataCenter> {
        self.ids().map(|id| self.node(id)).map(|node| (node.address, &node.data_center)).collect()
    }
}

/// Tries NetworkTopologyStrategy: within a data center, all ranges have the same number of
/// replicas.
fn infer_network_topology(
    topology: &Topology,
    described: &DescribedRing,
    owner_counts: &BTreeMap<&DataCenter, u32>,
) -> Option<ReplicationCandidate> {
    let centers = topology.dc_by_address();
    let mut counts: Option<BTreeMap<&DataCenter, u32>> = None;
    for range in &described.ranges {
        let mut here = BTreeMap::new();
        for endpoint in &range.endpoints {
            *here.entry(*centers.get(endpoint)?).or_default() += 1;
        }
        if counts.get_or_insert_with(|| here.clone()) != &here {
            return None;
        }
    }
    let counts = counts.filter(|counts| !counts.is_empty())?;
    let unknown_rf_dcs = counts.iter().filter(|(dc, count)| owner_counts.get(*dc) == Some(count));
    let unknown_rf_dcs = unknown_rf_dcs.map(|(dc, _)| (*dc).clone()).collect();
    let factors = counts.into_iter().map(|(dc, all)| (dc.clone(), factor(all))).collect();
    Some(ReplicationCandidate {
        replication: Replication::NetworkTopology(factors),
        unknown_rf_dcs,
    })
}

/// Tries SimpleStrategy: all ranges have the same number of replicas, in any data centers.
fn infer_simple(
    described: &DescribedRing,
    owner_counts: &BTreeMap<&DataCenter, u32>,
) -> Option<ReplicationCandidate> {
    let first = described.ranges.first()?.endpoints.len();
    if first == 0 || described.ranges.iter().any(|range| range.endpoints.len() != first) {
        return None;
    }
    let all = first as u32;
    let unknown_rf_dcs = match owner_counts.values().sum::<u32>() == all {
        true => owner_counts.keys().map(|dc| (*dc).clone()).collect(),
        false => BTreeSet::new(),
    };
    Some(ReplicationCandidate { replication: Replication::Simple(factor(all)), unknown_rf_dcs })
}

fn factor(total: u32) -> ReplicationFactor {
    ReplicationFactor { total, transient: 0 }
}
