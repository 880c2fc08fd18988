//! The check before a node goes: hints, streams and repairs of the node and its neighbours.
use super::{Job, Ready};
use crate::{Excess, Gauge, Guard, Reason, Round};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// What has to be below which limit before a node starts. A node that is down cuts nothing off,
    /// and a neighbour that is out can't be asked.
    fn limits_around(&self, guard: &Guard, node: NodeId) -> Vec<(NodeId, Gauge, u64)> {
        if self.state.down.contains(&node) {
            return Vec::new();
        }
        let is_there = |id: &NodeId| {
            let is_out = self.state.nodes.get(id).is_some_and(|run| run.out);
            !is_out && !self.state.not_up.contains_key(id)
        };
        let on = |(gauge, limit): (Gauge, u64)| {
            let nodes: BTreeSet<NodeId> = match gauge.holds_starts() {
                true => guard.neighbourhood(node).collect(),
                // Without CQL there is no latency, and the node would stay out for ever.
                false => (gauge == Gauge::Latency).then_some(node).into_iter().collect(),
            };
            nodes.into_iter().filter(is_there).map(move |id| (id, gauge, limit))
        };
        self.policy.limits().flat_map(on).collect()
    }

    /// A round that doesn't wait for a slow gauge keeps what the round before it measured: else one
    /// round would be too old for a start, and the next too hasty, for ever.
    pub(super) fn take_measurements(&mut self, round: &Round) {
        let before = core::mem::replace(&mut self.measured, round.measured.clone());
        let is_young = round.asked <= self.measured_at + self.policy.nodetool_timeout_ms;
        let mut oldest = round.asked;
        for (gauge, value) in before {
            let is_missing = matches!(self.measured.get(&gauge), Some(Err(_))) && value.is_ok();
            if is_missing && is_young && self.rounds.patience.is_short() {
                self.measured.insert(gauge, value);
                oldest = self.measured_at;
            }
        }
        self.measured_at = oldest;
    }

    /// What a round has to measure for its subjects, and before these nodes start.
    pub(super) fn to_measure(&self, coming: &BTreeSet<NodeId>) -> BTreeSet<(NodeId, Gauge)> {
        let own = |id| self.policy.limits().map(move |(gauge, _)| (id, gauge));
        let mut wanted: BTreeSet<_> = self.watched().flat_map(own).collect();
        let Some(Ready { guard, .. }) = &self.ready else { return wanted };
        for node in coming {
            // While one neighbour is busy, the others are left in peace.
            if let Some(Reason::Busy { node, excess }) = self.busy(guard, *node) {
                wanted.insert((node, excess.gauge));
            } else {
                wanted
                    .extend(self.limits_around(guard, *node).iter().map(|(id, it, _)| (*id, *it)));
            }
        }
        wanted
    }

    /// What the newest round measured that holds the node's start, or that the round didn't measure
    /// enough.
    pub(super) fn busy(&self, guard: &Guard, node: NodeId) -> Option<Reason> {
        let mut unmeasured = None;
        for (node, gauge, limit) in self.limits_around(guard, node) {
            match self.measured.get(&(node, gauge)).map(|value| Excess::of(gauge, limit, value)) {
                Some(Some(excess)) if gauge.holds_starts() || excess.value.is_err() => {
                    return Some(Reason::Busy { node, excess });
                }
                Some(_) => {}
                None => unmeasured = Some(Reason::NoFreshRound),
            }
        }
        unmeasured
    }
}
