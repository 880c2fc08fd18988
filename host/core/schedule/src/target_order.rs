//! Chooses the order in which targets are tried. Any order is safe; a good one needs fewer waves.
use crate::{
    Bottleneck, Guard, Policy, WaveBound, WavePlan, conflict_graph::ConflictGraph,
    wave_lower_bound::lower_bound, waves::simulate_waves,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{NodeId, Topology};

/// How many random orders are tried where the others need more waves than the lower bound.
const SHUFFLES: u64 = 8;
/// No further order is tried once waves times targets exceeds this.
const MAX_DECISIONS: usize = 100_000;

impl WavePlan {
    /// Returns the best plan found among several orders; see [`WavePlan::order`].
    pub fn plan(
        topology: &Topology,
        guard: &Guard,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
    ) -> Self {
        let Some(change) = &policy.change else {
            return best_plan(topology, guard, policy, targets);
        };
        let order = change.ordered(topology, targets);
        let bound = WaveBound { waves: order.len(), bottleneck: Bottleneck::RingChange };
        let waves = order.iter().map(|node| [*node].into()).collect();
        Self { order, waves, held: Vec::new(), bound, pauses: Vec::new() }
    }
}

/// Tries orders by rack, by first token, by colour and at random, and returns the best plan. The
/// same input returns the same order.
fn best_plan(
    topology: &Topology,
    guard: &Guard,
    policy: &Policy,
    targets: &BTreeSet<NodeId>,
) -> WavePlan {
    let conflicts = ConflictGraph::new(topology, guard, policy, targets);
    let bound = lower_bound(topology, guard, policy, targets, &conflicts);
    let can_run = |id: &NodeId| {
        !topology.gone.contains(id) || !policy.observes() && policy.expects_outside(topology, *id)
    };
    let racks = by_rack(topology, &targets.iter().copied().filter(can_run).collect());
    let mut best: Option<WavePlan> = None;
    let mut attempt = |order: Vec<NodeId>| {
        let (waves, held) = simulate_waves(topology, guard, policy, &order, None);
        let found = WavePlan { order, waves, held, bound: bound.clone(), pauses: Vec::new() };
        let rank = |waves: &WavePlan| (waves.held.len(), waves.waves.len());
        let enough =
            found.waves.len() <= bound.waves || found.waves.len() * targets.len() > MAX_DECISIONS;
        if best.as_ref().is_none_or(|known| rank(&found) < rank(known)) {
            best = Some(found);
        }
        enough
    };
    let done = attempt(racks.clone())
        || !policy.strategy.rule().depends_on_order()
        || attempt(by_first_token(topology, targets))
        || attempt(conflicts.order_by_colour(&racks));
    if !done {
        for seed in 1..=SHUFFLES {
            if attempt(shuffled(&racks, seed)) {
                break;
            }
        }
    }
    best.unwrap_or(WavePlan {
        order: racks,
        waves: Vec::new(),
        held: Vec::new(),
        bound,
        pauses: Vec::new(),
    })
}

/// Rack after rack within a data center, the data centers taking turns, so that a limit on the
/// whole is shared between them.
fn by_rack(topology: &Topology, targets: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let mut centers: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
    for id in topology.sorted(targets.iter().copied()) {
        centers.entry(topology.node(id).data_center.as_str()).or_default().push(id);
    }
    let longest = centers.values().map(Vec::len).max().unwrap_or(0);
    (0..longest).flat_map(|i| centers.values().filter_map(move |c| c.get(i).copied())).collect()
}

/// By each node's first token: with one token a node, every RF-th node runs.
fn by_first_token(topology: &Topology, targets: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let mut seen = BTreeSet::new();
    let met = topology.ring.owned().iter().map(|(_, id)| *id);
    let met: Vec<NodeId> = met.filter(|id| targets.contains(id) && seen.insert(*id)).collect();
    met.into_iter().chain(targets.difference(&seen).copied()).collect()
}

/// Fisher and Yates, with SplitMix64.
fn shuffled(order: &[NodeId], seed: u64) -> Vec<NodeId> {
    let mut order = order.to_vec();
    let mut state = seed;
    for index in (1..order.len()).rev() {
        state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        order.swap(index, ((z ^ (z >> 31)) % (index as u64 + 1)) as usize);
    }
    order
}
