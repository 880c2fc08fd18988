//! Divides the current ring into pieces, each with the node that had to repair it when the stage
//! began. A change of the ring thus neither adds work to a stage nor drops any.
use quorate_ring::{NodeId, Replication, Token, TokenRange, Topology};
use std::collections::{BTreeMap, BTreeSet};

/// Tokens that lie in one range of the stage's first ring, and in one of the current ring.
pub(super) struct Piece {
    pub(super) start: Token,
    pub(super) end: Token,
    /// The primary replica in the stage's first ring.
    pub(super) owner: NodeId,
    /// The current replicas.
    pub(super) replicas: Vec<NodeId>,
    /// A node to which the piece is moving.
    pub(super) pending: Option<NodeId>,
}

/// The pieces of one replication that have at least two replicas.
pub(super) struct RangeOwners {
    pieces: Vec<Piece>,
    /// Per node, the indexes of the pieces that it both owns and holds as a replica.
    kept: BTreeMap<NodeId, Vec<usize>>,
    /// The indexes of the pieces that their owner no longer holds.
    moved: Vec<usize>,
}

/// The rings to compare.
pub(super) struct StageRings<'a> {
    pub(super) first: &'a Topology,
    pub(super) current: &'a Topology,
    /// The number of nodes at the job's creation. A later node is no target, so it owns nothing.
    pub(super) founders: usize,
}

/// Returns the ranges by their ends, with only the replicas in `center` if there is one.
fn placed(topology: &Topology, replication: &Replication, center: Option<&str>) -> Vec<TokenRange> {
    let is_inside =
        |id: &NodeId| center.is_none_or(|name| topology.node(*id).data_center.as_str() == name);
    let mut ranges = topology.ranges(replication);
    for range in &mut ranges {
        range.natural.retain(is_inside);
        range.pending.retain(is_inside);
    }
    ranges.sort_by(|a, b| a.end.cmp(&b.end));
    ranges
}

fn containing<'a>(ranges: &'a [TokenRange], token: &Token) -> Option<&'a TokenRange> {
    ranges.get(ranges.partition_point(|range| range.end < *token)).or(ranges.first())
}

impl StageRings<'_> {
    /// Returns the owner of the range's end token if that is a replica, else the first replica.
    fn primary(&self, range: &TokenRange) -> Option<NodeId> {
        let tokens = self.first.ring.owned();
        let index = tokens.binary_search_by(|(token, _)| token.cmp(&range.end)).ok();
        let holder = index.map(|index| tokens[index].1).filter(|id| range.natural.contains(id));
        holder
            .into_iter()
            .chain(range.natural.iter().copied())
            .find(|id| id.index() < self.founders)
    }
}

impl RangeOwners {
    pub(super) fn new(
        rings: &StageRings<'_>,
        replication: &Replication,
        center: Option<&str>,
    ) -> Self {
        let first = placed(rings.first, replication, center);
        let current = placed(rings.current, replication, center);
        let cuts: BTreeSet<&Token> = first.iter().chain(&current).map(|it| &it.end).collect();
        let mut all = Self { pieces: Vec::new(), kept: BTreeMap::new(), moved: Vec::new() };
        for (start, end) in cuts.last().into_iter().chain(&cuts).zip(&cuts) {
            let owner = containing(&first, end).and_then(|range| rings.primary(range));
            let now = containing(&current, end).filter(|range| range.natural.len() > 1);
            let (Some(owner), Some(now)) = (owner, now) else { continue };
            match now.natural.contains(&owner) {
                true => all.kept.entry(owner).or_default().push(all.pieces.len()),
                false => all.moved.push(all.pieces.len()),
            }
            let (start, end) = ((*start).clone(), (*end).clone());
            let (replicas, pending) = (now.natural.clone(), now.pending.first().copied());
            all.pieces.push(Piece { start, end, owner, replicas, pending });
        }
        all
    }

    /// Returns the pieces that the node owns and still holds.
    pub(super) fn kept_by(&self, node: NodeId) -> impl Iterator<Item = &Piece> {
        self.kept.get(&node).into_iter().flatten().map(|index| &self.pieces[*index])
    }

    /// Returns the pieces of which the node is a replica.
    pub(super) fn held_by(&self, node: NodeId) -> impl Iterator<Item = &Piece> {
        self.pieces.iter().filter(move |piece| piece.replicas.contains(&node))
    }

    /// Returns the pieces that their owner no longer holds.
    pub(super) fn moved(&self) -> impl Iterator<Item = &Piece> {
        self.moved.iter().map(|index| &self.pieces[*index])
    }
}
