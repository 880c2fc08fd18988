//! What a node does for other nodes: hints, repairs, streams. nodetool and CQL show the same.
use std::collections::BTreeMap;

/// The id of every stream.
pub(crate) const STREAM_ID: &str = "05e98fe0-0016-11f2-a94d-dbe86846c616";

/// The thread pools that a node shows.
pub(crate) const POOLS: [&str; 7] = [
    "CompactionExecutor",
    "GossipStage",
    "HintsDispatcher",
    "MutationStage",
    "Native-Transport-Requests",
    "ReadStage",
    "ValidationExecutor",
];

/// The chores of one node. Only a test ends a chore; a restart doesn't.
#[derive(Debug, Default)]
pub(crate) struct Chores {
    /// The number of hint files for each target.
    pub(crate) hints: BTreeMap<usize, usize>,
    pub(crate) repairing: bool,
    /// The operation that the node streams for.
    pub(crate) streaming: Option<String>,
}
