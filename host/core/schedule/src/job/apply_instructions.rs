//! Applies the operator's instructions, issued while the job runs or while no process ran it.
use super::{Effect, Job};
use crate::{Instruction, IssuedInstruction, JobSetting, NodePhase, StopCause, Transition};
use alloc::{format, string::String, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// Returns the transition that accepts an instruction, or refuses it with a reason.
    pub fn answer_instruction(&self, issued: IssuedInstruction) -> Transition {
        let refused = self.refusal_reason(&issued.instruction);
        Transition::Instructed { issued, refused }
    }

    /// Returns the reason why an instruction is refused, if it is.
    fn refusal_reason(&self, instruction: &Instruction) -> Option<String> {
        let (node, is_allowed): (_, fn(NodePhase) -> bool) = match *instruction {
            Instruction::Skip(node) if self.policy.first_node() == Some(node) => {
                return Some("the new cluster begins with it: retry it, or cancel the job".into());
            }
            Instruction::Skip(node) if self.remaining_targets().contains(&node) => {
                return None;
            }
            Instruction::Skip(node) | Instruction::Retry(node)
                if self.targets.contains(&node)
                    && !self.is_in_stage(node)
                    && !self.is_gone_and_out(node) =>
            {
                return Some("it is not part of the job's current stage".into());
            }
            Instruction::Set(JobSetting::YesThrough(ref stage)) => {
                return self.policy.unknown_stage_error(stage);
            }
            Instruction::Set(JobSetting::Soak(_)) => return self.next_soak_index().err(),
            // The next change waits until a failed one is retried or skipped.
            Instruction::Skip(node) if self.policy.change.is_some() => {
                (node, |p| !matches!(p, NodePhase::Done | NodePhase::Skipped))
            }
            Instruction::Skip(node) => (node, |p| {
                matches!(p, NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming)
            }),
            Instruction::Retry(node) => {
                (node, |p| matches!(p, NodePhase::Failed | NodePhase::Skipped))
            }
            Instruction::Resume if self.state.paused.is_none() => {
                return Some("it isn't paused".into());
            }
            Instruction::Reopen if self.state.cancelled.is_none() => {
                return Some("it wasn't cancelled".into());
            }
            Instruction::Pause
            | Instruction::Resume
            | Instruction::Stop
            | Instruction::Cancel { .. }
            | Instruction::Reopen
            | Instruction::Set(_) => return None,
        };
        match self.phase(node) {
            None => Some("it is not a target of this job".into()),
            // While the node's command runs, or another node has its address, only the operator
            // knows that it will not come back.
            Some(_)
                if matches!(instruction, Instruction::Skip(_)) && self.is_gone_and_out(node) =>
            {
                None
            }
            Some(_) if self.has_left_unplanned(node) => Some("it left the cluster".into()),
            Some(phase) if is_allowed(phase) => None,
            Some(phase @ (NodePhase::Running | NodePhase::Confirming)) => Some(format!(
                "it is {}; to stop waiting for it, run `quorate skip JOB NODE` first",
                phase.word()
            )),
            Some(phase) => Some(format!("it is {}", phase.as_str())),
        }
    }

    /// Returns `true` if the node has left the topology but is still out, and so holds other nodes.
    fn is_gone_and_out(&self, node: NodeId) -> bool {
        let is_out = self.state.nodes.get(&node).is_some_and(|run| run.out);
        is_out && self.topology.gone.contains(&node)
    }

    /// Applies an instruction issued while no process ran the job. Returns the transitions to
    /// journal before a runner starts. A stop is refused, because its run is over.
    pub fn apply_offline_instruction(
        &mut self,
        issued: IssuedInstruction,
        now: u64,
    ) -> Vec<Transition> {
        if issued.instruction == Instruction::Stop {
            let refused = Some("the run that it was meant to stop has already ended".into());
            self.record(Transition::Instructed { issued, refused }, now);
        } else {
            self.on_instruction(issued, now);
        }
        self.drain_transitions()
    }

    /// Finishes a job that no process runs, if nothing is left to do and its journal has no such
    /// end. Returns the transitions to journal.
    pub fn finish_offline(&mut self, now: u64) -> Vec<Transition> {
        let cancelled = self.state.cancelled.as_ref().map(|it| it.by.clone());
        let waits = (self.count_in_phase(NodePhase::Waiting) > 0 || self.has_pending_stage())
            && cancelled.is_none();
        if waits || self.active_nodes().next().is_some() {
            return Vec::new();
        }
        if let Some(by) = cancelled {
            self.stop(StopCause::Cancelled(by), now);
        }
        let end = self.current_end();
        if self.state.end.as_ref() != Some(&end) {
            self.record(Transition::Finished { end }, now);
        }
        self.drain_transitions()
    }

    /// Drains the effects of a job that no process runs, and returns the transitions to journal.
    fn drain_transitions(&mut self) -> Vec<Transition> {
        let recorded = |effect| match effect {
            Effect::Record(transition) => Some(transition),
            // The next runner carries out what remains of these.
            _ => None,
        };
        self.effects.drain(..).filter_map(recorded).collect()
    }

    pub(super) fn on_instruction(&mut self, issued: IssuedInstruction, now: u64) {
        let instruction = issued.instruction.clone();
        let by = issued.by.clone();
        let phase = instruction.node().and_then(|node| self.phase(node));
        let left = instruction.node().is_some_and(|node| self.is_gone_and_out(node));
        let answer = self.answer_instruction(issued);
        let is_refused = matches!(&answer, Transition::Instructed { refused: Some(_), .. });
        if !self.record(answer, now) || is_refused {
            return;
        }
        match instruction {
            Instruction::Stop => self.stop(StopCause::Requested, now),
            Instruction::Cancel { kill } => {
                self.stop(StopCause::Cancelled(by), now);
                if kill {
                    self.kill_running();
                }
            }
            Instruction::Skip(node) => {
                self.forget_waits(node);
                if phase != Some(NodePhase::Waiting) || left {
                    self.watched.remove(&node);
                }
                if phase == Some(NodePhase::Running) {
                    self.effects.push_back(Effect::GiveUp(node));
                }
                if left && !self.may_still_appear(node, now) {
                    self.record(Transition::LeftCluster { node }, now);
                }
                self.propose_if_dynamic();
            }
            Instruction::Retry(node) => {
                self.record(Transition::Retried { node }, now);
                if self.state.nodes.get(&node).is_some_and(|run| run.out && !run.lacks_data) {
                    self.watched.entry(node).or_insert((now, None));
                }
                self.propose_if_dynamic();
            }
            Instruction::Pause
            | Instruction::Resume
            | Instruction::Reopen
            | Instruction::Set(_) => {}
        }
    }

    /// Kills every running command.
    pub(super) fn kill_running(&mut self) {
        for node in self.in_phase(NodePhase::Running).collect::<Vec<_>>() {
            self.forget_waits(node);
            self.effects.push_back(Effect::Kill(node));
        }
    }

    /// Drops everything that the node's command waits for.
    fn forget_waits(&mut self, node: NodeId) {
        self.health_waiters.remove(&node);
        self.awaiting_readmission.remove(&node);
        self.claims.withdraw(node);
    }

    /// Updates the job's limits after a transition.
    pub(super) fn update_limits(&mut self, transition: &Transition) {
        if let Transition::Instructed { issued, refused: None } = transition
            && let Instruction::Set(setting) = &issued.instruction
        {
            match *setting {
                JobSetting::MaxConcurrency(max) => self.policy.max_concurrency = Some(max),
                JobSetting::MaxFailures(budget) => self.policy.max_failures = budget,
                JobSetting::NodeDonePause(ms) => self.policy.node_done_pause_ms = ms,
                JobSetting::Windows(ref windows) => self.replace_windows(windows.clone()),
                JobSetting::YesThrough(ref stage) => self.policy.yes_through = Some(stage.clone()),
                JobSetting::Soak(ms) => {
                    if let Ok(index) = self.next_soak_index() {
                        self.policy.stages[index].planned.soak_ms = ms;
                    }
                }
                JobSetting::Tunable { ref name, ref value } => {
                    drop(self.tunables.insert(name.clone(), value.clone()))
                }
            }
        }
        if let Transition::StageStarted { .. } = transition {
            self.stage_topology = self.topology.clone();
        }
        if matches!(
            transition,
            Transition::StageStarted { .. } | Transition::StageReassigned { .. }
        ) {
            self.enter_stage();
        }
        // An operator who allows more failures, or retries a failed node, has seen the failures.
        let is_within = |failed: u32| failed as usize <= self.allowed_failures();
        if matches!(self.state.stopping, Some(StopCause::Failures { .. }))
            && matches!(transition, Transition::Instructed { .. } | Transition::Retried { .. })
            && is_within(self.state.failed)
        {
            self.state.stopping = None;
        }
    }

    pub(super) fn allowed_failures(&self) -> usize {
        let is_unbounded = match self.stage() {
            // 0 is the default, and the other nodes' copies matter most when one node fails.
            Some(stage) if stage.planned.read_only => {
                self.policy.max_failures == crate::FailureBudget::Nodes(0)
            }
            Some(_) | None => self.continues_after_failure() && !self.policy.observes(),
        };
        if is_unbounded {
            return usize::MAX;
        }
        self.policy.max_failures.allowed(self.state.nodes.len())
    }
}
