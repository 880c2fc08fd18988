//! Replica sets: which nodes hold a range together.
use crate::{
    DataCenter, NodeId, Replication, ReplicationFactor, Token, Topology,
    hashing::WordHasher,
    placement::{PlacedRange, PlacementScope, RangeBoundaries, for_each_range, placement_scopes},
};
use alloc::{vec, vec::Vec};
use core::hash::Hasher as _;

/// One token range and the nodes that hold it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenRange {
    /// Exclusive start.
    pub start: Token,
    /// Inclusive end.
    pub end: Token,
    /// The replicas, nearest first; within a data center the transient ones last.
    pub natural: Vec<NodeId>,
    /// Those of them that are transient.
    pub transient: Vec<NodeId>,
    /// Nodes that will hold the range once all joins and decommissions have finished.
    pub pending: Vec<NodeId>,
}

/// The distinct replica sets of a placement. Ranges that the same nodes hold are one set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaSets {
    /// The members of all sets: per set full replicas, transient ones, pending ones, each sorted.
    members: Vec<NodeId>,
    bounds: Vec<SetBounds>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SetBounds {
    begin: u32,
    full: u16,
    transient: u16,
    pending: u16,
    range: (u32, u32),
}

/// One replica set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaSet<'a> {
    /// Replicas that hold the data in full.
    pub full: &'a [NodeId],
    /// Transient replicas.
    pub transient: &'a [NodeId],
    /// Nodes that will hold the range.
    pub pending: &'a [NodeId],
    /// One of its ranges, as indexes into [`TokenRing::owned`](crate::TokenRing::owned); the start
    /// is exclusive.
    pub range: (u32, u32),
}

impl ReplicaSet<'_> {
    /// The replicas, full and transient.
    pub fn natural(&self) -> impl Iterator<Item = NodeId> {
        self.full.iter().chain(self.transient).copied()
    }
}

impl ReplicaSets {
    /// How many there are.
    pub fn len(&self) -> usize {
        self.bounds.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.bounds.is_empty()
    }

    /// The set with this number.
    ///
    /// # Panics
    /// If there is none.
    #[inline]
    pub fn get(&self, number: usize) -> ReplicaSet<'_> {
        let bounds = self.bounds[number];
        let begin = bounds.begin as usize;
        let transient = begin + bounds.full as usize;
        let pending = transient + bounds.transient as usize;
        let end = pending + bounds.pending as usize;
        ReplicaSet {
            full: &self.members[begin..transient],
            transient: &self.members[transient..pending],
            pending: &self.members[pending..end],
            range: bounds.range,
        }
    }

    /// All of them.
    pub fn iter(&self) -> impl Iterator<Item = ReplicaSet<'_>> {
        (0..self.len()).map(|number| self.get(number))
    }

    /// Adds a set without checking for duplicates.
    pub fn push(
        &mut self,
        natural: &[NodeId],
        transient: &[NodeId],
        pending: &[NodeId],
        range: (u32, u32),
    ) {
        let begin = self.members.len();
        for id in natural.iter().filter(|id| !transient.contains(id)) {
            self.insert_sorted(begin, *id);
        }
        let full = self.members.len() - begin;
        transient.iter().for_each(|id| self.insert_sorted(begin + full, *id));
        pending.iter().for_each(|id| self.members.push(*id));
        self.bounds.push(SetBounds {
            begin: begin as u32,
            full: full as u16,
            transient: transient.len() as u16,
            pending: pending.len() as u16,
            range,
        });
    }

    /// Adds a member to the sorted ones from `begin` on. For a few nodes in random order, this is
    /// quicker than a sort, whose branches cannot be predicted.
    fn insert_sorted(&mut self, begin: usize, NodeId(mut carried): NodeId) {
        for NodeId(member) in &mut self.members[begin..] {
            (*member, carried) = (carried.min(*member), carried.max(*member));
        }
        self.members.push(NodeId(carried));
    }

    /// Keeps one of the sets that have the same members: the last that was added. Reverses the
    /// order.
    fn deduplicate(self) -> Self {
        const FREE: u32 = u32::MAX;
        // A hash table with linear probing, at most two thirds full. A slot has a kept set's number
        // in the bits of `mask`, and its hash in the others, which saves most comparisons.
        let mut slots = vec![FREE; (self.len() * 3 / 2 + 1).next_power_of_two()];
        let mask = slots.len() as u32 - 1;
        let mut sets = Self {
            members: Vec::with_capacity(self.members.len()),
            bounds: Vec::with_capacity(self.len()),
        };
        for (number, &bounds) in self.bounds.iter().enumerate().rev() {
            let members = self.members_of(number);
            let hash = hash_members(members);
            let is_same = |entry: u32| {
                let kept = (entry & mask) as usize;
                entry & !mask == hash & !mask
                    && sets.bounds[kept].full == bounds.full
                    && sets.bounds[kept].transient == bounds.transient
                    && sets.members_of(kept) == members
            };
            let mut slot = (hash & mask) as usize;
            while slots[slot] != FREE && !is_same(slots[slot]) {
                slot = (slot + 1) & mask as usize;
            }
            if slots[slot] != FREE {
                continue;
            }
            slots[slot] = (hash & !mask) | sets.len() as u32;
            sets.bounds.push(SetBounds { begin: sets.members.len() as u32, ..bounds });
            sets.members.extend_from_slice(members);
        }
        sets
    }

    fn members_of(&self, number: usize) -> &[NodeId] {
        let bounds = self.bounds[number];
        let count = bounds.full + bounds.transient + bounds.pending;
        &self.members[bounds.begin as usize..bounds.begin as usize + count as usize]
    }
}

fn hash_members(members: &[NodeId]) -> u32 {
    let mut hasher = WordHasher::default();
    members.iter().for_each(|id| hasher.write_u64(id.0.into()));
    hasher.finish() as u32
}

impl Topology {
    /// The replica sets within one data center of a keyspace that has this factor there. Under
    /// NetworkTopologyStrategy they depend on nothing else, so that all such keyspaces share them.
    pub fn local_sets(&self, data_center: &DataCenter, factor: ReplicationFactor) -> ReplicaSets {
        self.sets(&[PlacementScope { data_center: Some(data_center.clone()), factor }])
    }

    /// The replica sets of a replication over the whole cluster. Under EverywhereStrategy one set
    /// per cluster, under LocalStrategy and MetaStrategy none.
    pub fn cluster_sets(&self, replication: &Replication) -> ReplicaSets {
        if *replication == Replication::Everywhere {
            return self.everywhere_sets(None);
        }
        self.sets(&placement_scopes(replication))
    }

    /// The one replica set of EverywhereStrategy: every node, of one data center or of all.
    pub fn everywhere_sets(&self, data_center: Option<&DataCenter>) -> ReplicaSets {
        let here = |id: &NodeId| {
            !self.gone.contains(id)
                && data_center.is_none_or(|dc| self.node(*id).data_center == *dc)
        };
        let joins = |id: &NodeId| self.node(*id).status.mode == crate::NodeMode::Joining;
        let (pending, natural): (Vec<_>, Vec<_>) = self.ids().filter(here).partition(joins);
        let mut sets = ReplicaSets::default();
        if !natural.is_empty() {
            let last = self.ring.owned().len().saturating_sub(1) as u32;
            sets.push(&natural, &[], &pending, (last, last));
        }
        sets
    }

    fn sets(&self, parts: &[PlacementScope]) -> ReplicaSets {
        let mut sets = ReplicaSets::default();
        for_each_range(self, parts, RangeBoundaries::ReplicaTokens, |placed| {
            sets.push(placed.natural, placed.transient, placed.pending, placed.range);
        });
        sets.deduplicate()
    }

    /// Every range of a replication in ring order; none where placement doesn't follow the tokens
    /// (EverywhereStrategy, LocalStrategy, MetaStrategy).
    pub fn ranges(&self, replication: &Replication) -> Vec<TokenRange> {
        let mut ranges = vec![];
        for_each_range(
            self,
            &placement_scopes(replication),
            RangeBoundaries::AllTokens,
            |placed: PlacedRange<'_>| {
                let token = |index: u32| self.ring.owned()[index as usize].0.clone();
                ranges.push(TokenRange {
                    start: token(placed.range.0),
                    end: token(placed.range.1),
                    natural: placed.natural.to_vec(),
                    transient: placed.transient.to_vec(),
                    pending: placed.pending.to_vec(),
                });
            },
        );
        ranges.reverse();
        ranges
    }
}
