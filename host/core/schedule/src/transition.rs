//! What changes a job. Transitions are journalled; applying them in order gives the job again.
use crate::{GateFailure, Instructed, Outcome, Phase, Proposed, Reason, StopCause, Suspicion};
use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
};
use quorate_ring::{MapChange, NodeId, NodeStatus, Topology};
use serde::{Deserialize, Serialize};

/// A transition that can't follow those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{transition}` is told of node {}, which {}", node.0, place(*phase))]
pub struct IllegalTransition {
    /// What is told, as it is journalled.
    pub transition: &'static str,
    /// The node.
    pub node: NodeId,
    /// Where the node was; absent where it is no target.
    pub phase: Option<Phase>,
}

fn place(phase: Option<Phase>) -> String {
    phase.map_or("is no target".into(), |phase| format!("was {} then", phase.word()))
}

/// One change of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Transition {
    /// A runner took the job up: at its creation and at every `continue`.
    TakenUp {
        /// `--stop-after` of this run; where it goes on, so many more.
        stop_after: Option<u32>,
        /// The run before goes on, in another process: what bounds it counts on.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        same_run: bool,
    },
    /// The next stage begins. The nodes of the stage before are forgotten, but for those that have
    /// failed or are out.
    StageBegun {
        /// Whom its selector gave.
        nodes: BTreeSet<NodeId>,
    },
    /// Nothing is left of the present stage, and no failure in it holds the next one.
    StageEnded,
    /// A stage for one node, or for a few, is tried on another.
    Elsewhere {
        /// The node that was left out; or that has failed, and counts as skipped from now on.
        node: NodeId,
        /// The other one.
        other: NodeId,
    },
    /// The node is started. Journalled before anything reaches it.
    Started {
        /// The node.
        node: NodeId,
        /// 1 for the first attempt.
        attempt: u32,
        /// The node's gossip generation before the command (seconds since 1970, as Cassandra chose
        /// it at its start); absent where it was down, or where nobody wants to know.
        generation: Option<u64>,
    },
    /// The node's start came to nothing: writing it down took so long that the round which allowed
    /// it was old by then. Nothing has reached the node in this attempt; it waits, and is out only
    /// if it was before.
    PutBack {
        /// The node.
        node: NodeId,
    },
    /// A person wants the node run again, which failed or was skipped: it waits as those that were
    /// never started. What it
    /// has out stays out meanwhile.
    Retried {
        /// The node.
        node: NodeId,
    },
    /// The command ended on the node.
    Ended {
        /// The node.
        node: NodeId,
        /// How.
        outcome: Outcome,
    },
    /// Its gates held for long enough: it is no longer out.
    Confirmed {
        /// The node.
        node: NodeId,
    },
    /// The node's time is over; it has failed and stays out.
    TimedOut {
        /// The node.
        node: NodeId,
        /// The limit in milliseconds.
        limit_ms: u64,
        /// The gate that didn't hold, where the command itself had ended.
        gate: Option<GateFailure>,
    },
    /// A failed node's time is over too, or it isn't known what its command did: it is waited for
    /// no more and stays out.
    GivenUp {
        /// The node.
        node: NodeId,
    },
    /// A down target isn't run (`--ignore-down-nodes`).
    LeftDown {
        /// The node.
        node: NodeId,
    },
    /// A target isn't a node of the cluster any more.
    LeftCluster {
        /// The node.
        node: NodeId,
    },
    /// What the newest round shows of nodes that aren't well, where it changed.
    Looked {
        /// Whom some observer doesn't show as `UN`, with what it shows; absent: not at all.
        not_up: BTreeMap<NodeId, Option<NodeStatus>>,
        /// Those of them that every observer shows as down.
        down: BTreeSet<NodeId>,
    },
    /// Who is under suspicion changed.
    Suspected {
        /// The nodes that count as out by a sign of the lookout alone.
        nodes: BTreeMap<NodeId, Suspicion>,
    },
    /// The cluster was read anew; nodes keep their numbers. The whole map: earlier versions wrote
    /// it so.
    Mapped(Box<Topology>),
    /// The cluster was read anew; nodes keep their numbers. What differs since the map before it.
    Remapped(Box<MapChange>),
    /// The strategy's component answered.
    Proposed(Proposed),
    /// What holds the first waiting node of a data center changed.
    Held {
        /// The node.
        node: NodeId,
        /// Why it waits.
        reason: Reason,
    },
    /// What keeps a node from being confirmed changed.
    Unconfirmed {
        /// The node.
        node: NodeId,
        /// The gate that doesn't hold.
        gate: GateFailure,
    },
    /// All gates of the node hold, for the first time since one didn't.
    Healthy {
        /// The node.
        node: NodeId,
    },
    /// A person asked something of the job.
    Instructed {
        /// What, who, and when.
        instructed: Instructed,
        /// Why it isn't followed, if it isn't.
        refused: Option<String>,
    },
    /// No further node is started.
    Stopping {
        /// Why.
        cause: StopCause,
    },
    /// The job is over, or this run of it.
    Finished {
        /// How.
        end: crate::End,
    },
}
