//! The rows of the keyspace, and the nodes that have them. The oracle says where they belong.
use super::{plans::oracle_state, ring::Ring};
use quorate_oracle::{ConsistencyLevel, HeldRange, place_replicas, unmet_demands};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub struct Rows {
    /// For each row's token, the nodes that have the row on disk.
    holders: BTreeMap<i64, BTreeSet<usize>>,
    ranges: Vec<HeldRange>,
    /// Nodes that were wiped. They lack rows until they are repaired.
    pub unrepaired: BTreeSet<usize>,
}

fn range_of(ranges: &[HeldRange], token: i64) -> &HeldRange {
    ranges.iter().find(|range| token <= range.end).unwrap_or(&ranges[0])
}

impl Rows {
    pub fn place(&mut self, ring: &Ring) {
        let state = oracle_state(&ring.shown());
        self.ranges = place_replicas(&state.members, &state.keyspaces[0].1);
    }

    /// Writes a row to its present and pending replicas. Hints reach those that are down. Only a
    /// repair fills a wiped node's own ranges, but it takes writes for ranges that it is gaining.
    pub fn write(&mut self, token: i64) {
        let range = range_of(&self.ranges, token);
        let replicas = range.replicas.iter().filter(|node| !self.unrepaired.contains(node));
        self.holders.insert(token, replicas.chain(&range.pending).copied().collect());
    }

    /// Copies rows from their replicas to the pending ones.
    pub fn stream(&mut self) {
        for (token, holders) in &mut self.holders {
            let range = range_of(&self.ranges, *token);
            if range.replicas.iter().any(|node| holders.contains(node)) {
                holders.extend(&range.pending);
            }
        }
    }

    /// Copies rows between the replicas of each range, except to nodes in `unrepaired`.
    pub fn repair(&mut self) {
        for (token, holders) in &mut self.holders {
            let replicas = &range_of(&self.ranges, *token).replicas;
            if replicas.iter().any(|node| holders.contains(node)) {
                holders.extend(replicas.iter().filter(|node| !self.unrepaired.contains(node)));
            }
        }
    }

    pub fn wipe(&mut self, node: usize) {
        for holders in self.holders.values_mut() {
            holders.remove(&node);
        }
    }

    /// Deletes the rows that the node does not own, as before Cassandra 4.1.1: pending ones too.
    pub fn clean_up(&mut self, node: usize) {
        for (token, holders) in &mut self.holders {
            if !range_of(&self.ranges, *token).replicas.contains(&node) {
                holders.remove(&node);
            }
        }
    }

    /// Returns a row that no replica has, or that a replica lacks although it needs no repair.
    pub fn find_missing(&self) -> Option<i64> {
        let is_missing = |(token, holders): &(&i64, &BTreeSet<usize>)| {
            let replicas = &range_of(&self.ranges, **token).replicas;
            let mut sound = replicas.iter().filter(|it| !self.unrepaired.contains(it)).peekable();
            sound.peek().is_none() || sound.any(|node| !holders.contains(node))
        };
        self.holders.iter().find(is_missing).map(|(token, _)| *token)
    }

    /// Returns `true` if every range can be written at `LOCAL_QUORUM`. Ignores ranges with fewer
    /// replicas than their factor: they tolerate no outage, and the operator has accepted that.
    pub fn has_quorum(&self, ring: &Ring) -> bool {
        let (state, level) = (oracle_state(&ring.shown()), ConsistencyLevel::LocalQuorum);
        let out = &state.down | &self.unrepaired;
        let unmet = unmet_demands(&state.members, &self.ranges, &state.keyspaces[0].1, level, &out);
        unmet.iter().all(|demand| demand.natural.len() < demand.factor)
    }
}
