//! Decisions from the journal alone, for a job that runs elsewhere or not at all. They follow the
//! rules of a scheduler that has observed nothing yet.
use super::{
    Scheduler,
    admission::{Admission, SelectionPurpose, slack},
    ending::current_end,
    events::Effect,
    lease_use::LeaseUse,
    observations::Observations,
    readmissions::Readmissions,
    unexpected_outages::AffectedRuns,
};
use crate::{HoldReason, Instruction, IssuedInstruction, Job, NodePhase, StopCause, Transition};
use alloc::{collections::BTreeMap, vec::Vec};
use quorate_ring::NodeId;

impl Job {
    /// Returns why each waiting node would wait if a fresh round showed the same as the last one.
    /// For readers of the journal of a job that runs elsewhere or has ended.
    pub fn explain(&mut self, now: u64) -> BTreeMap<NodeId, HoldReason> {
        self.update_window_state(now);
        let admission = Admission {
            observed: &Observations::default(),
            readmissions: &Readmissions::default(),
            affected: &AffectedRuns::default(),
            lease: &LeaseUse::default(),
        };
        let mut holds = admission.select(self, now, SelectionPurpose::Explaining).holds;
        if let Some(reason) = self
            .suspension_hold()
            .filter(|_| self.stage().is_some_and(|stage| stage.planned.claims))
        {
            holds.extend(self.in_phase(NodePhase::Running).map(|node| (node, reason.clone())));
        }
        holds
    }

    /// Returns, per target, how many more nodes may go out in its tightest replica set. Omits nodes
    /// that are in no guarded set.
    pub fn slack(&mut self) -> BTreeMap<NodeId, u32> {
        slack(self, &Readmissions::default())
    }

    /// Applies an instruction issued while no process ran the job. Returns the transitions to
    /// journal before a runner starts. A stop is refused, because its run is over.
    pub fn apply_offline_instruction(
        &mut self,
        issued: IssuedInstruction,
        now: u64,
    ) -> Vec<Transition> {
        self.decide_offline(|scheduler| {
            if issued.instruction == Instruction::Stop {
                let refused = Some("the run that it was meant to stop has already ended".into());
                scheduler.record(Transition::Instructed { issued, refused }, now);
            } else {
                scheduler.on_instruction(issued, now);
            }
        })
    }

    /// Finishes a job that no process runs, if nothing is left to do and its journal has no such
    /// end. Returns the transitions to journal.
    pub fn finish_offline(&mut self, now: u64) -> Vec<Transition> {
        let cancelled = self.cancelled().map(|issued| issued.by.clone());
        let waits = (self.count_in_phase(NodePhase::Waiting) > 0
            || self.has_pending_stage()
            || self.awaits_only_checks())
            && cancelled.is_none();
        if waits || self.active_nodes().next().is_some() {
            return Vec::new();
        }
        self.decide_offline(|scheduler| {
            if let Some(by) = cancelled {
                scheduler.stop(StopCause::Cancelled(by), now);
            }
            let end = current_end(scheduler.job());
            if scheduler.job().end() != Some(&end) {
                scheduler.record(Transition::Finished { end }, now);
            }
        })
    }

    /// Applies a new scheduler's decision to the job, and returns the transitions to journal.
    fn decide_offline(&mut self, decide: impl FnOnce(&mut Scheduler)) -> Vec<Transition> {
        let mut scheduler = Scheduler::new(self.clone());
        decide(&mut scheduler);
        *self = scheduler.job;
        let recorded = |effect| match effect {
            Effect::Record(transition) => Some(transition),
            // The next runner carries out what remains of these.
            _ => None,
        };
        scheduler.effects.into_iter().filter_map(recorded).collect()
    }
}
