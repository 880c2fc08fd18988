//! Which nodes share a token range, in any keyspace.
use quorate_ring::{NodeId, Replication, Topology};
use std::collections::BTreeSet;

/// A matrix with one row and one column for each node.
pub(crate) struct Neighbours(Vec<Vec<bool>>);

impl Neighbours {
    /// Builds the matrix. If the replication of a keyspace is uncertain, every possible one counts.
    pub(crate) fn from_topology(topology: &Topology) -> Self {
        let count = topology.ids().map(|id| id.index() + 1).max().unwrap_or(0);
        let mut rows = vec![vec![false; count]; count];
        let replications: BTreeSet<_> =
            topology.replication_candidates().map(|(_, it)| it.replication).collect();
        let follows_ring = |it: &&Replication| {
            matches!(it, Replication::Simple(_) | Replication::NetworkTopology(_))
        };
        for replication in replications.iter().filter(follows_ring) {
            for range in topology.ranges(replication) {
                let replicas = || range.natural.iter().chain(&range.pending).map(|id| id.index());
                for row in replicas() {
                    replicas().for_each(|column| rows[row][column] = true);
                }
            }
        }
        Self(rows)
    }

    /// Returns `true` also for a node that the topology doesn't know.
    pub(crate) fn share_range(&self, first: NodeId, second: NodeId) -> bool {
        self.0.get(first.index()).and_then(|row| row.get(second.index())).is_none_or(|it| *it)
    }
}
