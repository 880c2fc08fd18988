//! What a job would do, wave after wave, were all commands to take equally long.
use crate::{
    Bound, Guard, Limit, NodeRun, OutCause, Phase, Policy, Proposed, Reason, Verdict, may_start,
    strategies::{Apart, Occupied},
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{Liveness, NodeId, Topology};

/// A schedule in waves: the nodes of one wave run together, the next begins when all are confirmed.
/// The job itself doesn't wait for a wave's end: a node starts as soon as those that hold it are
/// back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waves {
    /// The order in which targets are tried.
    pub order: Vec<NodeId>,
    /// The waves.
    pub waves: Vec<Vec<NodeId>>,
    /// Targets that aren't started as things are, and why.
    pub held: Vec<(NodeId, Reason)>,
    /// No order needs fewer waves than this.
    pub bound: Bound,
}

/// Plays the job: `order` is tried from its front again and again.
pub(crate) fn play(
    topology: &Topology,
    guard: &Guard,
    policy: &Policy,
    order: &[NodeId],
    proposed: Option<&Proposed>,
) -> (Vec<Vec<NodeId>>, Vec<(NodeId, Reason)>) {
    let mut nodes: BTreeMap<NodeId, NodeRun> =
        order.iter().map(|id| (*id, NodeRun::default())).collect();
    let (mut not_up, mut down) = (BTreeMap::new(), BTreeSet::new());
    for id in topology.ids() {
        let status = topology.node(id).status;
        if !status.is_up_normal() {
            not_up.insert(id, Some(status));
        }
        if status.liveness == Liveness::Down {
            down.insert(id);
        }
    }
    let mut outs = guard.nobody_out();
    let mut apart = Apart::default();
    let (mut waves, mut waiting) = (Vec::new(), order.to_vec());
    if policy.ignore_down_nodes {
        waiting.retain(|id| !down.contains(id));
    }
    loop {
        outs.update(guard, &not_up, &down, BTreeMap::new());
        let mut occupied = Occupied::new(topology, policy, guard, &nodes, proposed, &mut apart, 0);
        let first_down = waiting.iter().copied().find(|id| policy.observes() && down.contains(id));
        let (mut wave, mut held) = (Vec::new(), Vec::new());
        for node in &waiting {
            let reason = match first_down {
                Some(first) if first != *node => Some(Reason::DownFirst(first)),
                Some(_) => None,
                None => occupied.holds(*node),
            };
            let guarded = || match may_start(topology, guard, &outs, *node) {
                Verdict::Admit => None,
                Verdict::Hold(reason) => Some(reason),
            };
            match reason.or_else(guarded) {
                Some(reason) => held.push((*node, reason)),
                None => {
                    occupied.occupy(*node);
                    outs.put_out(guard, *node, OutCause::Job(Phase::Running));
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
                run.phase = Phase::Done;
            }
        }
        waiting.retain(|id| !wave.contains(id));
        waves.push(wave);
        if waiting.is_empty() {
            return (waves, Vec::new());
        }
    }
}

impl Waves {
    /// The schedule of each stage, over those that [`Policy::foreseen`] gives. A stage without
    /// nodes has none, nor has one whose order a strategy's component will give.
    pub fn of_stages(
        topology: &Topology,
        policy: &Policy,
        nodes: &[BTreeSet<NodeId>],
    ) -> Vec<Option<Self>> {
        let mut policy = policy.clone();
        let plan = |(place, nodes): (usize, &BTreeSet<NodeId>)| {
            policy.enter(place);
            let is_known = !nodes.is_empty() && policy.strategy != crate::Strategy::Component;
            is_known.then(|| Self::plan(topology, &Guard::new(topology, &policy), &policy, nodes))
        };
        nodes.iter().enumerate().map(plan).collect()
    }

    /// The schedule of these groups of a strategy's component, or why it can't be one.
    pub fn of_groups(
        topology: &Topology,
        guard: &Guard,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
        groups: Vec<crate::Group>,
    ) -> (Self, Proposed) {
        let phase = |id: NodeId| targets.contains(&id).then_some(Phase::Waiting);
        let proposed = Proposed::checked(groups, topology, phase);
        let named: Vec<NodeId> =
            proposed.groups.iter().flat_map(|group| group.nodes.iter().copied()).collect();
        let known: BTreeSet<NodeId> = named.iter().copied().collect();
        let order: Vec<NodeId> =
            named.iter().copied().chain(targets.difference(&known).copied()).collect();
        let (waves, held) = play(topology, guard, policy, &order, Some(&proposed));
        let bound =
            Bound { waves: proposed.groups.len(), limit: Limit::Groups(proposed.groups.len()) };
        (Self { order, waves, held, bound }, proposed)
    }
}
