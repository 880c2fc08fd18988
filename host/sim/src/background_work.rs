//! A node's background work: hints, repairs and streams. nodetool, JMX and CQL show the same.
use std::collections::BTreeMap;

/// The id of every stream.
pub(crate) const STREAM_ID: &str = "05e98fe0-0016-11f2-a94d-dbe86846c616";

/// The id of a bootstrap that has nothing to stream.
pub(crate) const EMPTY_PLAN_ID: &str = "84c30ca0-0440-11f2-983c-df4eb99357cb";

/// The number of files in every stream session.
pub(crate) const SESSION_FILES: u64 = 12;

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

/// The background work of one node. Only a test ends it; a restart doesn't.
#[derive(Debug, Default)]
pub(crate) struct BackgroundWork {
    /// The number of hint files for each target.
    pub(crate) hints: BTreeMap<usize, usize>,
    pub(crate) repairing: bool,
    /// The operation that the node streams for.
    pub(crate) streaming: Option<String>,
}
