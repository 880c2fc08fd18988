//! Which targets can't run together.
use crate::{Guard, Policy};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};
use quorate_ring::{KeyspaceName, NodeId, Topology};

/// Which targets can't run together, one bit a pair: members of a set that bears one of them out.
pub(crate) struct Conflicts {
    nodes: Vec<NodeId>,
    place: BTreeMap<NodeId, usize>,
    /// Words of a row.
    words: usize,
    bits: Vec<u64>,
}

impl Conflicts {
    pub(crate) fn new(
        topology: &Topology,
        guard: &Guard,
        policy: &Policy,
        targets: &BTreeSet<NodeId>,
    ) -> Self {
        let nodes: Vec<NodeId> = targets.iter().copied().collect();
        let words = nodes.len().div_ceil(64);
        let place = nodes.iter().enumerate().map(|(place, id)| (*id, place)).collect();
        let mut conflicts = Self { bits: vec![0; words * nodes.len()], nodes, place, words };
        let apart = policy.strategy.rule().keeps_neighbours_apart();
        if !apart && !policy.guards() {
            return conflicts;
        }
        let mut places = vec![usize::MAX; topology.nodes.len()];
        for (id, place) in &conflicts.place {
            places[id.index()] = *place;
        }
        for set in guard.sets.numbers() {
            let head = guard.sets.head(set);
            let bears_one = head.members() <= head.need + 1;
            if !apart && !bears_one {
                continue;
            }
            let members = guard.sets.members(set);
            for (i, a) in members.iter().enumerate() {
                for b in &members[i + 1..] {
                    let near = bears_one && policy.guards()
                        || topology.node(*a).data_center == topology.node(*b).data_center;
                    let (a, b) = (places[a.index()], places[b.index()]);
                    if near && a != usize::MAX && b != usize::MAX && a != b {
                        conflicts.bits[a * words + b / 64] |= 1 << (b % 64);
                        conflicts.bits[b * words + a / 64] |= 1 << (a % 64);
                    }
                }
            }
        }
        conflicts
    }

    fn row(&self, place: usize) -> &[u64] {
        &self.bits[place * self.words..(place + 1) * self.words]
    }

    fn has(&self, a: usize, b: usize) -> bool {
        self.row(a)[b / 64] & (1 << (b % 64)) != 0
    }

    /// Nodes any two of which can't run together: as many as a greedy search finds.
    pub(crate) fn clique(&self, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        const STARTS: usize = 32;
        let mut by_degree: Vec<(u32, usize)> = nodes
            .iter()
            .filter_map(|id| self.place.get(id))
            .map(|place| (self.row(*place).iter().map(|word| word.count_ones()).sum(), *place))
            .collect();
        by_degree.sort_unstable_by(|a, b| b.cmp(a));
        let mut best: Vec<usize> = Vec::new();
        for start in 0..by_degree.len().min(STARTS) {
            let mut clique = vec![by_degree[start].1];
            for (_, place) in &by_degree {
                if clique.iter().all(|member| member != place && self.has(*member, *place)) {
                    clique.push(*place);
                }
            }
            if clique.len() > best.len() {
                best = clique;
            }
        }
        best.into_iter().map(|place| self.nodes[place]).collect()
    }

    /// A keyspace that keeps two of these nodes apart.
    pub(crate) fn keyspace(&self, guard: &Guard, nodes: &[NodeId]) -> KeyspaceName {
        let shared = nodes.first().zip(nodes.get(1)).and_then(|(a, b)| {
            guard.sets.of(*a).iter().find(|set| guard.sets.members(**set).contains(b))
        });
        shared.map_or_else(
            || KeyspaceName::new(""),
            |set| guard.sets.family(*set).keyspaces[0].clone(),
        )
    }

    /// Colour after colour, the largest first: DSATUR (Brélaz 1979) gives each colour to nodes that
    /// can run together.
    pub(crate) fn by_colour(&self, order: &[NodeId]) -> Vec<NodeId> {
        let count = self.nodes.len();
        let degree: Vec<u32> =
            (0..count).map(|p| self.row(p).iter().map(|word| word.count_ones()).sum()).collect();
        let mut seen: Vec<BTreeSet<usize>> = vec![BTreeSet::new(); count];
        let mut classes: Vec<Vec<NodeId>> = Vec::new();
        // Equals are taken in the given order.
        let mut open: Vec<usize> = order.iter().map(|id| self.place[id]).collect();
        while !open.is_empty() {
            let rank = |place: &usize| (seen[*place].len(), degree[*place]);
            let mut next = 0;
            for (i, place) in open.iter().enumerate() {
                if rank(place) > rank(&open[next]) {
                    next = i;
                }
            }
            let place = open.remove(next);
            let free = (0..).find(|c| !seen[place].contains(c)).unwrap_or(classes.len());
            if free == classes.len() {
                classes.push(Vec::new());
            }
            classes[free].push(self.nodes[place]);
            for other in open.iter().copied().filter(|other| self.has(place, *other)) {
                seen[other].insert(free);
            }
        }
        classes.sort_by_key(|class| core::cmp::Reverse(class.len()));
        classes.concat()
    }
}
