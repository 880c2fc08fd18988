//! Simulates a job wave by wave, assuming that all commands take equally long.
use crate::{
    Bottleneck, CheckedProposal, Guard, HoldReason, NodePhase, NodeRun, OutCause, Policy, Verdict,
    WaveBound,
    guard::unhealthy_nodes,
    may_start,
    strategies::{Occupancy, SeparatedNodes},
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{NodeId, Topology};

/// A schedule in waves: the nodes of one wave run together, the next begins when all are confirmed.
/// The job itself doesn't wait for a wave's end: a node starts as soon as those that hold it are
/// back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WavePlan {
    /// The order in which targets are tried.
    pub order: Vec<NodeId>,
    /// The waves.
    pub waves: Vec<Vec<NodeId>>,
    /// Targets that cannot start in the present state, with their reasons.
    pub held: Vec<(NodeId, HoldReason)>,
    /// No order needs fewer waves than this.
    pub bound: WaveBound,
    /// The points at which a strategy's component stops the job.
    pub pauses: Vec<PlannedPause>,
}

/// A stop of the job after a group of a strategy's proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedPause {
    /// The number of nodes in this group and in those before it.
    pub after_nodes: usize,
    /// The last wave with a node of the group, from 1; `None` if none of them can start now.
    pub after_wave: Option<usize>,
}

/// Returns the pauses of a proposal. A job does not stop when no target is left.
fn planned_pauses(
    proposed: &CheckedProposal,
    waves: &[Vec<NodeId>],
    targets: usize,
) -> Vec<PlannedPause> {
    let numbered =
        (1..).zip(waves).flat_map(|(number, wave)| wave.iter().map(move |node| (*node, number)));
    let wave_of: BTreeMap<NodeId, usize> = numbered.collect();
    let (mut pauses, mut after_nodes) = (Vec::new(), 0);
    for group in &proposed.groups {
        after_nodes += group.nodes.len();
        if group.pause_after && after_nodes < targets {
            let after_wave = group.nodes.iter().filter_map(|node| wave_of.get(node).copied()).max();
            pauses.push(PlannedPause { after_nodes, after_wave });
        }
    }
    pauses
}

/// Simulates the job. Each wave tries `order` from its front.
pub(crate) fn simulate_waves(
    topology: &Topology,
    guard: &Guard,
    policy: &Policy,
    order: &[NodeId],
    proposed: Option<&CheckedProposal>,
) -> (Vec<Vec<NodeId>>, Vec<(NodeId, HoldReason)>) {
    let mut nodes: BTreeMap<NodeId, NodeRun> =
        order.iter().map(|id| (*id, NodeRun::default())).collect();
    let (mut not_up, mut down) = unhealthy_nodes(topology);
    let mut outages = guard.no_outages();
    let mut separated = SeparatedNodes::default();
    let (mut waves, mut waiting) = (Vec::new(), order.to_vec());
    if policy.ignore_down_nodes {
        waiting.retain(|id| !down.contains(id));
    }
    loop {
        outages.update(guard, &not_up, &down, BTreeMap::new());
        let mut occupancy =
            Occupancy::new(topology, policy, guard, &nodes, proposed, &mut separated, 0);
        let first_down = waiting.iter().copied().find(|id| policy.observes() && down.contains(id));
        let (mut wave, mut held) = (Vec::new(), Vec::new());
        for node in &waiting {
            let reason = match first_down {
                Some(first) if first != *node => Some(HoldReason::DownFirst(first)),
                Some(_) => None,
                None => occupancy.hold_reason(*node),
            };
            let guarded = || match may_start(topology, guard, &outages, *node) {
                Verdict::Admit => None,
                Verdict::Hold(reason) => Some(reason),
            };
            match reason.or_else(guarded) {
                Some(reason) => held.push((*node, reason)),
                None => {
                    occupancy.occupy(*node);
                    outages.mark_out(guard, *node, OutCause::Job(NodePhase::Running));
                    wave.push(*node);
                }
            }
        }
        if wave.is_empty() {
            return (waves, held);
        }
        for node in &wave {
            not_up.remove(node);
            down.remove(node);
            if let Some(run) = nodes.get_mut(node) {
                run.phase = NodePhase::Done;
            }
        }
        waiting.retain(|id| !wave.contains(id));
        waves.push(wave);
        if waiting.is_empty() {
            return (waves, Vec::new());
        }
    }
}

impl WavePlan {
    /// Plans each stage for the nodes from [`Policy::predict_stage_nodes`]. A stage has no plan if
    /// it has no nodes, or if a strategy's component will choose its order.
    pub fn for_stages(
        topology: &Topology,
        policy: &Policy,
        nodes: &[BTreeSet<NodeId>],
    ) -> Vec<Option<Self>> {
        let (mut policy, mut topology) = (policy.clone(), topology.clone());
        let plan = |(index, nodes): (usize, &BTreeSet<NodeId>)| {
            policy.enter_stage(index);
            let is_known = !nodes.is_empty() && policy.strategy != crate::Strategy::Component;
            let plan = is_known
                .then(|| Self::plan(&topology, &Guard::new(&topology, &policy), &policy, nodes));
            policy.change.iter().for_each(|change| change.assume_joined(&mut topology));
            plan
        };
        nodes.iter().enumerate().map(plan).collect()
    }

    /// Plans the groups that a strategy's component proposed.
    pub fn for_groups(
        topology: &Topology,
        guard: &Guard,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
        groups: Vec<crate::NodeGroup>,
    ) -> (Self, CheckedProposal) {
        let phase = |id: NodeId| targets.contains(&id).then_some(NodePhase::Waiting);
        let proposed = CheckedProposal::from_groups(groups, topology, phase);
        let named: Vec<NodeId> =
            proposed.groups.iter().flat_map(|group| group.nodes.iter().copied()).collect();
        let known: BTreeSet<NodeId> = named.iter().copied().collect();
        let order: Vec<NodeId> =
            named.iter().copied().chain(targets.difference(&known).copied()).collect();
        let (waves, held) = simulate_waves(topology, guard, policy, &order, Some(&proposed));
        let bound = WaveBound {
            waves: proposed.groups.len(),
            bottleneck: Bottleneck::Groups(proposed.groups.len()),
        };
        let pauses = planned_pauses(&proposed, &waves, targets.len());
        (Self { order, waves, held, bound, pauses }, proposed)
    }
}
