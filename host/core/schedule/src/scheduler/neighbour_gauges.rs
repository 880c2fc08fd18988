//! The check before a node starts: hints, streams and repairs of the node and its neighbours.
use crate::{
    Gauge, GaugeExcess, Guard, HoldReason, Job, Measurements, Round, job::SchedulingState,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::NodeId;

/// The gauges that rounds measure, and their values.
#[derive(Clone, Debug, Default)]
pub(super) struct NeighbourGauges {
    /// The gauges that the current round measures.
    requested: BTreeSet<(NodeId, Gauge)>,
    /// The measurements of the newest usable round.
    measured: Measurements,
    /// The time and value of each gauge's last answer since a node last became healthy.
    last_measured: BTreeMap<(NodeId, Gauge), (u64, u64)>,
    /// A gauge was too slow for the newest round, and has no earlier value.
    lacks_gauge: bool,
}

impl NeighbourGauges {
    /// Chooses the gauges of a round that begins. Returns `true` if it must wait for a slow one.
    pub(super) fn begin_round(
        &mut self,
        job: &Job,
        subjects: &[NodeId],
        coming: &BTreeSet<NodeId>,
    ) -> bool {
        self.requested = self.gauges_to_measure(job, subjects, coming);
        core::mem::take(&mut self.lacks_gauge)
    }

    pub(super) fn requested(&self) -> &BTreeSet<(NodeId, Gauge)> {
        &self.requested
    }

    /// Stores a round's measurements. If the round did not wait for a slow gauge, uses the gauge's
    /// last value. Otherwise rounds would alternate for ever between too old for a start and too
    /// short for the gauge.
    pub(super) fn apply_measurements(&mut self, job: &Job, round: &Round) {
        let oldest = round.queried_at.saturating_sub(job.policy().nodetool_timeout_ms);
        self.last_measured.retain(|_, (at, _)| *at >= oldest);
        self.measured.clone_from(&round.measured);
        for gauge in &self.requested {
            match round.measured.get(gauge) {
                Some(Ok(new)) => drop(self.last_measured.insert(*gauge, (round.ended_at, *new))),
                Some(Err(_)) => drop(self.last_measured.remove(gauge)),
                None => {
                    let last = self.last_measured.get(gauge).map(|(_, last)| *last);
                    self.lacks_gauge |= last.is_none();
                    self.measured.insert(*gauge, last.ok_or_else(|| "no answer yet".into()));
                }
            }
        }
    }

    pub(super) fn forget_last_values(&mut self) {
        self.last_measured.clear();
    }

    /// Returns the gauges that a round must measure for its subjects, and before these nodes start.
    fn gauges_to_measure(
        &self,
        job: &Job,
        subjects: &[NodeId],
        coming: &BTreeSet<NodeId>,
    ) -> BTreeSet<(NodeId, Gauge)> {
        let own = |id| job.policy().gauge_limits().map(move |(gauge, _)| (id, gauge));
        let mut wanted: BTreeSet<_> = subjects.iter().copied().flat_map(own).collect();
        let Some(SchedulingState { guard, .. }) = job.scheduling() else { return wanted };
        for node in coming {
            let mut limits = neighbourhood_limits(job, guard, *node);
            // While some neighbours are busy, do not query the others.
            if limits.iter().any(|limit| self.exceeded_limit(limit).is_some()) {
                limits.retain(|limit| self.exceeded_limit(limit).is_some());
            }
            wanted.extend(limits.iter().map(|(node, gauge, _)| (*node, *gauge)));
        }
        wanted
    }

    fn exceeded_limit(&self, &(node, gauge, limit): &(NodeId, Gauge, u64)) -> Option<HoldReason> {
        let excess = GaugeExcess::check(gauge, limit, self.measured.get(&(node, gauge))?)?;
        (gauge.blocks_starts() || excess.value.is_err())
            .then_some(HoldReason::Busy { node, excess })
    }

    /// Returns a hold if a gauge of the newest round blocks the node's start, or if a gauge is
    /// missing.
    pub(super) fn busy_hold(&self, job: &Job, guard: &Guard, node: NodeId) -> Option<HoldReason> {
        let limits = neighbourhood_limits(job, guard, node);
        let lacks = limits.iter().any(|(id, gauge, _)| !self.measured.contains_key(&(*id, *gauge)));
        limits
            .iter()
            .find_map(|limit| self.exceeded_limit(limit))
            .or(lacks.then_some(HoldReason::NoFreshRound))
    }
}

/// Returns the gauge limits that must hold before a node starts. A down node interrupts no
/// work, and a neighbour that is out cannot be queried.
fn neighbourhood_limits(job: &Job, guard: &Guard, node: NodeId) -> Vec<(NodeId, Gauge, u64)> {
    if job.down().contains(&node) {
        return Vec::new();
    }
    let is_there = |id: &NodeId| {
        let is_out = job.nodes().get(id).is_some_and(|run| run.out);
        !is_out && !job.not_up().contains_key(id)
    };
    let on = |(gauge, limit): (Gauge, u64)| {
        let nodes: BTreeSet<NodeId> = match gauge.blocks_starts() {
            true => guard.neighbourhood(node).collect(),
            // Without CQL there is no latency, and the node would stay out for ever.
            false => (gauge == Gauge::Latency).then_some(node).into_iter().collect(),
        };
        nodes.into_iter().filter(is_there).map(move |id| (id, gauge, limit))
    };
    job.policy().gauge_limits().flat_map(on).collect()
}

/// Returns a journalled hold of any waiting node that also applies to this node. For readers of the
/// journal, which has no measurements.
pub(super) fn journalled_busy_hold(job: &Job, guard: &Guard, node: NodeId) -> Option<HoldReason> {
    let limits = neighbourhood_limits(job, guard, node);
    limits.first()?;
    let concerns = |reason: &&HoldReason| {
        let HoldReason::Busy { node, excess } = reason else { return false };
        limits.contains(&(*node, excess.gauge, excess.limit))
    };
    job.nodes().values().filter_map(|run| run.held.as_ref()).find(concerns).cloned()
}
