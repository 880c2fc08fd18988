//! Turns the `undo` notes of a job's nodes into the commands that `show` prints.
use crate::plural::counted;
use quorate_journal::{JobView, ResultNote, StoredSpec};
use serde::Serialize;
use std::{collections::BTreeMap, fmt::Write};

/// The undo of all nodes that have equal notes.
#[derive(Serialize)]
pub struct UndoCommand<'a> {
    /// `None` if the change cannot be undone.
    pub line: Option<String>,
    nodes: Vec<String>,
    /// `false` if the nodes only may have the change.
    certain: bool,
    text: &'a str,
}

impl UndoCommand<'_> {
    /// Describes the nodes and the limits of the undo, to follow the word "undo".
    pub fn description(&self) -> String {
        let refusal = if self.line.is_some() { "" } else { "not possible " };
        let doubt = if self.certain { "" } else { " that may have the change" };
        let remark = if self.text.is_empty() { String::new() } else { format!(" ({})", self.text) };
        format!("{refusal}on {}{doubt}{remark}", counted(self.nodes.len(), "node"))
    }
}

/// Returns the commands. Nodes in doubt come first, since a node that is down holds up the others.
pub fn undo_commands(view: &JobView) -> Vec<UndoCommand<'_>> {
    let Some(StoredSpec::Known(spec)) = &view.definition.spec else { return Vec::new() };
    let mut groups = BTreeMap::<_, Vec<String>>::new();
    for (node, note, certain) in view.notes.undo_notes() {
        if let ResultNote::Undo { arguments, keep, text, .. } = note {
            let nodes = groups.entry((certain, arguments, keep, text)).or_default();
            nodes.push(view.key(node).0.clone());
        }
    }
    // The other seeds of a request without a saved cluster may belong to other clusters.
    let has_one_ring = spec.cluster.is_some() || spec.targets.seeds.len() == 1;
    let roles = view.definition.command.roles();
    let commands = groups.into_iter().map(|((certain, arguments, keep, text), nodes)| {
        let is_whole = has_one_ring && nodes.len() == view.definition.topology.nodes.len();
        let line = (!arguments.is_empty())
            .then(|| spec.follow_up_line((arguments, keep), &nodes, is_whole, &roles.spellings));
        UndoCommand { line, nodes, certain, text }
    });
    commands.collect()
}

/// Returns the lines for the header of `show`. Each command has a line of its own.
pub(crate) fn undo_text(view: &JobView) -> String {
    let mut out = String::new();
    for command in undo_commands(view) {
        let line = command.line.as_ref().map(|line| format!(":\n         {line}"));
        let _ = writeln!(out, "undo     {}{}", command.description(), line.unwrap_or_default());
    }
    out
}
