//! The pace of polls that start no JVM on the nodes.

const MIN_PAUSE_MS: u64 = 250;

/// The pause for each node that an answer describes. From 200 nodes on, it reaches the usual 2 s.
pub(crate) const PAUSE_PER_NODE_MS: u64 = 10;

/// Returns the pause after a cheap poll whose answer describes this many nodes. The caller limits
/// it to the usual pause.
///
/// The pause lengthens a long wait by a hundredth. Polls take at most a fifth of the time, which
/// also slows those that have needed nodetool after all.
pub fn quick_pause_ms(waited_ms: u64, duration_ms: u64, nodes: usize) -> u64 {
    MIN_PAUSE_MS.max(waited_ms / 100).max(4 * duration_ms).max(PAUSE_PER_NODE_MS * nodes as u64)
}
