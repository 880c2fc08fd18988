//! Collects what qualifies a job's result: the notes of its runs, and the nodes that were left out.
mod undo;

pub(crate) use undo::ChangeState;

use quorate_contract::ResultNote;
use quorate_ring::NodeId;
use quorate_schedule::{Instruction, Job, NodePhase, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// The part of a job's view that says whether its result is complete.
#[derive(Clone, Debug, Default)]
pub struct ResultNotes {
    /// The notes of each node's latest run, by the index of the stage.
    of_runs: BTreeMap<(usize, NodeId), Vec<ResultNote>>,
    skipped: BTreeSet<NodeId>,
    undo: undo::UndoNotes,
}

impl ResultNotes {
    /// Sets the notes of a node's current run. A replayed run states them again.
    pub(crate) fn set(&mut self, job: &Job, node: NodeId, notes: &[ResultNote]) {
        self.of_runs.insert((stage_index(job), node), notes.to_vec());
        self.undo.set(stage_index(job), node, notes);
    }

    /// Adds a transition that `job` has just applied.
    pub(crate) fn apply(&mut self, job: &Job, transition: &Transition) {
        self.undo.apply(stage_index(job), transition);
        if let Transition::Started { node, .. } | Transition::Retried { node } = transition {
            self.of_runs.remove(&(stage_index(job), *node));
            self.skipped.remove(node);
        }
        if let Transition::SkippedDown { node } = transition {
            self.skipped.insert(*node);
        }
        if let Transition::Instructed { issued, refused: None } = transition
            && let Instruction::Skip(node) = issued.instruction
        {
            let phase = job.nodes().get(&node).map(|run| run.phase);
            if phase == Some(NodePhase::Failed) {
                self.of_runs.remove(&(stage_index(job), node));
            }
            if phase != Some(NodePhase::Done) || job.next_stage().is_some() {
                self.skipped.insert(node);
            }
        }
    }

    /// Returns the notes of the plan and then those of the runs, each with the index of its stage.
    pub fn all<'a>(&'a self, job: &'a Job) -> impl Iterator<Item = (usize, &'a ResultNote)> {
        let planned = job.policy().stages.iter().map(|stage| &stage.planned.notes).enumerate();
        let of_runs = self.of_runs.iter().map(|((stage, _), notes)| (*stage, notes));
        planned
            .chain(of_runs)
            .flat_map(|(stage, notes)| notes.iter().map(move |note| (stage, note)))
    }

    /// Returns the `undo` note of each node that the job has changed. The flag is `false` if the
    /// node only may have the change, because its run has failed or has not ended.
    pub fn undo_notes(&self) -> impl Iterator<Item = (NodeId, &ResultNote, bool)> {
        self.undo.of_changed_nodes()
    }

    /// Returns the targets that the operator skipped, or that were left out because they were down.
    /// A node on which the command found nothing to do is not among them.
    pub fn skipped_nodes(&self) -> &BTreeSet<NodeId> {
        &self.skipped
    }
}

fn stage_index(job: &Job) -> usize {
    job.stages().len().saturating_sub(1)
}
