//! Follows which nodes have the change that their `undo` note takes back.
use quorate_contract::{Remedy, ResultNote};
use quorate_ring::NodeId;
use quorate_schedule::{Outcome, Transition};
use std::collections::BTreeMap;

/// The latest `undo` note of each node. Unlike other notes, it outlasts a retry and a skip.
#[derive(Clone, Debug, Default)]
pub(super) struct UndoNotes(BTreeMap<NodeId, NodeUndo>);

#[derive(Clone, Debug)]
struct NodeUndo {
    note: ResultNote,
    /// The index of the stage that gave the note.
    stage: usize,
    /// The state after the runs that have ended.
    change: ChangeState,
    /// A run of a later stage has started, and has not ended.
    has_open_run: bool,
}

/// The knowledge of whether a node has a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChangeState {
    Absent,
    Possible,
    Made,
}

impl UndoNotes {
    pub(super) fn set(&mut self, stage: usize, node: NodeId, notes: &[ResultNote]) {
        for note in notes {
            if let ResultNote::Undo { planned, .. } = note {
                let change = if *planned { ChangeState::Absent } else { ChangeState::Made };
                let undo = NodeUndo { note: note.clone(), stage, change, has_open_run: false };
                self.0.insert(node, undo);
            }
        }
    }

    pub(super) fn apply(&mut self, stage: usize, transition: &Transition) {
        let (Transition::Started { node, .. }
        | Transition::Requeued { node }
        | Transition::Ended { node, .. }) = transition
        else {
            return;
        };
        let Some(undo) = self.0.get_mut(node).filter(|undo| undo.stage < stage) else { return };
        let starts = matches!(transition, Transition::Started { .. });
        if starts {
            // An attempt that timed out has no outcome.
            undo.change = undo.state();
        }
        if let Transition::Ended { outcome, .. } = transition {
            undo.change = match outcome {
                Outcome::Done(_) => ChangeState::Made,
                Outcome::Skipped(_) => undo.change,
                Outcome::Failed { advice, .. } if advice.remedy == Some(Remedy::CorrectChange) => {
                    ChangeState::Absent
                }
                Outcome::Failed { .. } => undo.change.max(ChangeState::Possible),
            };
        }
        undo.has_open_run = starts;
    }

    pub(super) fn of_changed_nodes(&self) -> impl Iterator<Item = (NodeId, &ResultNote, bool)> {
        let changed = self.0.iter().filter(|(_, undo)| undo.state() != ChangeState::Absent);
        changed.map(|(node, undo)| (*node, &undo.note, undo.state() == ChangeState::Made))
    }
}

impl NodeUndo {
    fn state(&self) -> ChangeState {
        if self.has_open_run { self.change.max(ChangeState::Possible) } else { self.change }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_schedule::FailureAdvice;

    #[test]
    fn planned_undo_follows_the_attempts_of_later_stages() {
        let node = NodeId(0);
        let start = || Transition::Started { node, attempt: 1, generation: None };
        let end = |outcome| Transition::Ended { node, outcome };
        let (done, skip) = (|| end(Outcome::Done("".into())), || end(Outcome::Skipped("".into())));
        let fail = |remedy| {
            let advice = FailureAdvice { remedy, ..FailureAdvice::default() };
            end(Outcome::Failed { code: "x".into(), message: "y".into(), advice })
        };
        for (steps, is_certain) in [
            (vec![], None),
            (vec![start()], Some(false)),
            (vec![start(), Transition::Requeued { node }], None),
            (vec![start(), done()], Some(true)),
            (vec![start(), skip()], None),
            (vec![start(), fail(Some(Remedy::CorrectChange))], None),
            (vec![start(), fail(None), start(), skip()], Some(false)),
            (vec![start(), start(), skip()], Some(false)),
            (vec![start(), fail(None), start(), done()], Some(true)),
        ] {
            let mut notes = UndoNotes::default();
            let note = serde_json::from_str(r#"{"kind": "undo", "planned": true}"#).unwrap();
            notes.set(0, node, &[note]);
            notes.apply(0, &done());
            steps.iter().for_each(|step| notes.apply(1, step));
            assert_eq!(notes.of_changed_nodes().next().map(|undo| undo.2), is_certain, "{steps:?}");
        }
    }
}
