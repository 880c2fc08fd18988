//! What people ask of the job while it runs, or asked while nobody ran it.
use super::{Effect, Job};
use crate::{Instructed, Instruction, Phase, Setting, StopCause, Transition};
use alloc::{format, string::String, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// The answer to an instruction, which is written down: it is followed, or refused with the
    /// reason.
    pub fn answer(&self, instructed: Instructed) -> Transition {
        let refused = self.refuses(&instructed.what);
        Transition::Instructed { instructed, refused }
    }

    /// Why an instruction can't be followed.
    fn refuses(&self, what: &Instruction) -> Option<String> {
        let (node, may): (_, fn(Phase) -> bool) = match *what {
            Instruction::Skip(node) if self.still_to_come().contains(&node) => return None,
            Instruction::Skip(node) | Instruction::Retry(node)
                if self.targets.contains(&node)
                    && !self.takes_part(node)
                    && !self.is_gone_and_out(node) =>
            {
                return Some("it takes no part in the job's present stage".into());
            }
            Instruction::Set(Setting::YesThrough(ref stage)) => {
                return self.policy.lacks_stage(stage);
            }
            Instruction::Set(Setting::Soak(_)) => return self.next_soak().err(),
            Instruction::Skip(node) => {
                (node, |p| matches!(p, Phase::Waiting | Phase::Running | Phase::Confirming))
            }
            Instruction::Retry(node) => (node, |p| matches!(p, Phase::Failed | Phase::Skipped)),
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
            None => Some("it is no target of this job".into()),
            // While its command runs, or another node has its address, only a person knows that it
            // won't come back.
            Some(_) if matches!(what, Instruction::Skip(_)) && self.is_gone_and_out(node) => None,
            Some(_) if self.topology.gone.contains(&node) => Some("it left the cluster".into()),
            Some(phase) if may(phase) => None,
            Some(phase) => Some(format!("it is {}", phase.word())),
        }
    }

    /// Whether it holds others although the map hasn't it any more.
    fn is_gone_and_out(&self, node: NodeId) -> bool {
        let is_out = self.state.nodes.get(&node).is_some_and(|run| run.out);
        is_out && self.topology.gone.contains(&node)
    }

    /// Takes an instruction that came while nobody ran the job: what is to be written down before
    /// somebody takes the job up. One to stop was for a run that is over.
    pub fn instructed_meanwhile(&mut self, instructed: Instructed, now: u64) -> Vec<Transition> {
        if instructed.what == Instruction::Stop {
            let refused = Some("the run that it was to stop is over".into());
            self.step(Transition::Instructed { instructed, refused }, now);
        } else {
            self.instructed(instructed, now);
        }
        self.recorded()
    }

    /// Ends a job that nobody runs, where nothing of it is left to do and its journal doesn't say
    /// so: what is to be written down.
    pub fn ended_meanwhile(&mut self, now: u64) -> Vec<Transition> {
        let cancelled = self.state.cancelled.as_ref().map(|it| it.by.clone());
        let waits =
            (self.count(Phase::Waiting) > 0 || self.has_stage_to_come()) && cancelled.is_none();
        if waits || self.active().next().is_some() {
            return Vec::new();
        }
        if let Some(by) = cancelled {
            self.stop(StopCause::Cancelled(by), now);
        }
        let end = self.end_by_now();
        if self.state.end.as_ref() != Some(&end) {
            self.step(Transition::Finished { end }, now);
        }
        self.recorded()
    }

    /// What is to be written down of a job that nobody runs.
    fn recorded(&mut self) -> Vec<Transition> {
        let recorded = |effect| match effect {
            Effect::Record(transition) => Some(transition),
            // Whoever takes the job up does what is left of these.
            _ => None,
        };
        self.effects.drain(..).filter_map(recorded).collect()
    }

    pub(super) fn instructed(&mut self, instructed: Instructed, now: u64) {
        let what = instructed.what.clone();
        let by = instructed.by.clone();
        let phase = what.node().and_then(|node| self.phase(node));
        let left = what.node().is_some_and(|node| self.is_gone_and_out(node));
        let answer = self.answer(instructed);
        let is_refused = matches!(&answer, Transition::Instructed { refused: Some(_), .. });
        if !self.step(answer, now) || is_refused {
            return;
        }
        match what {
            Instruction::Stop => self.stop(StopCause::Requested, now),
            Instruction::Cancel { kill } => {
                self.stop(StopCause::Cancelled(by), now);
                if kill {
                    self.kill_running();
                }
            }
            Instruction::Skip(node) => {
                self.forget_waits(node);
                if phase != Some(Phase::Waiting) || left {
                    self.watched.remove(&node);
                }
                if phase == Some(Phase::Running) {
                    self.effects.push_back(Effect::GiveUp(node));
                }
                if left {
                    self.step(Transition::LeftCluster { node }, now);
                }
                self.propose_if_dynamic();
            }
            Instruction::Retry(node) => {
                self.step(Transition::Retried { node }, now);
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

    /// Ends every command that runs.
    pub(super) fn kill_running(&mut self) {
        for node in self.in_phase(Phase::Running).collect::<Vec<_>>() {
            self.forget_waits(node);
            self.effects.push_back(Effect::Kill(node));
        }
    }

    /// Nothing that the node's command asked for is waited for any more.
    fn forget_waits(&mut self, node: NodeId) {
        self.waits.remove(&node);
        self.asking.remove(&node);
        self.claims.withdraw(node);
    }

    /// What follows from a transition for the job's limits.
    pub(super) fn follow(&mut self, transition: &Transition) {
        if let Transition::Instructed { instructed, refused: None } = transition
            && let Instruction::Set(setting) = &instructed.what
        {
            match *setting {
                Setting::MaxConcurrency(most) => self.policy.max_concurrency = Some(most),
                Setting::MaxFailures(budget) => self.policy.max_failures = budget,
                Setting::NodeDonePause(ms) => self.policy.node_done_pause_ms = ms,
                Setting::Windows(ref windows) => self.replace_windows(windows.clone()),
                Setting::YesThrough(ref stage) => self.policy.yes_through = Some(stage.clone()),
                Setting::Soak(ms) => {
                    if let Ok(place) = self.next_soak() {
                        self.policy.stages[place].planned.soak_ms = ms;
                    }
                }
                Setting::Tunable { ref name, ref value } => {
                    drop(self.tuned.insert(name.clone(), value.clone()))
                }
            }
        }
        if matches!(transition, Transition::StageBegun { .. } | Transition::Elsewhere { .. }) {
            self.enter_stage();
        }
        // Whoever allows more failures, or has a failed node run again, has seen them.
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
            Some(_) | None => self.goes_on_after_failure() && !self.policy.observes(),
        };
        if is_unbounded {
            return usize::MAX;
        }
        self.policy.max_failures.allowed(self.state.nodes.len())
    }
}
