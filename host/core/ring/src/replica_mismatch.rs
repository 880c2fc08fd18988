//! Ranges for which `describering` and the tokens give different replicas.
use crate::{KeyspaceName, NodeId, Replication};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Ranges of a keyspace for which `describering` and the tokens give different replicas. It is not
/// known which is right, so both are guarded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaMismatch {
    /// The keyspace that was asked for.
    pub keyspace: KeyspaceName,
    /// Its replication. The mismatch applies to every keyspace that has it.
    pub replication: Replication,
    /// The ranges in question, at least one.
    pub ranges: Vec<MismatchedRange>,
}

/// One range with two different replica lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MismatchedRange {
    /// Indexes into [`TokenRing::owned`](crate::TokenRing::owned): start, exclusive, and end,
    /// inclusive.
    pub range: (u32, u32),
    /// Its replicas as `describering` shows them, sorted.
    pub described: Vec<NodeId>,
    /// Its replicas as they follow from the tokens, sorted.
    pub computed: Vec<NodeId>,
}

impl ReplicaMismatch {
    pub(crate) fn renumber(&mut self, number: impl Fn(&mut NodeId)) {
        for range in &mut self.ranges {
            for list in [&mut range.described, &mut range.computed] {
                list.iter_mut().for_each(&number);
                list.sort_unstable();
            }
        }
    }
}
