//! Renders what the nodes of a job printed, with identical output shown once, as `dshbak -c` does.
use crate::{LineSplitter, OutputLine, counted};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use std::{
    cmp::Reverse,
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
};

/// The most bytes of one output that are compared and shown.
const MAX_OUTPUT_BYTES: usize = 32 << 10;
/// The most lines of one output that are shown.
const MAX_OUTPUT_LINES: usize = 200;
/// The most distinct outputs of one stream that are shown.
const MAX_GROUPS: usize = 20;
/// No further output of a stream is begun after this many lines.
const MAX_TOTAL_LINES: usize = 1_000;
/// The number of nodes that a heading names before it counts the rest.
const MAX_NAMED_NODES: usize = 8;

/// One stream of all targets of a job, folded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FoldedOutput {
    /// Each distinct output under a heading that names its nodes, the most common first.
    pub lines: Vec<String>,
    /// Something was left out.
    pub is_shortened: bool,
}

impl FoldedOutput {
    /// Folds a stream. `read` returns at most so many bytes from the beginning of a node's output.
    /// `label` ends each heading. Only one output is in memory at a time.
    ///
    /// # Errors
    /// The first error of `read`.
    pub fn new<E>(
        view: &JobView,
        label: &str,
        read: impl Fn(NodeId, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Self, E> {
        // One byte more shows whether the output goes on.
        let read = |node| read(node, MAX_OUTPUT_BYTES + 1);
        let mut groups: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
        for node in &view.definition.targets {
            let bytes = read(*node)?;
            if !bytes.is_empty() {
                let mut hasher = DefaultHasher::new();
                bytes.hash(&mut hasher);
                groups.entry(hasher.finish()).or_default().push(*node);
            }
        }
        let mut groups: Vec<Vec<NodeId>> = groups.into_values().collect();
        groups.sort_by_key(|nodes| (Reverse(nodes.len()), nodes[0]));
        let mut folded = Self::default();
        for (index, nodes) in groups.iter().enumerate() {
            if index == MAX_GROUPS || folded.lines.len() >= MAX_TOTAL_LINES {
                let others = counted(groups[index..].iter().map(Vec::len).sum(), "more node");
                folded.lines.push(format!("==> {others} with other output{label}, not shown <=="));
                folded.is_shortened = true;
                break;
            }
            folded.lines.push(format!("==> {}{label} <==", heading(view, nodes)));
            folded.add_output(&read(nodes[0])?);
        }
        Ok(folded)
    }

    fn add_output(&mut self, bytes: &[u8]) {
        let mut splitter = LineSplitter::default();
        let mut lines = splitter.push(0, &bytes[..bytes.len().min(MAX_OUTPUT_BYTES)]);
        lines.extend(splitter.finish());
        self.lines.extend(lines.iter().take(MAX_OUTPUT_LINES).map(OutputLine::printable));
        if bytes.len() > MAX_OUTPUT_BYTES || lines.len() > MAX_OUTPUT_LINES {
            self.lines.push("… (the rest is not shown, and may differ between nodes)".into());
            self.is_shortened = true;
        }
    }
}

fn heading(view: &JobView, nodes: &[NodeId]) -> String {
    let named = nodes.iter().take(MAX_NAMED_NODES).map(|node| view.key(*node).0.as_str());
    let names = named.collect::<Vec<_>>().join(", ");
    match nodes.len() {
        1 => names,
        all if all == view.definition.targets.len() => format!("all {all} nodes"),
        count if count <= MAX_NAMED_NODES => format!("{names} ({count} nodes)"),
        count => format!("{names}, … ({count} nodes)"),
    }
}
