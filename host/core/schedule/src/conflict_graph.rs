//! The graph of targets that cannot run together, used to order targets and to bound waves.
use crate::{Guard, Policy};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};
use quorate_ring::{KeyspaceName, NodeId, Topology};

/// A bit matrix of the targets that cannot run together: members of a replica set that tolerates
/// only one outage.
pub(crate) struct ConflictGraph {
    nodes: Vec<NodeId>,
    index_of: BTreeMap<NodeId, usize>,
    /// The number of `u64` words in a row.
    words_per_row: usize,
    bits: Vec<u64>,
}

impl ConflictGraph {
    pub(crate) fn new(
        topology: &Topology,
        guard: &Guard,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
    ) -> Self {
        let nodes: Vec<NodeId> = targets.iter().copied().collect();
        let words_per_row = nodes.len().div_ceil(64);
        let index_of = nodes.iter().enumerate().map(|(index_of, id)| (*id, index_of)).collect();
        let mut conflicts =
            Self { bits: vec![0; words_per_row * nodes.len()], nodes, index_of, words_per_row };
        let apart = policy.strategy.rule().keeps_neighbours_apart();
        if !apart && !policy.is_guarded() {
            return conflicts;
        }
        let mut indices = vec![usize::MAX; topology.nodes.len()];
        for (id, index_of) in &conflicts.index_of {
            indices[id.index()] = *index_of;
        }
        for set in guard.sets.ids() {
            let head = guard.sets.header(set);
            let tolerates_one = head.member_count() <= head.required + 1;
            if !apart && !tolerates_one {
                continue;
            }
            let members = guard.sets.members(set);
            for (i, a) in members.iter().enumerate() {
                for b in &members[i + 1..] {
                    let near = tolerates_one && policy.is_guarded()
                        || topology.node(*a).data_center == topology.node(*b).data_center;
                    let (a, b) = (indices[a.index()], indices[b.index()]);
                    if near && a != usize::MAX && b != usize::MAX && a != b {
                        conflicts.bits[a * words_per_row + b / 64] |= 1 << (b % 64);
                        conflicts.bits[b * words_per_row + a / 64] |= 1 << (a % 64);
                    }
                }
            }
        }
        conflicts
    }

    fn row(&self, index: usize) -> &[u64] {
        &self.bits[index * self.words_per_row..(index + 1) * self.words_per_row]
    }

    fn has_edge(&self, a: usize, b: usize) -> bool {
        self.row(a)[b / 64] & (1 << (b % 64)) != 0
    }

    /// Returns nodes of which no two can run together, as many as a greedy search finds.
    pub(crate) fn clique(&self, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        const STARTS: usize = 32;
        let mut by_degree: Vec<(u32, usize)> = nodes
            .iter()
            .filter_map(|id| self.index_of.get(id))
            .map(|index| (self.row(*index).iter().map(|word| word.count_ones()).sum(), *index))
            .collect();
        by_degree.sort_unstable_by(|a, b| b.cmp(a));
        let mut best: Vec<usize> = Vec::new();
        for start in 0..by_degree.len().min(STARTS) {
            let mut clique = vec![by_degree[start].1];
            for (_, index) in &by_degree {
                if clique.iter().all(|member| member != index && self.has_edge(*member, *index)) {
                    clique.push(*index);
                }
            }
            if clique.len() > best.len() {
                best = clique;
            }
        }
        best.into_iter().map(|index| self.nodes[index]).collect()
    }

    /// Returns a keyspace that keeps the first two of these nodes apart.
    pub(crate) fn shared_keyspace(&self, guard: &Guard, nodes: &[NodeId]) -> KeyspaceName {
        let shared = nodes.first().zip(nodes.get(1)).and_then(|(a, b)| {
            guard.sets.containing(*a).iter().find(|set| guard.sets.members(**set).contains(b))
        });
        shared.map_or_else(
            || KeyspaceName::new(""),
            |set| guard.sets.group(*set).keyspaces[0].clone(),
        )
    }

    /// Orders the nodes by colour, largest colour first. DSATUR (Brélaz 1979) gives one colour to
    /// nodes that can run together.
    pub(crate) fn order_by_colour(&self, order: &[NodeId]) -> Vec<NodeId> {
        let count = self.nodes.len();
        let degree: Vec<u32> =
            (0..count).map(|p| self.row(p).iter().map(|word| word.count_ones()).sum()).collect();
        let mut seen: Vec<BTreeSet<usize>> = vec![BTreeSet::new(); count];
        let mut classes: Vec<Vec<NodeId>> = Vec::new();
        // Ties are broken by the given order.
        let mut open: Vec<usize> = order.iter().map(|id| self.index_of[id]).collect();
        while !open.is_empty() {
            let rank = |index: &usize| (seen[*index].len(), degree[*index]);
            let mut next = 0;
            for (i, index) in open.iter().enumerate() {
                if rank(index) > rank(&open[next]) {
                    next = i;
                }
            }
            let index = open.remove(next);
            let free = (0..).find(|c| !seen[index].contains(c)).unwrap_or(classes.len());
            if free == classes.len() {
                classes.push(Vec::new());
            }
            classes[free].push(self.nodes[index]);
            for other in open.iter().copied().filter(|other| self.has_edge(index, *other)) {
                seen[other].insert(free);
            }
        }
        classes.sort_by_key(|class| core::cmp::Reverse(class.len()));
        classes.concat()
    }
}
