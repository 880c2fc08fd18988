//! The instructions that a job accepts, and the limits that they change.
use super::Job;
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
            Instruction::Set(JobSetting::NoGate(ref name)) => {
                return self.unknown_check_error(name);
            }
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
            Some(NodePhase::Failed) => Some("it has failed".into()),
            Some(phase) => Some(format!("it is {}", phase.as_str())),
        }
    }

    fn unknown_check_error(&self, name: &str) -> Option<String> {
        let names = Vec::from_iter(self.policy.checks.iter().map(String::as_str));
        (!names.contains(&name)).then(|| match names.join(", ") {
            names if names.is_empty() => "it has no health check that can be turned off".into(),
            names => format!("only these health checks can be turned off: {names}"),
        })
    }

    /// Returns `true` if the node has left the topology but is still out, and so holds other nodes.
    pub(crate) fn is_gone_and_out(&self, node: NodeId) -> bool {
        let is_out = self.state.nodes.get(&node).is_some_and(|run| run.out);
        is_out && self.topology.gone.contains(&node)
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
                JobSetting::NoGate(ref name) => drop(self.policy.checks.remove(name)),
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

    pub(crate) fn allowed_failures(&self) -> usize {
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
