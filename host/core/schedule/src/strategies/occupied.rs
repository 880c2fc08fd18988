//! Who runs at one moment, and what holds the others back before the guard is asked: the operator's
//! limits and the strategy.
use crate::{GateFailure, Guard, NodeRun, Phase, Policy, Proposed, Reason};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{DataCenter, NodeId, Topology};

/// Nodes that strategy `topology` keeps apart from those that start, counted per replica set.
#[derive(Clone, Debug, Default)]
pub(crate) struct Apart {
    nodes: BTreeSet<NodeId>,
    in_set: Vec<u16>,
}

impl Apart {
    /// Replaces the nodes.
    fn update(&mut self, guard: &Guard, wanted: &BTreeSet<NodeId>) {
        self.in_set.resize(guard.set_count(), 0);
        let left: Vec<NodeId> = self.nodes.difference(wanted).copied().collect();
        for node in left {
            self.nodes.remove(&node);
            for set in guard.sets.of(node) {
                self.in_set[*set as usize] -= 1;
            }
        }
        for node in wanted {
            self.enter(guard, *node);
        }
    }

    fn enter(&mut self, guard: &Guard, node: NodeId) {
        if self.nodes.insert(node) {
            for set in guard.sets.of(node) {
                self.in_set[*set as usize] += 1;
            }
        }
    }

    /// Whether a replica set holds any of the nodes.
    pub(super) fn has_any_of(&self, set: u32) -> bool {
        self.in_set[set as usize] > 0
    }

    /// Whether the node is one of them.
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }
}

/// What is occupied at one moment.
pub(crate) struct Occupied<'a> {
    topology: &'a Topology,
    policy: &'a Policy,
    pub(super) guard: &'a Guard,
    /// Running, unconfirmed or out.
    pub(super) busy: BTreeSet<NodeId>,
    /// Waiting, and not back since an earlier attempt. They wait for no turn: those whose turn it
    /// is may wait for them.
    pub(super) left_out: BTreeSet<NodeId>,
    /// Confirmed, within `--node-done-pause`, with its end.
    pub(super) pausing: Vec<(NodeId, u64)>,
    /// Busy and pausing nodes.
    pub(super) apart: &'a mut Apart,
    /// With data centers in turn: the one whose turn it is.
    turn: Option<DataCenter>,
    /// Strategy `component`: the group whose turn it is, counted from 1, and each node's. 0: nodes
    /// of an earlier answer.
    pub(super) groups: Option<(usize, BTreeMap<NodeId, usize>, &'a Proposed)>,
}

impl<'a> Occupied<'a> {
    pub(crate) fn new(
        topology: &'a Topology,
        policy: &'a Policy,
        guard: &'a Guard,
        nodes: &BTreeMap<NodeId, NodeRun>,
        proposed: Option<&'a Proposed>,
        apart: &'a mut Apart,
        now: u64,
    ) -> Self {
        let active = |phase: Phase| matches!(phase, Phase::Running | Phase::Confirming);
        // One that is to be tried again is out, and must not be in its own way; the guard counts
        // it.
        let is_busy = |run: &NodeRun| active(run.phase) || run.out && run.phase != Phase::Waiting;
        let busy = nodes.iter().filter(|(_, run)| is_busy(run)).map(|(id, _)| *id);
        // As far as a round of this run has shown: the journal may have it out long after it serves
        // again.
        let is_seen = |run: &NodeRun| match &run.gate {
            None | Some(GateFailure::NoRound(_)) => false,
            Some(_) => true,
        };
        // One that no round is asked about any more stays out until it runs.
        let is_left_out = |run: &NodeRun| {
            run.out && run.phase == Phase::Waiting && (run.stays_out || is_seen(run))
        };
        let left_out = nodes.iter().filter(|(_, run)| is_left_out(run)).map(|(id, _)| *id);
        let ends = |run: &NodeRun| {
            // The clock may have been set back since.
            let ended = run.confirmed_at.or(run.ended_at).filter(|at| *at <= now)?;
            Some(ended + policy.node_done_pause_ms)
        };
        let pausing: Vec<(NodeId, u64)> = nodes
            .iter()
            .filter(|(_, run)| matches!(run.phase, Phase::Done | Phase::Skipped))
            .filter(|(_, run)| run.attempt > 0)
            .filter_map(|(id, run)| Some((*id, ends(run)?)))
            .filter(|(_, end)| *end > now)
            .collect();
        let open = |id: &NodeId| {
            nodes.get(id).is_some_and(|run| run.phase == Phase::Waiting || active(run.phase))
        };
        let group_of = |proposed: &'a Proposed| {
            let numbered = (1..).zip(&proposed.groups);
            let of: BTreeMap<NodeId, usize> = numbered
                .flat_map(|(i, group)| group.nodes.iter().map(move |id| (*id, i)))
                .collect();
            // Nodes of an earlier answer are a group before the first.
            let earlier = !policy.strategy_is_dynamic
                && nodes.iter().any(|(id, run)| active(run.phase) && !of.contains_key(id));
            let turn = proposed.groups.iter().position(|group| group.nodes.iter().any(open));
            let turn = if earlier { 0 } else { turn.unwrap_or(proposed.groups.len()) + 1 };
            (turn, of, proposed)
        };
        let groups = proposed.map(group_of);
        // Data centers take turns within a group.
        let in_turn = |id: &&NodeId| {
            let runs = nodes.get(*id).is_some_and(|run| active(run.phase));
            groups.as_ref().is_none_or(|(turn, of, _)| runs || of.get(*id) == Some(turn))
        };
        let turn = || {
            let center = |id: &NodeId| &topology.node(*id).data_center;
            nodes.keys().filter(|id| open(id)).filter(in_turn).map(center).min().cloned()
        };
        let turn = if policy.dc_parallel { None } else { turn() };
        let busy: BTreeSet<NodeId> = busy.collect();
        if policy.strategy.rule().keeps_neighbours_apart() {
            let pausing = pausing.iter().map(|(id, _)| *id);
            apart.update(guard, &busy.iter().copied().chain(pausing).collect());
        }
        let left_out = left_out.collect();
        Self { topology, policy, guard, busy, left_out, pausing, apart, turn, groups }
    }

    /// A node was admitted.
    pub(crate) fn occupy(&mut self, node: NodeId) {
        self.busy.insert(node);
        if self.policy.strategy.rule().keeps_neighbours_apart() {
            self.apart.enter(self.guard, node);
        }
    }

    /// What holds the node back, whatever the guard says.
    pub(crate) fn holds(&self, node: NodeId) -> Option<Reason> {
        let dc = &self.topology.node(node).data_center;
        let turn = self.turn.as_ref().filter(|turn| *turn != dc && !self.left_out.contains(&node));
        if let Some(turn) = turn {
            return Some(Reason::DataCenterFirst(turn.clone()));
        }
        self.policy.strategy.rule().holds(node, self).or_else(|| self.concurrency())
    }

    fn concurrency(&self) -> Option<Reason> {
        let limit = self.policy.concurrency()?;
        if self.busy.len() >= limit as usize {
            return Some(Reason::Concurrency(limit));
        }
        let (after, until) = self.pausing.iter().copied().min_by_key(|(_, until)| *until)?;
        (self.busy.len() + self.pausing.len() >= limit as usize)
            .then_some(Reason::Pause { after, until })
    }

    /// Whether two nodes are in one data center.
    pub(super) fn same_center(&self, a: NodeId, b: NodeId) -> bool {
        self.topology.node(a).data_center == self.topology.node(b).data_center
    }
}
