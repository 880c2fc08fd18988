//! The transitions that change a job. They are journalled, and applying them in order rebuilds the
//! job.
use crate::{
    CheckProblem, CheckValues, CheckedProposal, GateFailure, HoldReason, IssuedInstruction,
    MachineEvent, NodePhase, Outcome, RestartState, StopCause, Suspicion,
};
use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
};
use quorate_ring::{NodeId, NodeStatus, Topology, TopologyDiff};
use serde::{Deserialize, Serialize};

/// A transition that is illegal in the job's present state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("record `{transition}` is invalid for node {}, which {}", node.0, describe_phase(*phase))]
pub struct IllegalTransition {
    /// The transition's name in the journal.
    pub transition: &'static str,
    /// The node.
    pub node: NodeId,
    /// The node's phase, or `None` if it is not a target.
    pub phase: Option<NodePhase>,
}

fn describe_phase(phase: Option<NodePhase>) -> String {
    phase.map_or("is not a target".into(), |phase| format!("was {}", phase.word()))
}

/// One change of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Transition {
    /// A runner started on the job: at its creation and at every `continue`.
    #[serde(rename = "taken-up")]
    RunnerStarted {
        /// `--stop-after` of this run. If the same run continues, the number of further starts.
        stop_after: Option<u32>,
        /// The previous run continues in another process, and its limits still apply.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        same_run: bool,
    },
    /// The next stage begins. The nodes of the stage before are forgotten, but for those that have
    /// failed or are out.
    #[serde(rename = "stage-begun")]
    StageStarted {
        /// The nodes that its selector returned.
        nodes: BTreeSet<NodeId>,
    },
    /// Nothing is left of the present stage, and no failure in it holds the next one.
    StageEnded,
    /// The provider has answered about a node's machine.
    Machine {
        /// The node.
        node: NodeId,
        /// The answer.
        event: MachineEvent,
    },
    /// A stage for one node, or for a few, is tried on another.
    #[serde(rename = "elsewhere")]
    StageReassigned {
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
    /// The node's start was undone: journalling it took so long that the round that allowed it
    /// became stale. Nothing has reached the node in this attempt. It waits again, and is out only
    /// if it was before.
    #[serde(rename = "put-back")]
    Requeued {
        /// The node.
        node: NodeId,
    },
    /// The operator retries a failed or skipped node. It waits like a node that never started. If
    /// it is out, it stays out meanwhile.
    Retried {
        /// The node.
        node: NodeId,
    },
    /// The command ended on the node.
    Ended {
        /// The node.
        node: NodeId,
        /// The command's outcome.
        outcome: Outcome,
    },
    /// Its gates held for long enough: it is no longer out.
    Confirmed {
        /// The node.
        node: NodeId,
    },
    /// The state of a node that the job has restarted and confirmed.
    AfterRestart {
        /// The node.
        node: NodeId,
        /// Its state.
        state: RestartState,
    },
    /// The node timed out. It has failed and stays out.
    TimedOut {
        /// The node.
        node: NodeId,
        /// The limit in milliseconds.
        limit_ms: u64,
        /// The gate that didn't hold, where the command itself had ended.
        gate: Option<GateFailure>,
    },
    /// A failed node timed out too, or the effects of its command are unknown. It is no longer
    /// waited for and stays out.
    GivenUp {
        /// The node.
        node: NodeId,
    },
    /// A down target isn't run (`--ignore-down-nodes`).
    #[serde(rename = "left-down")]
    SkippedDown {
        /// The node.
        node: NodeId,
    },
    /// A target isn't a node of the cluster any more.
    LeftCluster {
        /// The node.
        node: NodeId,
    },
    /// The set of unhealthy nodes changed in the newest round.
    #[serde(rename = "looked")]
    RoundObserved {
        /// The nodes that some observer does not show as `UN`, with the status; `None` if not
        /// listed.
        not_up: BTreeMap<NodeId, Option<NodeStatus>>,
        /// Those of them that every observer shows as down.
        down: BTreeSet<NodeId>,
    },
    /// The set of suspects changed.
    Suspected {
        /// The nodes that count as out only because of a liveness signal.
        nodes: BTreeMap<NodeId, Suspicion>,
    },
    /// The topology was read again; nodes keep their numbers. Holds the whole topology, as earlier
    /// versions wrote it.
    #[serde(rename = "mapped")]
    TopologyRead(Box<Topology>),
    /// The topology was read again; nodes keep their numbers. Holds the difference from the
    /// previous one.
    #[serde(rename = "remapped")]
    TopologyChanged(Box<TopologyDiff>),
    /// The strategy's component answered.
    Proposed(CheckedProposal),
    /// What holds the first waiting node of a data center changed.
    Held {
        /// The node.
        node: NodeId,
        /// Why it waits.
        reason: HoldReason,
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
    /// The state of the operator's own health checks changed.
    Checked {
        /// Their most serious problem; `None` if all pass.
        problem: Option<CheckProblem>,
        /// The values of each check, when they pass for the first time.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        baselines: BTreeMap<String, CheckValues>,
    },
    /// The operator issued an instruction.
    Instructed {
        /// The instruction, its author and its time.
        #[serde(rename = "instructed")]
        issued: IssuedInstruction,
        /// The reason why it was refused, if it was.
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
        end: crate::JobEnd,
    },
}
