//! Ranges whose replicas are told in two ways.
use crate::{KeyspaceName, NodeId, Replication};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Ranges of a keyspace whose replicas are told in two ways. Which one is true isn't known, so both
/// count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Doubt {
    /// The keyspace that was asked for.
    pub keyspace: KeyspaceName,
    /// Its replication: others that have it are as doubtful.
    pub replication: Replication,
    /// The ranges in question, at least one.
    pub ranges: Vec<DoubtfulRange>,
}

/// One such range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DoubtfulRange {
    /// Places in [`TokenRing::owned`](crate::TokenRing::owned): start, exclusive, and end,
    /// inclusive.
    pub range: (u32, u32),
    /// Its replicas as `describering` shows them, sorted.
    pub described: Vec<NodeId>,
    /// Its replicas as they follow from the tokens, sorted.
    pub computed: Vec<NodeId>,
}

impl Doubt {
    pub(crate) fn renumber(&mut self, number: impl Fn(&mut NodeId)) {
        for range in &mut self.ranges {
            for list in [&mut range.described, &mut range.computed] {
                list.iter_mut().for_each(&number);
                list.sort_unstable();
            }
        }
    }
}
