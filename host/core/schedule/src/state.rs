//! The journalled state of a job, built by applying its transitions in order.
use crate::{
    CheckedProposal, GateFailure, HoldReason, IllegalTransition, Instruction, IssuedInstruction,
    JobEnd, NodePhase, Outcome, StageRun, StopCause, Suspicion, Transition,
    restart_state::RestartedNode,
};
use alloc::{
    borrow::ToOwned as _,
    collections::{BTreeMap, BTreeSet},
    format,
    vec::Vec,
};
use quorate_ring::{NodeId, NodeStatus};

/// One target of a job. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeRun {
    /// The target's phase.
    pub phase: NodePhase,
    /// The number of attempts started.
    pub attempt: u32,
    /// Started by this job and not confirmed since.
    pub out: bool,
    /// It was out already when this attempt began.
    pub out_before: bool,
    /// It timed out before its gates held, and will not be confirmed any more.
    pub stays_out: bool,
    /// Its command reported missing data, or was aborted in a stage that risks data, and has not
    /// succeeded since. The node is not confirmed.
    pub lacks_data: bool,
    /// It counts among the failures of this run of the job.
    pub counts_as_failure: bool,
    /// How the command ended, once it has.
    pub outcome: Option<Outcome>,
    /// Start of the newest attempt.
    pub started_at: Option<u64>,
    /// End of the command.
    pub ended_at: Option<u64>,
    /// Confirmation.
    pub confirmed_at: Option<u64>,
    /// Its gossip generation before the command.
    pub generation: Option<u64>,
    /// The gate that last failed to hold, until all hold.
    pub gate: Option<GateFailure>,
    /// Since when all gates hold.
    pub healthy_at: Option<u64>,
    /// What last held its start.
    pub held: Option<HoldReason>,
}

/// The failure code for a command that the operator stopped waiting for.
const GIVEN_UP: &str = "given-up";

impl NodeRun {
    /// The code of a failure: another copy of the job has run the command on the node.
    pub const TAKEN: &str = "taken";

    fn was_taken(&self) -> bool {
        matches!(&self.outcome, Some(Outcome::Failed { code, .. }) if code == Self::TAKEN)
    }

    /// The node as it waits for another attempt.
    fn reset_to_waiting(&self) -> Self {
        let Self { attempt, out, lacks_data, .. } = *self;
        Self { attempt, out, lacks_data, stays_out: lacks_data, ..Self::default() }
    }

    fn is_unfinished(&self) -> bool {
        matches!(self.phase, NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming)
    }

    /// Returns `true` if the operator stopped waiting for the command, accepting that its effects
    /// are unknown.
    pub fn is_given_up(&self) -> bool {
        matches!(&self.outcome, Some(Outcome::Failed { code, .. }) if code == GIVEN_UP)
    }
}

/// The state of a job, as far as it is journalled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobState {
    pub(crate) nodes: BTreeMap<NodeId, NodeRun>,
    pub(crate) stopping: Option<StopCause>,
    /// The instruction that paused the job.
    pub(crate) paused: Option<IssuedInstruction>,
    /// The instruction that ended the job for good.
    pub(crate) cancelled: Option<IssuedInstruction>,
    /// The number of the newest answered instruction, or 0 if there is none.
    pub(crate) last_instruction_id: u64,
    pub(crate) end: Option<JobEnd>,
    pub(crate) runner_started_at: u64,
    /// How many runs of the job have begun.
    pub(crate) runs: u32,
    /// When this run of the job began, possibly in another process.
    pub(crate) run_started_at: u64,
    pub(crate) stop_after: Option<u32>,
    /// The number of starts in this run of the job.
    pub(crate) started: u32,
    /// The number of failures in this run of the job.
    pub(crate) failed: u32,
    /// When a node was last confirmed.
    pub(crate) released_at: u64,
    /// The nodes that some observer of the newest round did not show as `UN`.
    pub(crate) not_up: BTreeMap<NodeId, Option<NodeStatus>>,
    /// Nodes that every observer of the newest round showed as down.
    pub(crate) down: BTreeSet<NodeId>,
    /// Nodes that count as out only because of a liveness signal.
    pub(crate) suspects: BTreeMap<NodeId, Suspicion>,
    /// Targets that were down in the first round of this run of the job: they go first, each alone.
    /// Absent before that round.
    pub(crate) down_first: Option<BTreeSet<NodeId>>,
    /// Targets that the operator has asked to run again.
    pub(crate) retried: BTreeSet<NodeId>,
    /// See [`crate::Job::retried_after`].
    pub(crate) retried_after: BTreeMap<NodeId, u32>,
    /// The groups of the strategy's component.
    pub(crate) proposal: Option<CheckedProposal>,
    /// The job stops once the nodes of an earlier answer have ended.
    pub(crate) pauses_first: bool,
    /// Whether the job has stages.
    pub(crate) has_stages: bool,
    /// The stages that have begun.
    pub(crate) stages: Vec<StageRun>,
    /// A run of the job has ended at the pause before the next stage.
    pub(crate) stopped_before_stage: bool,
    /// The newest run that has ended was stuck. A later cancel replaces that cause in `stopping`.
    pub(crate) ended_stuck: bool,
    /// Targets that no later stage selects.
    pub(crate) dropped: BTreeSet<NodeId>,
    /// `--stop-after` does not count the starts of this stage, which affects no client.
    pub(crate) starts_are_free: bool,
    /// A run of this stage that does not report its own end may leave its node without data.
    pub(crate) risks_data: bool,
    /// The nodes that the job has restarted in any stage, and watches.
    pub(crate) restarted: BTreeMap<NodeId, RestartedNode>,
}

impl JobState {
    /// Checks that a transition is legal in the present state.
    ///
    /// # Errors
    /// The transition names a node that is not a target, or is in the wrong phase.
    fn check(&self, transition: &Transition) -> Result<(), IllegalTransition> {
        use NodePhase::{Confirming, Failed, Running, Skipped, Waiting};
        type Precondition = fn(&NodeRun) -> bool;
        let (name, node, precondition): (_, _, Precondition) = match transition {
            Transition::Started { node, .. } => ("started", node, |run| run.phase == Waiting),
            Transition::Requeued { node } => ("put-back", node, |run| run.phase == Running),
            Transition::Retried { node } => {
                ("retried", node, |run| matches!(run.phase, Failed | Skipped))
            }
            // Cassandra may die between the end of the command and the confirmation.
            Transition::Ended { node, outcome: Outcome::Failed { .. } } => {
                ("ended", node, |run| matches!(run.phase, Running | Confirming))
            }
            Transition::Ended { node, .. } => ("ended", node, |run| run.phase == Running),
            Transition::Confirmed { node } => ("confirmed", node, |run| run.out),
            Transition::TimedOut { node, .. } => {
                ("timed-out", node, |run| matches!(run.phase, Running | Confirming))
            }
            Transition::GivenUp { node } => ("given-up", node, |run| run.attempt > 0),
            Transition::SkippedDown { node } => ("left-down", node, |run| run.phase == Waiting),
            Transition::LeftCluster { node } => ("left-cluster", node, |run| run.phase != Running),
            Transition::Held { node, .. } => {
                ("held", node, |run| matches!(run.phase, Waiting | Running))
            }
            Transition::Unconfirmed { node, .. } => ("unconfirmed", node, |run| run.attempt > 0),
            Transition::Healthy { node } => ("healthy", node, |run| run.attempt > 0),
            Transition::StageReassigned { node, .. } => {
                ("elsewhere", node, |run| matches!(run.phase, Failed | Skipped))
            }
            Transition::StageStarted { .. } | Transition::StageEnded => {
                let Some((node, _)) = self.nodes.iter().find(|(_, run)| run.is_unfinished()) else {
                    return Ok(());
                };
                ("stage-ended", node, |_| false)
            }
            Transition::Instructed {
                issued: IssuedInstruction { instruction: Instruction::Skip(node), .. },
                refused: None,
            } if !self.has_stages => ("skipped", node, |run| {
                run.out || matches!(run.phase, Waiting | Running | Confirming)
            }),
            Transition::RunnerStarted { .. }
            | Transition::RoundObserved { .. }
            | Transition::Suspected { .. }
            | Transition::Instructed { .. }
            | Transition::TopologyRead(_)
            | Transition::TopologyChanged(_)
            | Transition::Machine { .. }
            | Transition::Proposed(_)
            | Transition::Checked { .. }
            | Transition::AfterRestart { .. }
            | Transition::Stopping { .. }
            | Transition::Finished { .. } => return Ok(()),
        };
        let run = self.nodes.get(node);
        match run.is_some_and(precondition) {
            true => Ok(()),
            false => {
                let phase = run.map(|run| run.phase);
                Err(IllegalTransition { transition: name, node: *node, phase })
            }
        }
    }

    /// Applies a transition. `observes` says whether the command's nodes go out at all.
    ///
    /// # Errors
    /// The transition is illegal in the present state. Nothing has changed.
    pub(crate) fn apply(
        &mut self,
        transition: &Transition,
        at: u64,
        observes: bool,
    ) -> Result<(), IllegalTransition> {
        self.check(transition)?;
        match transition {
            Transition::RunnerStarted { stop_after, same_run } => {
                self.runner_started_at = at;
                self.released_at = at;
                self.end = None;
                // If the clock was set back, nodes would get that much more time. Finished nodes
                // keep their durations.
                let is_awaited = |run: &NodeRun| {
                    run.out || matches!(run.phase, NodePhase::Running | NodePhase::Confirming)
                };
                for run in self.nodes.values_mut().filter(|run| is_awaited(run)) {
                    let ahead = run.started_at.is_some_and(|then| then > at);
                    run.started_at = if ahead { at.checked_sub(1) } else { run.started_at };
                }
                if *same_run {
                    let max = stop_after.map(|more| self.started + more);
                    self.stop_after = max.or(self.stop_after);
                    return Ok(());
                }
                self.down_first = None;
                self.runs += 1;
                self.proposal = None;
                self.pauses_first = false;
                self.run_started_at = at;
                self.stop_after = *stop_after;
                self.started = 0;
                self.failed = 0;
                self.stopping = None;
                self.restarted.values_mut().for_each(|known| known.is_counted = false);
                // A new run waits again for the nodes that the last one gave up, and decides afresh
                // which to retry.
                for run in self.nodes.values_mut() {
                    run.stays_out = run.lacks_data && run.phase != NodePhase::Running;
                    run.counts_as_failure = false;
                    run.gate = run.gate.take().filter(|_| run.phase != NodePhase::Waiting);
                }
            }
            Transition::Stopping { cause } => self.stopping = Some(cause.clone()),
            Transition::Finished { end } => {
                self.end = Some(end.clone());
                self.ended_stuck = self.stopping == Some(StopCause::Stuck);
                self.stopped_before_stage |=
                    matches!(self.stopping, Some(StopCause::BeforeStage { .. }));
            }
            Transition::StageStarted { nodes } => self.begin_stage(nodes, at),
            Transition::StageEnded => self.end_stage(at),
            Transition::StageReassigned { node, other } => {
                let is_forgiven =
                    |run: &&mut NodeRun| run.counts_as_failure && !self.dropped.contains(node);
                if let Some(run) = self.nodes.get_mut(node).filter(is_forgiven) {
                    (run.phase, run.counts_as_failure) = (NodePhase::Skipped, false);
                    self.failed = self.failed.saturating_sub(1);
                }
                self.add_to_stage(*other);
            }
            Transition::Started { node, attempt, generation } => {
                self.started += u32::from(!self.starts_are_free);
                if let Some(run) = self.nodes.get_mut(node) {
                    *run = NodeRun {
                        phase: NodePhase::Running,
                        attempt: *attempt,
                        generation: *generation,
                        out: observes || run.out,
                        lacks_data: run.lacks_data,
                        out_before: run.out,
                        started_at: Some(at),
                        ..NodeRun::default()
                    };
                }
            }
            Transition::Requeued { node } => {
                // One that an earlier run of the job started was never counted in this one.
                let started_at = self.nodes.get(node).and_then(|run| run.started_at);
                if started_at.is_some_and(|at| at >= self.run_started_at) && !self.starts_are_free {
                    self.started = self.started.saturating_sub(1);
                }
                if matches!(self.stopping, Some(StopCause::StopAfter(_))) {
                    self.stopping = None;
                }
                self.update_node(*node, |run| {
                    *run = NodeRun { out: run.out_before, ..run.reset_to_waiting() }
                });
            }
            Transition::Retried { node } => {
                self.retried.insert(*node);
                self.restarted.remove(node);
                let seen = |run: &NodeRun| if run.was_taken() { u32::MAX } else { run.attempt };
                self.retried_after.extend(self.nodes.get(node).map(|run| (*node, seen(run))));
                let counts = self.nodes.get(node).is_some_and(|run| run.counts_as_failure);
                self.failed = self.failed.saturating_sub(counts.into());
                self.update_node(*node, |run| *run = run.reset_to_waiting());
                self.dropped.remove(node);
                if let Some(stage) = self.stages.last_mut() {
                    (stage.ended_at, self.stopped_before_stage) = (None, false);
                }
            }
            Transition::TimedOut { node, gate, .. } => {
                self.failed += 1;
                self.restarted.remove(node);
                if let Some(run) = self.nodes.get_mut(node) {
                    run.lacks_data |=
                        self.risks_data && observes && run.phase == NodePhase::Running;
                    run.phase = NodePhase::Failed;
                    run.counts_as_failure = true;
                    run.stays_out = true;
                    run.ended_at.get_or_insert(at);
                    run.gate = gate.clone();
                }
            }
            Transition::Ended { node, outcome } => {
                if matches!(outcome, Outcome::Failed { .. }) {
                    self.failed += 1;
                    self.restarted.remove(node);
                }
                if let Some(run) = self.nodes.get_mut(node) {
                    run.ended_at = Some(at);
                    run.counts_as_failure = matches!(outcome, Outcome::Failed { .. });
                    if observes {
                        run.lacks_data = match outcome {
                            Outcome::Done(_) => false,
                            // Only a stage that risks data checks whether the node has its data.
                            Outcome::Skipped(_) => run.lacks_data && !self.risks_data,
                            Outcome::Failed { .. } => {
                                let may_lack = self.risks_data && outcome.is_aborted();
                                run.lacks_data || may_lack || outcome.keeps_node_out()
                            }
                        };
                    }
                    run.stays_out |= run.lacks_data;
                    run.phase = if observes && !run.counts_as_failure && !run.lacks_data {
                        NodePhase::Confirming
                    } else {
                        outcome.phase()
                    };
                    run.outcome = Some(outcome.clone());
                }
            }
            Transition::Confirmed { node } => {
                self.released_at = at;
                if let Some(run) = self.nodes.get_mut(node) {
                    run.out = false;
                    run.confirmed_at = Some(at);
                    run.gate = None;
                    if run.phase == NodePhase::Confirming {
                        run.phase = match run.outcome {
                            Some(Outcome::Skipped(_)) => NodePhase::Skipped,
                            _ => NodePhase::Done,
                        };
                    }
                }
            }
            Transition::AfterRestart { node, state } => self.apply_restart_state(*node, *state, at),
            Transition::GivenUp { node } => self.update_node(*node, |run| run.stays_out = true),
            Transition::SkippedDown { node } => {
                self.dropped.insert(*node);
                self.update_node(*node, |run| {
                    run.phase = NodePhase::Skipped;
                    run.outcome = Some(Outcome::Skipped("it is down".into()));
                });
            }
            Transition::LeftCluster { node } => {
                self.failed += u32::from(
                    self.nodes.get(node).is_some_and(|run| run.phase == NodePhase::Confirming),
                );
                self.update_node(*node, |run| {
                    let left = "it left the cluster".to_owned();
                    match run.phase {
                        NodePhase::Waiting => {
                            run.phase = NodePhase::Skipped;
                            run.outcome = Some(Outcome::Skipped(left));
                        }
                        NodePhase::Confirming => {
                            run.phase = NodePhase::Failed;
                            run.counts_as_failure = true;
                            run.outcome = Some(Outcome::failed("left", left));
                        }
                        _ => {}
                    }
                    // In no replica set any more.
                    run.out = false;
                    run.gate = None;
                });
            }
            Transition::Instructed { issued, refused } => {
                self.last_instruction_id = self.last_instruction_id.max(issued.id);
                if refused.is_none() {
                    self.apply_instruction(issued, at);
                }
            }
            Transition::RoundObserved { not_up, down } => {
                self.not_up.clone_from(not_up);
                self.down.clone_from(down);
                self.down_first.get_or_insert_with(|| down.clone());
            }
            Transition::Suspected { nodes } => self.suspects.clone_from(nodes),
            // The `Job` holds the topology, the machines and the state of the checks.
            Transition::TopologyRead(_)
            | Transition::Checked { .. }
            | Transition::TopologyChanged(_)
            | Transition::Machine { .. } => {}
            Transition::Proposed(proposed) => {
                // A pause that an earlier answer asked for after nodes that still run is kept.
                let active = |id: &NodeId| {
                    let phase = self.nodes.get(id).map(|run| run.phase);
                    matches!(phase, Some(NodePhase::Running | NodePhase::Confirming))
                };
                let earlier = self.proposal.iter().flat_map(|before| &before.groups);
                self.pauses_first |=
                    earlier.clone().any(|g| g.pause_after && g.nodes.iter().any(active));
                self.proposal = Some(proposed.clone());
            }
            Transition::Held { node, reason } => {
                self.update_node(*node, |run| run.held = Some(reason.clone()));
            }
            Transition::Unconfirmed { node, gate } => self.update_node(*node, |run| {
                run.gate = Some(gate.clone());
                run.healthy_at = None;
            }),
            Transition::Healthy { node } => self.update_node(*node, |run| {
                run.gate = None;
                run.healthy_at = Some(at);
            }),
        }
        Ok(())
    }

    /// Whether a node waits, runs or is being confirmed.
    pub(crate) fn has_unfinished_nodes(&self) -> bool {
        self.nodes.values().any(NodeRun::is_unfinished)
    }

    fn begin_stage(&mut self, nodes: &BTreeSet<NodeId>, at: u64) {
        self.stages.push(StageRun { started_at: at, ..StageRun::default() });
        self.stopped_before_stage = false;
        self.failed = 0;
        if nodes.is_empty() {
            return;
        }
        self.nodes.retain(|_, run| run.out || run.phase == NodePhase::Failed);
        self.nodes.values_mut().for_each(|run| run.counts_as_failure = false);
        nodes.iter().for_each(|node| self.add_to_stage(*node));
        self.released_at = at;
        self.retried.clear();
        (self.down_first, self.proposal, self.pauses_first) = (None, None, false);
    }

    /// Adds a node to the present stage as waiting. A node that is out stays out.
    fn add_to_stage(&mut self, node: NodeId) {
        let run = self.nodes.entry(node).or_default();
        *run = NodeRun { stays_out: run.stays_out && run.out, ..run.reset_to_waiting() };
        match run.attempt {
            0 => self.retried_after.remove(&node),
            attempt => self.retried_after.insert(node, attempt),
        };
        if let Some(stage) = self.stages.last_mut() {
            stage.nodes.insert(node, NodePhase::Waiting);
        }
    }

    fn end_stage(&mut self, at: u64) {
        let Some(stage) = self.stages.last_mut() else { return };
        stage.ended_at = Some(at);
        for (node, run) in &self.nodes {
            stage.nodes.entry(*node).and_modify(|phase| *phase = run.phase);
        }
    }

    fn apply_instruction(&mut self, issued: &IssuedInstruction, at: u64) {
        if let Instruction::Skip(node) = issued.instruction
            && self.has_stages
        {
            self.dropped.insert(node);
        }
        let risks_data = self.risks_data;
        match issued.instruction {
            Instruction::Pause => self.paused = Some(issued.clone()),
            Instruction::Resume => self.paused = None,
            Instruction::Cancel { .. } => self.cancelled = Some(issued.clone()),
            Instruction::Reopen => {
                self.cancelled = None;
                self.stopping.take_if(|cause| matches!(cause, StopCause::Cancelled(_)));
            }
            Instruction::Skip(node) => self.update_node(node, |run| {
                let by = &issued.by;
                // For a node that has ended, only stop waiting for it.
                if matches!(run.phase, NodePhase::Done | NodePhase::Failed | NodePhase::Skipped) {
                    run.stays_out = true;
                    return;
                }
                if run.phase == NodePhase::Waiting {
                    run.phase = NodePhase::Skipped;
                    run.outcome = Some(Outcome::Skipped(format!("skipped by {by}")));
                    // It may come back by itself, and nobody waits for that.
                    run.stays_out = run.out;
                    return;
                }
                let message = format!("skipped by {by} while it was {}", run.phase.word());
                run.lacks_data |= risks_data && run.out && run.phase == NodePhase::Running;
                run.phase = NodePhase::Failed;
                run.ended_at.get_or_insert(at);
                run.stays_out = true;
                run.outcome = Some(Outcome::failed(GIVEN_UP, message));
            }),
            // The `Job` holds the limits. The other instructions are followed by their own
            // transitions.
            Instruction::Stop | Instruction::Retry(_) | Instruction::Set(_) => {}
        }
    }

    fn update_node(&mut self, node: NodeId, change: impl FnOnce(&mut NodeRun)) {
        if let Some(run) = self.nodes.get_mut(&node) {
            change(run);
        }
    }
}
