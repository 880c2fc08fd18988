//! [`RoundRequest`]: the nodes and data that a job wants the next round to query.
use crate::{Gauge, RoundQuery};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

/// The description of a round for the runner to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoundRequest {
    /// The nodes to query about the cluster.
    pub observers: Vec<NodeId>,
    /// The nodes to query about themselves: those that wait for confirmation.
    pub subjects: Vec<NodeId>,
    /// The subjects whose gates held in the last round. They get all queries at once; the others
    /// get further queries only once they report that they serve.
    pub steady: BTreeSet<NodeId>,
    /// The nodes that are about to start, whose gossip generation is read.
    pub starters: Vec<NodeId>,
    /// One observer is also asked for the generations of all nodes.
    pub reads_gossip: bool,
    /// The observers' views are needed in any case. If `false`, the observers need not be queried
    /// until a starting subject reports that it serves.
    pub needs_views: bool,
    /// The queries that the subjects' gates need.
    pub queries: BTreeSet<RoundQuery>,
    /// The gauges to measure when the observers are queried.
    pub gauges: BTreeSet<(NodeId, Gauge)>,
    /// How long to wait for late nodes.
    pub wait: RoundWait,
    /// The pause between two polls of a subject that start no JVM. `None` if the operator has set
    /// the pace.
    pub quick_pause_ms: Option<u64>,
}

/// How long a round waits for the remaining nodes once most have answered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RoundWait {
    /// A node could start now, so no node is waited for long.
    Minimal,
    /// Subjects and starters get no more time than observers. While a node waits for something that
    /// only a round can show, every second round is brief. A hanging node cannot delay these
    /// rounds, and a slow node has time in the others.
    Brief,
    /// Subjects and starters are waited for, until some node would gain from ending the round.
    #[default]
    Normal,
    /// Subjects and starters are waited for, even if some node would gain from ending the round.
    /// Used if some gave no answer in recent rounds in which none was healthy, or if a gauge was
    /// too slow.
    Long,
}

impl RoundWait {
    /// Returns `true` if single nodes get less time than nodetool's timeout.
    pub fn is_short(self) -> bool {
        matches!(self, Self::Minimal | Self::Brief)
    }
}
