//! What the transitions of a job add up to.
use crate::{
    End, GateFailure, IllegalTransition, Instructed, Instruction, Outcome, Phase, Proposed, Reason,
    StageRun, StopCause, Suspicion, Transition,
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
    /// Where it is.
    pub phase: Phase,
    /// Attempts begun.
    pub attempt: u32,
    /// Started by this job and not confirmed since.
    pub out: bool,
    /// It was out already when this attempt began.
    pub out_before: bool,
    /// Its time was over before its gates held: it isn't confirmed any more.
    pub stays_out: bool,
    /// Its command said that it lacks data, or was cut short in a stage that risks data, and hasn't
    /// ended well since: it isn't confirmed.
    pub lacks_data: bool,
    /// It counts among the failures of this run of the job.
    pub counts: bool,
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
    pub held: Option<Reason>,
}

/// The code of a failure: a person didn't want to wait for the node's command any more.
const GIVEN_UP: &str = "given-up";

impl NodeRun {
    /// The code of a failure: another copy of the job has run the command on the node.
    pub const TAKEN: &str = "taken";

    fn was_taken(&self) -> bool {
        matches!(&self.outcome, Some(Outcome::Failed { code, .. }) if code == Self::TAKEN)
    }

    /// The node as it waits for another attempt.
    fn waiting(&self) -> Self {
        let Self { attempt, out, lacks_data, .. } = *self;
        Self { attempt, out, lacks_data, stays_out: lacks_data, ..Self::default() }
    }

    fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Waiting | Phase::Running | Phase::Confirming)
    }

    /// Whether a person had it waited for no more, knowing that nobody knows what it did.
    pub fn is_given_up(&self) -> bool {
        matches!(&self.outcome, Some(Outcome::Failed { code, .. }) if code == GIVEN_UP)
    }
}

/// The state of a job, as far as it is journalled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct State {
    pub(crate) nodes: BTreeMap<NodeId, NodeRun>,
    pub(crate) stopping: Option<StopCause>,
    /// The instruction by which no node is started until another undoes it.
    pub(crate) paused: Option<Instructed>,
    /// The instruction that ended the job for good.
    pub(crate) cancelled: Option<Instructed>,
    /// The number of the newest instruction that was answered; 0: none was.
    pub(crate) answered: u64,
    pub(crate) end: Option<End>,
    pub(crate) taken_up_at: u64,
    /// How many runs of the job have begun.
    pub(crate) runs: u32,
    /// When this run of the job began, be it in another process.
    pub(crate) began_at: u64,
    pub(crate) stop_after: Option<u32>,
    /// Of this run of the job.
    pub(crate) started: u32,
    /// Of this run of the job.
    pub(crate) failed: u32,
    /// When a node was last confirmed.
    pub(crate) released_at: u64,
    /// Whom some observer of the newest round didn't show as `UN`.
    pub(crate) not_up: BTreeMap<NodeId, Option<NodeStatus>>,
    /// Nodes that every observer of the newest round showed as down.
    pub(crate) down: BTreeSet<NodeId>,
    /// Nodes that count as out by a sign of the lookout alone.
    pub(crate) suspects: BTreeMap<NodeId, Suspicion>,
    /// Targets that were down in the first round of this run of the job: they go first, each alone.
    /// Absent before that round.
    pub(crate) down_first: Option<BTreeSet<NodeId>>,
    /// Targets that a person has asked to run again.
    pub(crate) retried: BTreeSet<NodeId>,
    /// See [`crate::Job::retried_after`].
    pub(crate) retried_after: BTreeMap<NodeId, u32>,
    /// The groups of the strategy's component.
    pub(crate) proposed: Option<Proposed>,
    /// The job stops once the nodes of an earlier answer have ended.
    pub(crate) pauses_first: bool,
    /// Whether the job has stages.
    pub(crate) has_stages: bool,
    /// The stages that have begun.
    pub(crate) stages: Vec<StageRun>,
    /// A run of the job has ended at the pause before the next stage.
    pub(crate) stopped_before_stage: bool,
    /// Targets that no later stage selects.
    pub(crate) dropped: BTreeSet<NodeId>,
    /// `--stop-after` doesn't count the starts of this stage, which no client feels.
    pub(crate) starts_are_free: bool,
    /// A run of this stage that doesn't tell its own end may leave its node without data.
    pub(crate) risks_data: bool,
}

impl State {
    /// Whether a transition may follow those before it.
    ///
    /// # Errors
    /// It is told of a node that is no target, or that can't be there.
    fn check(&self, transition: &Transition) -> Result<(), IllegalTransition> {
        use Phase::{Confirming, Failed, Running, Skipped, Waiting};
        type May = fn(&NodeRun) -> bool;
        let (name, node, may): (_, _, May) = match transition {
            Transition::Started { node, .. } => ("started", node, |run| run.phase == Waiting),
            Transition::PutBack { node } => ("put-back", node, |run| run.phase == Running),
            Transition::Retried { node } => {
                ("retried", node, |run| matches!(run.phase, Failed | Skipped))
            }
            Transition::Ended { node, .. } => ("ended", node, |run| run.phase == Running),
            Transition::Confirmed { node } => ("confirmed", node, |run| run.out),
            Transition::TimedOut { node, .. } => {
                ("timed-out", node, |run| matches!(run.phase, Running | Confirming))
            }
            Transition::GivenUp { node } => ("given-up", node, |run| run.attempt > 0),
            Transition::LeftDown { node } => ("left-down", node, |run| run.phase == Waiting),
            Transition::LeftCluster { node } => ("left-cluster", node, |run| run.phase != Running),
            Transition::Held { node, .. } => {
                ("held", node, |run| matches!(run.phase, Waiting | Running))
            }
            Transition::Unconfirmed { node, .. } => ("unconfirmed", node, |run| run.attempt > 0),
            Transition::Healthy { node } => ("healthy", node, |run| run.attempt > 0),
            Transition::Elsewhere { node, .. } => {
                ("elsewhere", node, |run| matches!(run.phase, Failed | Skipped))
            }
            Transition::StageBegun { .. } | Transition::StageEnded => {
                let Some((node, _)) = self.nodes.iter().find(|(_, run)| run.is_open()) else {
                    return Ok(());
                };
                ("stage-ended", node, |_| false)
            }
            Transition::Instructed {
                instructed: Instructed { what: Instruction::Skip(node), .. },
                refused: None,
            } if !self.has_stages => ("skipped", node, |run| {
                run.out || matches!(run.phase, Waiting | Running | Confirming)
            }),
            Transition::TakenUp { .. }
            | Transition::Looked { .. }
            | Transition::Suspected { .. }
            | Transition::Instructed { .. }
            | Transition::Mapped(_)
            | Transition::Remapped(_)
            | Transition::Proposed(_)
            | Transition::Stopping { .. }
            | Transition::Finished { .. } => return Ok(()),
        };
        let run = self.nodes.get(node);
        match run.is_some_and(may) {
            true => Ok(()),
            false => {
                let phase = run.map(|run| run.phase);
                Err(IllegalTransition { transition: name, node: *node, phase })
            }
        }
    }

    /// Applies a transition. `observes`: whether the command's nodes go out at all.
    ///
    /// # Errors
    /// It can't follow those before it; nothing has changed.
    pub(crate) fn apply(
        &mut self,
        transition: &Transition,
        at: u64,
        observes: bool,
    ) -> Result<(), IllegalTransition> {
        self.check(transition)?;
        match transition {
            Transition::TakenUp { stop_after, same_run } => {
                self.taken_up_at = at;
                self.released_at = at;
                self.end = None;
                // Where the clock was set back since, nodes would have as much more time.
                // Those that are done took as long as they took.
                let is_awaited = |run: &NodeRun| {
                    run.out || matches!(run.phase, Phase::Running | Phase::Confirming)
                };
                for run in self.nodes.values_mut().filter(|run| is_awaited(run)) {
                    let ahead = run.started_at.is_some_and(|then| then > at);
                    run.started_at = if ahead { at.checked_sub(1) } else { run.started_at };
                }
                if *same_run {
                    let most = stop_after.map(|more| self.started + more);
                    self.stop_after = most.or(self.stop_after);
                    return Ok(());
                }
                self.down_first = None;
                self.runs += 1;
                self.proposed = None;
                self.pauses_first = false;
                self.began_at = at;
                self.stop_after = *stop_after;
                self.started = 0;
                self.failed = 0;
                self.stopping = None;
                // A new run waits again for what the last one gave up, and decides anew who is to
                // run again.
                for run in self.nodes.values_mut() {
                    run.stays_out = run.lacks_data && run.phase != Phase::Running;
                    run.counts = false;
                    run.gate = run.gate.take().filter(|_| run.phase != Phase::Waiting);
                }
            }
            Transition::Stopping { cause } => self.stopping = Some(cause.clone()),
            Transition::Finished { end } => {
                self.end = Some(end.clone());
                self.stopped_before_stage |=
                    matches!(self.stopping, Some(StopCause::BeforeStage { .. }));
            }
            Transition::StageBegun { nodes } => self.begin_stage(nodes, at),
            Transition::StageEnded => self.end_stage(at),
            Transition::Elsewhere { node, other } => {
                let is_forgiven = |run: &&mut NodeRun| run.counts && !self.dropped.contains(node);
                if let Some(run) = self.nodes.get_mut(node).filter(is_forgiven) {
                    (run.phase, run.counts) = (Phase::Skipped, false);
                    self.failed = self.failed.saturating_sub(1);
                }
                self.take_part(*other);
            }
            Transition::Started { node, attempt, generation } => {
                self.started += u32::from(!self.starts_are_free);
                if let Some(run) = self.nodes.get_mut(node) {
                    *run = NodeRun {
                        phase: Phase::Running,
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
            Transition::PutBack { node } => {
                // One that an earlier run of the job started was never counted in this one.
                let started_at = self.nodes.get(node).and_then(|run| run.started_at);
                if started_at.is_some_and(|at| at >= self.began_at) && !self.starts_are_free {
                    self.started = self.started.saturating_sub(1);
                }
                if matches!(self.stopping, Some(StopCause::StopAfter(_))) {
                    self.stopping = None;
                }
                self.change(*node, |run| *run = NodeRun { out: run.out_before, ..run.waiting() });
            }
            Transition::Retried { node } => {
                self.retried.insert(*node);
                let seen = |run: &NodeRun| if run.was_taken() { u32::MAX } else { run.attempt };
                self.retried_after.extend(self.nodes.get(node).map(|run| (*node, seen(run))));
                let counts = self.nodes.get(node).is_some_and(|run| run.counts);
                self.failed = self.failed.saturating_sub(counts.into());
                self.change(*node, |run| *run = run.waiting());
                self.dropped.remove(node);
                if let Some(stage) = self.stages.last_mut() {
                    (stage.ended_at, self.stopped_before_stage) = (None, false);
                }
            }
            Transition::TimedOut { node, gate, .. } => {
                self.failed += 1;
                if let Some(run) = self.nodes.get_mut(node) {
                    run.lacks_data |= self.risks_data && observes && run.phase == Phase::Running;
                    run.phase = Phase::Failed;
                    run.counts = true;
                    run.stays_out = true;
                    run.ended_at.get_or_insert(at);
                    run.gate = gate.clone();
                }
            }
            Transition::Ended { node, outcome } => {
                self.failed += u32::from(matches!(outcome, Outcome::Failed { .. }));
                if let Some(run) = self.nodes.get_mut(node) {
                    run.ended_at = Some(at);
                    run.counts = matches!(outcome, Outcome::Failed { .. });
                    if observes {
                        run.lacks_data = match outcome {
                            Outcome::Done(_) => false,
                            // Only a stage that risks data looks whether the node has them.
                            Outcome::Skipped(_) => run.lacks_data && !self.risks_data,
                            Outcome::Failed { .. } => {
                                let may_lack = self.risks_data && outcome.is_cut_short();
                                run.lacks_data || may_lack || outcome.keeps_node_out()
                            }
                        };
                    }
                    run.stays_out |= run.lacks_data;
                    run.phase = if observes && !run.counts && !run.lacks_data {
                        Phase::Confirming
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
                    if run.phase == Phase::Confirming {
                        run.phase = match run.outcome {
                            Some(Outcome::Skipped(_)) => Phase::Skipped,
                            _ => Phase::Done,
                        };
                    }
                }
            }
            Transition::GivenUp { node } => self.change(*node, |run| run.stays_out = true),
            Transition::LeftDown { node } => {
                self.dropped.insert(*node);
                self.change(*node, |run| {
                    run.phase = Phase::Skipped;
                    run.outcome = Some(Outcome::Skipped("it is down".into()));
                });
            }
            Transition::LeftCluster { node } => {
                self.failed += u32::from(
                    self.nodes.get(node).is_some_and(|run| run.phase == Phase::Confirming),
                );
                self.change(*node, |run| {
                    let left = "it left the cluster".to_owned();
                    match run.phase {
                        Phase::Waiting => {
                            run.phase = Phase::Skipped;
                            run.outcome = Some(Outcome::Skipped(left));
                        }
                        Phase::Confirming => {
                            run.phase = Phase::Failed;
                            run.counts = true;
                            run.outcome =
                                Some(Outcome::Failed { code: "left".into(), message: left });
                        }
                        _ => {}
                    }
                    // In no replica set any more.
                    run.out = false;
                    run.gate = None;
                });
            }
            Transition::Instructed { instructed, refused } => {
                self.answered = self.answered.max(instructed.id);
                if refused.is_none() {
                    self.instruct(instructed, at);
                }
            }
            Transition::Looked { not_up, down } => {
                self.not_up.clone_from(not_up);
                self.down.clone_from(down);
                self.down_first.get_or_insert_with(|| down.clone());
            }
            Transition::Suspected { nodes } => self.suspects.clone_from(nodes),
            // The job itself has the map.
            Transition::Mapped(_) | Transition::Remapped(_) => {}
            Transition::Proposed(proposed) => {
                // A pause that an earlier answer asked for after nodes that still run is kept.
                let active = |id: &NodeId| {
                    let phase = self.nodes.get(id).map(|run| run.phase);
                    matches!(phase, Some(Phase::Running | Phase::Confirming))
                };
                let earlier = self.proposed.iter().flat_map(|before| &before.groups);
                self.pauses_first |=
                    earlier.clone().any(|g| g.pause_after && g.nodes.iter().any(active));
                self.proposed = Some(proposed.clone());
            }
            Transition::Held { node, reason } => {
                self.change(*node, |run| run.held = Some(reason.clone()));
            }
            Transition::Unconfirmed { node, gate } => self.change(*node, |run| {
                run.gate = Some(gate.clone());
                run.healthy_at = None;
            }),
            Transition::Healthy { node } => self.change(*node, |run| {
                run.gate = None;
                run.healthy_at = Some(at);
            }),
        }
        Ok(())
    }

    /// Whether a node waits, runs or is being confirmed.
    pub(crate) fn has_open_nodes(&self) -> bool {
        self.nodes.values().any(NodeRun::is_open)
    }

    fn begin_stage(&mut self, nodes: &BTreeSet<NodeId>, at: u64) {
        self.stages.push(StageRun { began_at: at, ..StageRun::default() });
        self.stopped_before_stage = false;
        self.failed = 0;
        if nodes.is_empty() {
            return;
        }
        self.nodes.retain(|_, run| run.out || run.phase == Phase::Failed);
        self.nodes.values_mut().for_each(|run| run.counts = false);
        nodes.iter().for_each(|node| self.take_part(*node));
        self.released_at = at;
        self.retried.clear();
        (self.down_first, self.proposed, self.pauses_first) = (None, None, false);
    }

    /// A node waits for its turn in the present stage. One that is out stays so.
    fn take_part(&mut self, node: NodeId) {
        let run = self.nodes.entry(node).or_default();
        *run = NodeRun { stays_out: run.stays_out && run.out, ..run.waiting() };
        match run.attempt {
            0 => self.retried_after.remove(&node),
            attempt => self.retried_after.insert(node, attempt),
        };
        if let Some(stage) = self.stages.last_mut() {
            stage.nodes.insert(node, Phase::Waiting);
        }
    }

    fn end_stage(&mut self, at: u64) {
        let Some(stage) = self.stages.last_mut() else { return };
        stage.ended_at = Some(at);
        for (node, run) in &self.nodes {
            stage.nodes.entry(*node).and_modify(|phase| *phase = run.phase);
        }
    }

    fn instruct(&mut self, instructed: &Instructed, at: u64) {
        if let Instruction::Skip(node) = instructed.what
            && self.has_stages
        {
            self.dropped.insert(node);
        }
        let risks_data = self.risks_data;
        match instructed.what {
            Instruction::Pause => self.paused = Some(instructed.clone()),
            Instruction::Resume => self.paused = None,
            Instruction::Cancel { .. } => self.cancelled = Some(instructed.clone()),
            Instruction::Reopen => {
                self.cancelled = None;
                self.stopping.take_if(|cause| matches!(cause, StopCause::Cancelled(_)));
            }
            Instruction::Skip(node) => self.change(node, |run| {
                let by = &instructed.by;
                // One that has ended is only waited for no more.
                if matches!(run.phase, Phase::Done | Phase::Failed | Phase::Skipped) {
                    run.stays_out = true;
                    return;
                }
                if run.phase == Phase::Waiting {
                    run.phase = Phase::Skipped;
                    run.outcome = Some(Outcome::Skipped(format!("{by} had it skipped")));
                    // It may come back by itself, and nobody waits for that.
                    run.stays_out = run.out;
                    return;
                }
                let message =
                    format!("{by} had it waited for no more while it was {}", run.phase.word());
                run.lacks_data |= risks_data && run.out && run.phase == Phase::Running;
                run.phase = Phase::Failed;
                run.ended_at.get_or_insert(at);
                run.stays_out = true;
                run.outcome = Some(Outcome::Failed { code: GIVEN_UP.into(), message });
            }),
            // The job has its limits itself, and the others are followed by transitions of their
            // own.
            Instruction::Stop | Instruction::Retry(_) | Instruction::Set(_) => {}
        }
    }

    fn change(&mut self, node: NodeId, change: impl FnOnce(&mut NodeRun)) {
        if let Some(run) = self.nodes.get_mut(&node) {
            change(run);
        }
    }
}
