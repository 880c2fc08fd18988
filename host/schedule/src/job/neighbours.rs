//! The check before a node goes: hints, streams and repairs of the node and its neighbours.
use super::Job;
use crate::{Excess, Gauge, Guard, Reason};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// What has to be below which limit before a node starts. A node that is down cuts nothing off,
    /// and a neighbour that is out can't be asked.
    fn limits_around(&self, guard: &Guard, node: NodeId) -> Vec<(NodeId, Gauge, u64)> {
        let limits: Vec<_> = self.policy.limits().filter(|(it, _)| it.holds_starts()).collect();
        if limits.is_empty() || self.state.down.contains(&node) {
            return Vec::new();
        }
        let is_there = |id: &NodeId| {
            let is_out = self.state.nodes.get(id).is_some_and(|run| run.out);
            !is_out && !self.state.not_up.contains_key(id)
        };
        let nodes: BTreeSet<NodeId> = guard.neighbourhood(node).filter(is_there).collect();
        let of = |id| limits.iter().map(move |(gauge, limit)| (id, *gauge, *limit));
        nodes.into_iter().flat_map(of).collect()
    }

    /// What a round has to measure for its subjects, and before these nodes start.
    pub(super) fn to_measure(&self, coming: &BTreeSet<NodeId>) -> BTreeSet<(NodeId, Gauge)> {
        let own = |id| self.policy.limits().map(move |(gauge, _)| (id, gauge));
        let mut wanted: BTreeSet<_> = self.watched().flat_map(own).collect();
        if let Some(ready) = &self.ready {
            let around = coming.iter().flat_map(|node| self.limits_around(&ready.guard, *node));
            wanted.extend(around.map(|(node, gauge, _)| (node, gauge)));
        }
        wanted
    }

    /// What the newest round measured that holds the node's start, or that the round didn't measure
    /// enough.
    pub(super) fn busy(&self, guard: &Guard, node: NodeId) -> Option<Reason> {
        let mut unmeasured = None;
        for (node, gauge, limit) in self.limits_around(guard, node) {
            match self.measured.get(&(node, gauge)).map(|value| Excess::of(gauge, limit, value)) {
                Some(Some(excess)) => return Some(Reason::Busy { node, excess }),
                Some(None) => {}
                None => unmeasured = Some(Reason::NoFreshRound),
            }
        }
        unmeasured
    }
}
