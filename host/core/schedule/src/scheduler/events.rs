//! The inputs and outputs of the scheduler.
use crate::{
    CheckVerdict, IssuedInstruction, JobEnd, LeaseState, MachineEvent, NodeGroup, Outcome, Round,
    Transition,
};
use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::{NodeId, Topology};

/// An input to the scheduler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobEvent {
    /// A runner starts or continues the job.
    RunnerStarted {
        /// `--stop-after` of this run.
        stop_after: Option<u32>,
        /// The previous run continues in another process, with its limits.
        same_run: bool,
        /// Nodes that failed and are to run again.
        retry: BTreeSet<NodeId>,
    },
    /// A round ended.
    RoundObserved(Round),
    /// A round failed. Holds the cause.
    RoundFailed(String),
    /// A round lacked its majority because these observers are down.
    ObserversDown(Vec<NodeId>),
    /// A round lacked its majority because this observer is no longer in the ring.
    ObserverLeft(NodeId),
    /// The runner's machine slept for this many milliseconds. Any round in progress is discarded.
    Slept(u64),
    /// An action starts on the node. Earlier observations of the node no longer count.
    ActionStarting(NodeId),
    /// The node's command waits until the node is healthy.
    WaitHealthy(NodeId),
    /// The node's command was interrupted, or is in [`super::Scheduler::needs_readmission`], and
    /// wants to act on the node again.
    ReadmitRequested(NodeId),
    /// The node's command still waits for readmission, and has reopened the CQL port if it had
    /// closed it for a stop. The job may end without it.
    SafeToInterrupt(NodeId),
    /// The node's command withdraws its request for readmission: Cassandra is down there, so the
    /// command can only bring it back.
    ContinuedWithoutGuard(NodeId),
    /// The nodes on which an action of another job runs; see
    /// [`super::Scheduler::check_other_actions`].
    OtherActions(BTreeSet<NodeId>),
    /// The nodes in maintenance. They count as out, even while they are up.
    Marked(BTreeSet<NodeId>),
    /// The answer to [`Effect::ReadMarks`]: the end of each node's newest maintenance, which is
    /// `u64::MAX` while that lasts.
    MarksRead(BTreeMap<NodeId, u64>),
    /// Journalling the node's start took too long, and nothing has reached the node. It waits
    /// again.
    Requeued(NodeId),
    /// The node refused its first action because another job works there. Holds a description of
    /// that job.
    Fenced(NodeId, String),
    /// The node's command claims these replicas, or asks whether it may keep using them.
    ClaimRequested(NodeId, BTreeSet<NodeId>),
    /// The node's command releases its replicas. They rest for this many milliseconds.
    ClaimReleased(NodeId, u64),
    /// The node's command ended.
    Ended(NodeId, Outcome),
    /// Cassandra has ended or keeps restarting on a node that waits for its confirmation.
    CassandraEnded {
        /// The node.
        node: NodeId,
        /// The attempt that was watched.
        attempt: u32,
        /// The failure that replaces the command's outcome.
        failure: Outcome,
    },
    /// It isn't known what the node's failed command did: it stays out in this run of the job.
    Lost(NodeId),
    /// The topology was read again.
    TopologyRead(Box<Topology>),
    /// The topology could not be read. Holds the cause.
    TopologyReadFailed(String),
    /// The response of the strategy's component, or its error.
    Proposed(Result<Vec<NodeGroup>, String>),
    /// The evaluation of the job's own health checks ended. Holds the verdict of each.
    Checked(BTreeMap<String, CheckVerdict>),
    /// The operator issued an instruction.
    Instructed(IssuedInstruction),
    /// The current state of the lease. From the first such event on, the job needs the lease to
    /// start nodes.
    Lease(LeaseState),
    /// The provider has answered about the node's machine.
    Machine(NodeId, MachineEvent),
    /// Time has passed.
    Tick,
}

/// An output of the scheduler, for the runner to carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Journal the transition durably, before any later effect.
    Record(Transition),
    /// Run the command on the node.
    Start {
        /// The node.
        node: NodeId,
        /// 1 for the first attempt.
        attempt: u32,
    },
    /// All gates of a node whose command waits hold.
    Healthy(NodeId),
    /// The node's interrupted command may act on the node again.
    Readmit(NodeId),
    /// The node's command has the replicas that it claims.
    GrantClaim(NodeId),
    /// End the node's command because it timed out.
    Cancel(NodeId),
    /// Kill the node's command, and report when nothing of it runs any more.
    Kill(NodeId),
    /// Stop waiting for the node's command. Whatever it runs on the node keeps running.
    GiveUp(NodeId),
    /// Read the topology again from one of these nodes.
    ReadTopology(Vec<NodeId>),
    /// Read the maintenance marks, and answer with [`JobEvent::MarksRead`].
    ReadMarks,
    /// Ask the strategy's component.
    Propose,
    /// The job has finished.
    Finished(JobEnd),
}
