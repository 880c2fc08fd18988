//! The nodes that are busy at one moment, and the holds that the operator's limits and the strategy
//! put on the others before the guard is asked.
use crate::{CheckedProposal, GateFailure, Guard, HoldReason, NodePhase, NodeRun, Policy};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{DataCenter, NodeId, Topology};

/// Nodes that strategy `topology` keeps apart from those that start, counted per replica set.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeparatedNodes {
    nodes: BTreeSet<NodeId>,
    count_per_set: Vec<u16>,
}

impl SeparatedNodes {
    /// Replaces the nodes.
    fn update(&mut self, guard: &Guard, wanted: &BTreeSet<NodeId>) {
        self.count_per_set.resize(guard.set_count(), 0);
        let left: Vec<NodeId> = self.nodes.difference(wanted).copied().collect();
        for node in left {
            self.nodes.remove(&node);
            for set in guard.sets.containing(node) {
                self.count_per_set[*set as usize] -= 1;
            }
        }
        for node in wanted {
            self.insert(guard, *node);
        }
    }

    fn insert(&mut self, guard: &Guard, node: NodeId) {
        if self.nodes.insert(node) {
            for set in guard.sets.containing(node) {
                self.count_per_set[*set as usize] += 1;
            }
        }
    }

    /// Whether a replica set holds any of the nodes.
    pub(super) fn has_member_of_set(&self, set: u32) -> bool {
        self.count_per_set[set as usize] > 0
    }

    /// Whether the node is one of them.
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }
}

/// The busy and pausing nodes at one moment.
pub(crate) struct Occupancy<'a> {
    topology: &'a Topology,
    policy: &'a Policy,
    pub(super) guard: &'a Guard,
    /// Running, unconfirmed or out.
    pub(super) busy: BTreeSet<NodeId>,
    /// Waiting nodes that are still out from an earlier attempt. They ignore turns, because the
    /// nodes whose turn it is may be waiting for them.
    pub(super) waiting_and_out: BTreeSet<NodeId>,
    /// Confirmed, within `--node-done-pause`, with its end.
    pub(super) pausing: Vec<(NodeId, u64)>,
    /// Busy and pausing nodes.
    pub(super) separated: &'a mut SeparatedNodes,
    /// The data center whose turn it is, if data centers take turns.
    current_center: Option<DataCenter>,
    /// Strategy `component`: the group whose turn it is, counted from 1, and each node's. 0: nodes
    /// of an earlier answer.
    pub(super) groups: Option<(usize, BTreeMap<NodeId, usize>, &'a CheckedProposal)>,
}

impl<'a> Occupancy<'a> {
    pub(crate) fn new(
        topology: &'a Topology,
        policy: &'a Policy,
        guard: &'a Guard,
        nodes: &BTreeMap<NodeId, NodeRun>,
        proposed: Option<&'a CheckedProposal>,
        separated: &'a mut SeparatedNodes,
        now: u64,
    ) -> Self {
        let active = |phase: NodePhase| matches!(phase, NodePhase::Running | NodePhase::Confirming);
        // A node that awaits a retry is out, but must not block itself. The guard counts it.
        let is_busy =
            |run: &NodeRun| active(run.phase) || run.out && run.phase != NodePhase::Waiting;
        let busy = nodes.iter().filter(|(_, run)| is_busy(run)).map(|(id, _)| *id);
        // Trust only rounds of this run: the journal may show a node as out long after it serves
        // again.
        let is_seen = |run: &NodeRun| match &run.gate {
            None | Some(GateFailure::NoRound(_) | GateFailure::ObserversDown(_)) => false,
            Some(_) => true,
        };
        // A node that rounds no longer query stays out until it runs.
        let is_left_out = |run: &NodeRun| {
            run.out && run.phase == NodePhase::Waiting && (run.stays_out || is_seen(run))
        };
        let waiting_and_out = nodes.iter().filter(|(_, run)| is_left_out(run)).map(|(id, _)| *id);
        let ends = |run: &NodeRun| {
            // The clock may have been set back since.
            let ended = run.confirmed_at.or(run.ended_at).filter(|at| *at <= now)?;
            Some(ended + policy.node_done_pause_ms)
        };
        let pausing: Vec<(NodeId, u64)> = nodes
            .iter()
            .filter(|(_, run)| matches!(run.phase, NodePhase::Done | NodePhase::Skipped))
            .filter(|(_, run)| run.attempt > 0)
            .filter_map(|(id, run)| Some((*id, ends(run)?)))
            .filter(|(_, end)| *end > now)
            .collect();
        let open = |id: &NodeId| {
            nodes.get(id).is_some_and(|run| run.phase == NodePhase::Waiting || active(run.phase))
        };
        let group_of = |proposed: &'a CheckedProposal| {
            let numbered = (1..).zip(&proposed.groups);
            let of: BTreeMap<NodeId, usize> = numbered
                .flat_map(|(i, group)| group.nodes.iter().map(move |id| (*id, i)))
                .collect();
            // Nodes of an earlier answer are a group before the first.
            let earlier = !policy.strategy_is_dynamic
                && nodes.iter().any(|(id, run)| active(run.phase) && !of.contains_key(id));
            let current_center =
                proposed.groups.iter().position(|group| group.nodes.iter().any(open));
            let current_center =
                if earlier { 0 } else { current_center.unwrap_or(proposed.groups.len()) + 1 };
            (current_center, of, proposed)
        };
        let groups = proposed.map(group_of);
        // Data centers take turns within a group.
        let in_turn = |id: &&NodeId| {
            let runs = nodes.get(*id).is_some_and(|run| active(run.phase));
            groups
                .as_ref()
                .is_none_or(|(current_center, of, _)| runs || of.get(*id) == Some(current_center))
        };
        let current_center = || {
            let center = |id: &NodeId| &topology.node(*id).data_center;
            nodes.keys().filter(|id| open(id)).filter(in_turn).map(center).min().cloned()
        };
        let current_center = if policy.dc_parallel { None } else { current_center() };
        let busy: BTreeSet<NodeId> = busy.collect();
        if policy.strategy.rule().keeps_neighbours_apart() {
            let pausing = pausing.iter().map(|(id, _)| *id);
            separated.update(guard, &busy.iter().copied().chain(pausing).collect());
        }
        let waiting_and_out = waiting_and_out.collect();
        Self {
            topology,
            policy,
            guard,
            busy,
            waiting_and_out,
            pausing,
            separated,
            current_center,
            groups,
        }
    }

    /// Marks an admitted node as busy.
    pub(crate) fn occupy(&mut self, node: NodeId) {
        self.busy.insert(node);
        if self.policy.strategy.rule().keeps_neighbours_apart() {
            self.separated.insert(self.guard, node);
        }
    }

    /// Returns the hold that the limits or the strategy put on the node, independently of the
    /// guard.
    pub(crate) fn hold_reason(&self, node: NodeId) -> Option<HoldReason> {
        let dc = &self.topology.node(node).data_center;
        let turn = self
            .current_center
            .as_ref()
            .filter(|turn| *turn != dc && !self.waiting_and_out.contains(&node));
        if let Some(turn) = turn {
            return Some(HoldReason::DataCenterFirst(turn.clone()));
        }
        self.policy.strategy.rule().hold_reason(node, self).or_else(|| self.concurrency_hold())
    }

    fn concurrency_hold(&self) -> Option<HoldReason> {
        let limit = self.policy.concurrency_limit()?;
        if self.busy.len() >= limit as usize {
            return Some(match self.policy.stage_concurrency == Some(limit) {
                true => HoldReason::StageConcurrency(limit),
                false => HoldReason::Concurrency(limit),
            });
        }
        let (after, until) = self.pausing.iter().copied().min_by_key(|(_, until)| *until)?;
        (self.busy.len() + self.pausing.len() >= limit as usize)
            .then_some(HoldReason::Pause { after, until })
    }

    /// Whether two nodes are in one data center.
    pub(super) fn same_center(&self, a: NodeId, b: NodeId) -> bool {
        self.topology.node(a).data_center == self.topology.node(b).data_center
    }
}
