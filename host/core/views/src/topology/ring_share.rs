//! Computes the positions of tokens on the ring, and each node's share of it.
use quorate_ring::{DataCenter, NodeId, NodeMode, Token, Topology};
use std::collections::BTreeMap;

/// Returns the tokens that a data center's nodes own, ascending. A joining node owns none yet; a
/// node that is being replaced still owns its tokens.
pub(crate) fn dc_tokens<'a>(topology: &'a Topology, dc: &DataCenter) -> Vec<(&'a Token, NodeId)> {
    let owner = |shown: NodeId| {
        let replaced = topology.ring.replaced().iter().find(|r| r.by == shown);
        let owner = replaced.map_or(shown, |replacement| replacement.dead);
        let joins = replaced.is_none() && topology.node(owner).status.mode == NodeMode::Joining;
        (!joins && topology.node(owner).data_center == *dc).then_some(owner)
    };
    let owned = topology.ring.owned().iter();
    owned.filter_map(|(token, shown)| Some((token, owner(*shown)?))).collect()
}

/// Returns the positions of these tokens on the ring, from 0 to 1, or `None` if the partitioner's
/// tokens have no distance.
pub(crate) fn token_positions(owned: &[(&Token, NodeId)]) -> Option<Vec<f64>> {
    let position = |(token, _): &(&Token, NodeId)| match token {
        // From -2^63 on.
        Token::Number(number) => Some((*number as f64 + 2_f64.powi(63)) / 2_f64.powi(64)),
        Token::Large(number) => Some(*number as f64 / 2_f64.powi(127)),
        Token::Bytes(_) => None,
    };
    owned.iter().map(position).collect()
}

/// Returns each owner's part of the data center's ring, measured between the tokens of that data
/// center's nodes. The parts add up to 1.
pub(super) fn shares(topology: &Topology, dc: &DataCenter) -> Option<BTreeMap<NodeId, f64>> {
    let owned = dc_tokens(topology, dc);
    let positions = token_positions(&owned)?;
    let mut shares = BTreeMap::new();
    let mut before = positions.last().map_or(0.0, |last| last - 1.0);
    for (position, (_, id)) in positions.into_iter().zip(owned) {
        *shares.entry(id).or_default() += position - before;
        before = position;
    }
    Some(shares)
}
