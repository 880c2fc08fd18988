//! Turns the `undo` notes of a job's nodes, and the JMX attributes that it has set, into the
//! commands that `show` prints.
use crate::plural::counted;
use quorate_journal::{ArgumentRole, ChangedAttribute, JobView, ResultNote, StoredSpec};
use serde::Serialize;
use serde_json::Value;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
};

/// The number of attributes that a description names.
const MAX_SHOWN_ATTRIBUTES: usize = 10;

/// The undo of all nodes that have equal notes.
#[derive(Serialize)]
pub struct UndoCommand<'a> {
    /// `None` if no command undoes the change.
    pub line: Option<String>,
    nodes: Vec<String>,
    /// `false` if the nodes only may have the change.
    certain: bool,
    text: Cow<'a, str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes: Vec<OldAttribute<'a>>,
}

/// A JMX attribute with its value before the job.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct OldAttribute<'a> {
    bean: &'a str,
    attribute: &'a str,
    before: &'a str,
}

/// The undo of one node.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct NodeUndo<'a> {
    certain: bool,
    arguments: Cow<'a, BTreeMap<String, Vec<String>>>,
    keep: Cow<'a, [String]>,
    text: Cow<'a, str>,
    attributes: Vec<OldAttribute<'a>>,
}

impl UndoCommand<'_> {
    /// Describes the nodes and the limits of the undo, to follow the word "undo".
    pub fn description(&self) -> String {
        let way = match (&self.line, self.attributes.is_empty()) {
            (Some(_), _) => "",
            (None, true) => "not possible ",
            (None, false) => "by hand ",
        };
        let doubt = if self.certain { "" } else { " that may have the change" };
        let remark = if self.text.is_empty() { String::new() } else { format!(" ({})", self.text) };
        format!("{way}on {}{doubt}{remark}", counted(self.nodes.len(), "node"))
    }
}

/// Returns the commands. Nodes in doubt come first, since a node that is down holds up the others.
pub fn undo_commands(view: &JobView) -> Vec<UndoCommand<'_>> {
    let Some(StoredSpec::Known(spec)) = &view.definition.spec else { return Vec::new() };
    let mut groups = BTreeMap::<_, Vec<String>>::new();
    let mut noted = BTreeSet::new();
    for (node, note, certain) in view.notes.undo_notes() {
        if let ResultNote::Undo { arguments, keep, text, .. } = note {
            let (arguments, text) = (Cow::Borrowed(arguments), Cow::Borrowed(text.as_str()));
            let keep = Cow::Borrowed(keep.as_slice());
            let undo = NodeUndo { certain, arguments, keep, text, attributes: Vec::new() };
            groups.entry(undo).or_default().push(view.key(node).0.clone());
            noted.insert(node);
        }
    }
    // A command's own note knows more than the values do.
    for (node, changes) in view.attributes.by_node().filter(|(node, _)| !noted.contains(node)) {
        let undo = attribute_undo(view, &changes, spec.arguments.keys().cloned().collect());
        groups.entry(undo).or_default().push(view.key(node).0.clone());
    }
    // The other seeds of a request without a saved cluster may belong to other clusters.
    let has_one_ring = spec.cluster.is_some() || spec.targets.seeds.len() == 1;
    let roles = view.definition.command.roles();
    let commands = groups.into_iter().map(|(undo, nodes)| {
        let NodeUndo { certain, arguments, keep, text, attributes } = undo;
        let is_whole = has_one_ring && nodes.len() == view.definition.topology.nodes.len();
        let line = (!arguments.is_empty()).then(|| {
            spec.follow_up_line((&*arguments, &*keep), &nodes, is_whole, &roles.spellings)
        });
        UndoCommand { line, nodes, certain, text, attributes }
    });
    commands.collect()
}

/// Undoes the writes of one node with the job's own command, or else lists the old values.
fn attribute_undo<'a>(
    view: &JobView,
    written: &[&'a ChangedAttribute],
    keep: Vec<String>,
) -> NodeUndo<'a> {
    let changes = || written.iter().copied().filter(|change| change.may_differ());
    let attributes = Vec::from_iter(changes().map(|change| OldAttribute {
        bean: &change.write.bean,
        attribute: &change.write.attribute,
        before: &change.before,
    }));
    let certain = changes().all(ChangedAttribute::is_certain);
    if let Some(arguments) = undo_argument(view, written) {
        let (arguments, keep) = (Cow::Owned(arguments), Cow::Owned(keep));
        return NodeUndo { certain, arguments, keep, attributes, ..NodeUndo::default() };
    }
    let shown = changes().take(MAX_SHOWN_ATTRIBUTES);
    let mut old = Vec::from_iter(shown.map(|change| {
        format!(
            "{} was {}",
            change.write.scope_entry(),
            change.before.replace(char::is_control, " ")
        )
    }));
    if attributes.len() > old.len() {
        old.push(format!("`--output json` has {} more", attributes.len() - old.len()));
    }
    let text = format!("{}; a restart resets what the job has not saved", old.join("; "));
    NodeUndo { certain, text: text.into(), attributes, ..NodeUndo::default() }
}

/// Returns the argument with the role `attribute-value` and the old value, if that fits all
/// attributes that another run would set.
fn undo_argument(
    view: &JobView,
    written: &[&ChangedAttribute],
) -> Option<BTreeMap<String, Vec<String>>> {
    let (command, before) = (&view.definition.command, &written.first()?.before);
    let name = command.roles().argument(ArgumentRole::AttributeValue)?.to_owned();
    // A run that has ended early has not read the old values of all the tables that a list names.
    let has_all = command
        .arguments
        .values()
        .flat_map(Value::as_array)
        .all(|list| list.len() <= written.len());
    let is_one_value = written.iter().all(|change| change.before == *before);
    let is_typable = !before.is_empty() && !before.contains(char::is_control);
    (has_all && is_one_value && is_typable).then(|| [(name, vec![before.clone()])].into())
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
