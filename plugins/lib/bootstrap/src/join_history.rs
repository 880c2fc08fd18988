//! The verdict on whether a node may have missed writes during its join.

/// The way in which a node that has joined got its data, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum JoinHistory {
    /// One process streamed all ranges.
    Uninterrupted,
    /// A later process streamed all ranges again. Members may have ignored it at first, as they do
    /// with an address that they have just dropped.
    StreamedAgain,
    /// A member learned of the join after the streams had begun, as it does after its own restart.
    KnownLate,
    /// Gossip was interrupted, and the logs do not show whether a member dropped the node.
    MayBeDropped,
    /// A later process may have skipped ranges, whose newer writes only the former replicas have.
    MayHaveSkipped,
    /// A member dropped the node from its gossip, and wrote only to the former replicas meanwhile.
    Dropped,
}
