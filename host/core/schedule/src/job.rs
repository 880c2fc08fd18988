//! A job as its journal describes it: the fold of its transitions.
//!
//! Readers rebuild it with [`Job::apply`]. The [`crate::Scheduler`] decides the next transitions.

mod cluster_changes;
mod health_checks;
mod instructions;
mod machines;
mod ring_changes;
mod scheduling_state;
mod stages;
mod window_state;

use crate::{
    CheckedProposal, IllegalTransition, IssuedInstruction, JobEnd, JobMachine, NodePhase, Outcome,
    Policy, SchemaView, StopCause, Transition, state::JobState,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    sync::Arc,
    vec::Vec,
};
use health_checks::CheckHistory;
use quorate_ring::{NodeId, Topology};
use serde_json::Value;
use window_state::WindowState;

pub use crate::state::NodeRun;
pub(crate) use scheduling_state::SchedulingState;

/// The reason why a job cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JobError {
    /// No target.
    #[error("there is no node to run on")]
    NoTargets,
    /// A target that isn't in the topology.
    #[error("a target is not a node of the cluster")]
    UnknownTarget,
}

/// A job: its plan, and what has happened.
#[derive(Clone, Debug)]
pub struct Job {
    topology: Arc<Topology>,
    /// The topology at the start of a job that changes the ring.
    first_topology: Option<Arc<Topology>>,
    /// The topology at the start of the present stage.
    stage_topology: Arc<Topology>,
    policy: Policy,
    targets: BTreeSet<NodeId>,
    machines: BTreeMap<NodeId, JobMachine>,
    /// The command's arguments that the operator has changed.
    tunables: BTreeMap<String, Value>,
    /// Per release the number of schema versions when the job was made.
    schema_before: BTreeMap<String, usize>,
    state: JobState,
    checks: CheckHistory,
    /// The guard and the order of targets. Built on first use, so a fold over records never builds
    /// it.
    scheduling: Option<SchedulingState>,
    window_state: WindowState,
}

impl Job {
    /// A new job over these targets.
    ///
    /// # Errors
    /// No target, or one that isn't a node of the topology.
    pub fn new(
        topology: impl Into<Arc<Topology>>,
        targets: &BTreeSet<NodeId>,
        mut policy: Policy,
    ) -> Result<Self, JobError> {
        let topology = topology.into();
        if targets.is_empty() {
            return Err(JobError::NoTargets);
        }
        if targets.iter().any(|id| id.index() >= topology.nodes.len()) {
            return Err(JobError::UnknownTarget);
        }
        policy.enter_stage(0);
        let first_topology = policy.changes().next().map(|_| Arc::clone(&topology));
        let has_stages = !policy.stages.is_empty();
        let nodes =
            targets.iter().filter(|_| !has_stages).map(|id| (*id, NodeRun::default())).collect();
        Ok(Self {
            schema_before: SchemaView::from_topology(&topology).versions_per_release(),
            first_topology,
            stage_topology: Arc::clone(&topology),
            topology,
            policy,
            targets: targets.clone(),
            machines: BTreeMap::new(),
            tunables: BTreeMap::new(),
            state: JobState { nodes, has_stages, ..JobState::default() },
            checks: CheckHistory::default(),
            scheduling: None,
            window_state: WindowState::default(),
        })
    }

    /// Returns the topology last read for this job.
    pub fn topology(&self) -> &Arc<Topology> {
        &self.topology
    }

    /// Returns the topology at the start of the present stage, or of a job without stages.
    pub fn stage_topology(&self) -> &Arc<Topology> {
        &self.stage_topology
    }

    /// Returns the job's policy.
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Returns the newest values of the arguments that the operator has changed.
    pub fn tunables(&self) -> &BTreeMap<String, Value> {
        &self.tunables
    }

    /// Returns the targets and their states. In a job with stages, these are the targets of the
    /// present stage and those that an earlier stage left failed or out.
    pub fn nodes(&self) -> &BTreeMap<NodeId, NodeRun> {
        &self.state.nodes
    }

    /// The targets that are in this phase.
    pub fn in_phase(&self, phase: NodePhase) -> impl Iterator<Item = NodeId> {
        self.state.nodes.iter().filter(move |(_, run)| run.phase == phase).map(|(id, _)| *id)
    }

    /// Why no further node is started, if so.
    pub fn stopping(&self) -> Option<&StopCause> {
        self.state.stopping.as_ref()
    }

    /// Returns the instruction that paused the job, if it is paused.
    pub fn paused(&self) -> Option<&IssuedInstruction> {
        self.state.paused.as_ref()
    }

    /// The instruction that ended the job for good, if there is one.
    pub fn cancelled(&self) -> Option<&IssuedInstruction> {
        self.state.cancelled.as_ref()
    }

    /// Returns `true` if any process has run the job.
    pub fn has_ever_run(&self) -> bool {
        self.state.runner_started_at > 0
    }

    /// Returns the number of the present run, from 1. A process that takes over a detached job
    /// keeps the number.
    pub fn run_number(&self) -> u32 {
        self.state.runs
    }

    /// Returns `true` if any run has started a node, in any stage.
    pub fn has_started_a_node(&self) -> bool {
        self.state.nodes.values().any(|run| run.attempt > 0)
            || self.state.stages.iter().any(|it| it.ended_at.is_some() && !it.nodes.is_empty())
    }

    /// How many starts of this run of the job `--stop-after` has counted.
    pub fn start_count(&self) -> u32 {
        self.state.started
    }

    /// Returns the last attempt on this node that the operator has seen and retried; 0 without a
    /// retry. Returns `u32::MAX` if the operator overrides another copy of the job, whatever it has
    /// run.
    pub fn retried_after(&self, node: NodeId) -> u32 {
        self.state.retried_after.get(&node).copied().unwrap_or(0)
    }

    /// Returns the number of the newest instruction that the job has answered, or 0 if there is
    /// none.
    pub fn last_instruction_id(&self) -> u64 {
        self.state.last_instruction_id
    }

    /// How the job ended, if it has.
    pub fn end(&self) -> Option<&JobEnd> {
        self.state.end.as_ref()
    }

    /// Nodes that the newest round didn't show as `UN`.
    pub fn not_up(&self) -> &BTreeMap<NodeId, Option<quorate_ring::NodeStatus>> {
        &self.state.not_up
    }

    /// Nodes that every observer of the newest round showed as down.
    pub fn down(&self) -> &BTreeSet<NodeId> {
        &self.state.down
    }

    /// The groups of the strategy's component, once it has answered.
    pub fn proposal(&self) -> Option<&CheckedProposal> {
        self.state.proposal.as_ref()
    }

    /// The nodes that this job has out, and what each of them does.
    pub fn out_by_job(&self) -> BTreeMap<NodeId, crate::OutCause> {
        let out = self.state.nodes.iter().filter(|(_, run)| run.out);
        out.map(|(id, run)| (*id, crate::OutCause::Job(run.phase))).collect()
    }

    /// Returns `true` if the job's last run ended while commands were blocked between two steps.
    /// They have to be finished even if the job is cancelled.
    pub fn has_blocked_runs(&self) -> bool {
        self.state.end.is_some()
            && self.state.ended_stuck
            && self.count_in_phase(NodePhase::Running) > 0
    }

    /// Returns the nodes that have failed in any stage.
    pub fn failed_nodes(&self) -> BTreeSet<NodeId> {
        let earlier = self.state.stages.iter().rev().skip(1).flat_map(|run| &run.nodes);
        let earlier = earlier.filter(|(_, phase)| **phase == NodePhase::Failed).map(|(id, _)| *id);
        let after_restart = self.failures_after_restart().map(|(node, _)| node);
        earlier.chain(self.in_phase(NodePhase::Failed)).chain(after_restart).collect()
    }

    /// Applies a journalled transition. Views and later runs of the job rebuild its state this way.
    ///
    /// # Errors
    /// The transition is illegal in the present state. Nothing has changed.
    pub fn apply(&mut self, transition: &Transition, at: u64) -> Result<(), IllegalTransition> {
        self.check_stage(transition)?;
        self.apply_to_state(transition, at)?;
        if let Transition::Machine { node, event } = transition {
            self.apply_machine_event(*node, event);
        }
        if let Transition::TopologyRead(topology) = transition {
            self.replace_topology((**topology).clone());
        }
        if let Transition::TopologyChanged(change) = transition {
            Arc::make_mut(&mut self.topology).apply_diff((**change).clone());
            self.scheduling = None;
        }
        Ok(())
    }

    /// Applies a transition to everything but the topology and the machines.
    pub(crate) fn apply_to_state(
        &mut self,
        transition: &Transition,
        at: u64,
    ) -> Result<(), IllegalTransition> {
        self.state.apply(transition, at, self.policy.observes())?;
        self.update_check_history(transition, at);
        self.update_limits(transition);
        Ok(())
    }

    pub(crate) fn replace_topology(&mut self, topology: Topology) {
        self.topology = topology.into();
        self.scheduling = None;
    }

    /// Calls `predict` with the job as it would be once these out nodes are confirmed.
    pub(crate) fn assuming_confirmed<T>(
        &mut self,
        nodes: Vec<NodeId>,
        now: u64,
        predict: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let saved_state = self.state.clone();
        for node in nodes {
            // `Ended` is refused if the command has ended already.
            let outcome = Outcome::Done(String::new());
            let _ = self.state.apply(&Transition::Ended { node, outcome }, now, true);
            let _ = self.state.apply(&Transition::Confirmed { node }, now, true);
        }
        let prediction = predict(self);
        self.state = saved_state;
        prediction
    }

    pub(crate) fn state(&self) -> &JobState {
        &self.state
    }

    pub(crate) fn targets(&self) -> &BTreeSet<NodeId> {
        &self.targets
    }

    pub(crate) fn first_topology(&self) -> Option<&Topology> {
        self.first_topology.as_deref()
    }

    pub(crate) fn schema_before(&self) -> &BTreeMap<String, usize> {
        &self.schema_before
    }

    pub(crate) fn phase(&self, node: NodeId) -> Option<NodePhase> {
        self.state.nodes.get(&node).map(|run| run.phase)
    }

    pub(crate) fn is_waiting(&self, node: NodeId) -> bool {
        self.state.nodes.get(&node).is_some_and(|run| run.phase == NodePhase::Waiting)
    }

    pub(crate) fn count_in_phase(&self, phase: NodePhase) -> u32 {
        self.in_phase(phase).count() as u32
    }

    pub(crate) fn active_nodes(&self) -> impl Iterator<Item = NodeId> {
        let active =
            |run: &NodeRun| matches!(run.phase, NodePhase::Running | NodePhase::Confirming);
        self.state.nodes.iter().filter(move |(_, run)| active(run)).map(|(id, _)| *id)
    }

    pub(crate) fn out_nodes(&self) -> BTreeSet<NodeId> {
        self.state.nodes.iter().filter(|(_, run)| run.out).map(|(id, _)| *id).collect()
    }
}
