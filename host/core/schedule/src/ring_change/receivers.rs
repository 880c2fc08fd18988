//! Finds the racks to which departures can move ranges.
//!
//! With as many racks as replicas, `NetworkTopologyStrategy` puts each range on the next node of
//! every rack. A departure then changes no other rack, as long as its own keeps a node.
use super::{
    StageChange,
    replication::{owners, replications, total_factor},
};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_contract::ChangeKind;
use quorate_ring::{DataCenter, NodeId, NodeMode, Rack, Replication, Topology};

impl StageChange {
    /// Returns the racks of the nodes that `changes` take out, or `None` if another rack may get a
    /// range. Traces, repair history and a `system_auth` with one replica do not count.
    pub(crate) fn receiving_racks<'t, 'c>(
        topology: &'t Topology,
        changes: impl Iterator<Item = &'c Self>,
    ) -> Option<BTreeSet<(&'t DataCenter, &'t Rack)>> {
        let departing = changes.map(departing_nodes).collect::<Option<Vec<_>>>()?.concat();
        // While schemas differ, the observer may lack a keyspace or have an old replication.
        let is_placement_known = topology.schema_versions.len() <= 1
            && topology.inferred.is_empty()
            && topology.mismatches.is_empty()
            && topology.ids().all(|id| topology.node(id).status.mode == NodeMode::Normal);
        if departing.is_empty() || !is_placement_known {
            return None;
        }
        let mut keyspaces = replications(topology);
        keyspaces.retain(|(name, replication)| {
            name.as_str() != "system_auth" || total_factor(replication) > 1
        });
        let nodes = departing.iter().map(|id| topology.node(*id));
        let racks = BTreeSet::from_iter(nodes.map(|node| (&node.data_center, &node.rack)));
        let keep_their_ranges = racks.iter().all(|&(center, rack)| {
            let remaining = owners(topology, Some(center), &departing);
            let left = BTreeSet::from_iter(remaining.into_iter().map(|node| &node.rack));
            left.contains(rack)
                && keyspaces
                    .iter()
                    .all(|(_, replication)| stays_in_rack(replication, center, left.len()))
        });
        keep_their_ranges.then_some(racks)
    }
}

/// Returns `None` for any change but the departure of named nodes.
fn departing_nodes(change: &StageChange) -> Option<Vec<NodeId>> {
    match change.kind {
        ChangeKind::Leave => (!change.order.is_empty()).then(|| change.order.clone()),
        ChangeKind::Remove | ChangeKind::Assassinate => change.dead.map(|dead| Vec::from([dead])),
        ChangeKind::Join | ChangeKind::Replace | ChangeKind::Stop => None,
    }
}

fn stays_in_rack(replication: &Replication, center: &DataCenter, racks: usize) -> bool {
    match replication {
        // A transient replica in another rack could become a full one.
        Replication::NetworkTopology(factors) => factors.get(center).is_none_or(|factor| {
            factor.total == 0 || factor.total as usize == racks && factor.transient == 0
        }),
        Replication::Simple(_) => false,
        Replication::Everywhere | Replication::Local | Replication::Meta(_) => true,
    }
}
