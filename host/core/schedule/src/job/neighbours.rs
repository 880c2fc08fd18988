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

    /// A round that doesn't wait for a slow gauge takes what the gauge showed last: else one round
    /// would be too old for a start, and the next too hasty, for ever.
    pub(super) fn take_measurements(&mut self, round: &Round) {
        let oldest = round.asked.saturating_sub(self.policy.nodetool_timeout_ms);
        self.last_measured.retain(|_, (at, _)| *at >= oldest);
        self.measured.clone_from(&round.measured);
        for gauge in &self.rounds.gauges {
            match round.measured.get(gauge) {
                Some(Ok(new)) => drop(self.last_measured.insert(*gauge, (round.ended, *new))),
                Some(Err(_)) => drop(self.last_measured.remove(gauge)),
                None => {
                    let last = self.last_measured.get(gauge).map(|(_, last)| *last);
                    self.rounds.lacks_gauge |= last.is_none();
                    self.measured.insert(*gauge, last.ok_or_else(|| "no answer yet".into()));
                }
            }
        }
    }

    /// The same as [`Self::busy`] for one who has only the journal, which has no measurements: what
    /// was told of a waiting node, where it concerns this node too.
    pub(super) fn told_busy(&self, guard: &Guard, node: NodeId) -> Option<Reason> {
        let limits = self.limits_around(guard, node);
        limits.first()?;
        let concerns = |reason: &&Reason| matches!(reason, Reason::Busy { node, excess } if limits.contains(&(*node, excess.gauge, excess.limit)));
        self.state.nodes.values().filter_map(|run| run.held.as_ref()).find(concerns).cloned()
    }

    /// What a round has to measure for its subjects, and before these nodes start.
    pub(super) fn to_measure(&self, coming: &BTreeSet<NodeId>) -> BTreeSet<(NodeId, Gauge)> {
        let own = |id| self.policy.limits().map(move |(gauge, _)| (id, gauge));
        let mut wanted: BTreeSet<_> = self.watched().flat_map(own).collect();
        let Some(Ready { guard, .. }) = &self.ready else { return wanted };
        for node in coming {
            let mut limits = self.limits_around(guard, *node);
            // While some neighbours are busy, the others are left in peace.
            if limits.iter().any(|limit| self.exceeded(limit).is_some()) {
                limits.retain(|limit| self.exceeded(limit).is_some());
            }
            wanted.extend(limits.iter().map(|(node, gauge, _)| (*node, *gauge)));
        }
        wanted
    }

    fn exceeded(&self, &(node, gauge, limit): &(NodeId, Gauge, u64)) -> Option<Reason> {
        let excess = Excess::of(gauge, limit, self.measured.get(&(node, gauge))?)?;
        (gauge.holds_starts() || excess.value.is_err()).then_some(Reason::Busy { node, excess })
    }

    /// What the newest round measured that holds the node's start, or that the round didn't measure
    /// enough.
    pub(super) fn busy(&self, guard: &Guard, node: NodeId) -> Option<Reason> {
        let limits = self.limits_around(guard, node);
        let lacks = limits.iter().any(|(id, gauge, _)| !self.measured.contains_key(&(*id, *gauge)));
        limits
            .iter()
            .find_map(|limit| self.exceeded(limit))
            .or(lacks.then_some(Reason::NoFreshRound))
    }
}
