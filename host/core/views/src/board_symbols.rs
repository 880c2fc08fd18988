//! The board's character for each node. It matches cstar's if cstar has one.
use crate::{colour::TextStyle, rolled_back_nodes::is_still_out};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::NodePhase;
use std::collections::BTreeSet;

/// A node on the board.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeCell {
    /// Its character.
    pub character: char,
    pub(crate) hue: TextStyle,
}

const COMMON_LEGEND: &str = "+ done  * running  ~ verifying  ! failed  s skipped  . waiting";

/// The characters that the legend explains only while they are on the board.
const RARE_SYMBOLS: [(char, &str); 4] = [
    ('X', "failed, not verified healthy"),
    ('-', "done, down"),
    ('/', "running, down"),
    (':', "waiting, down"),
];

/// Returns the legend of a job's board: one line, or two if nodes are down.
pub(crate) fn legend_lines(view: &JobView) -> Vec<String> {
    let targets = view.definition.targets.iter();
    let shown: BTreeSet<char> = targets.map(|node| node_cell(view, *node).character).collect();
    let other_stage = if shown.contains(&'_') { "  _ other stage" } else { "" };
    let rare = RARE_SYMBOLS.iter().filter(|(symbol, _)| shown.contains(symbol));
    let rare: Vec<String> = rare.map(|(symbol, meaning)| format!("{symbol} {meaning}")).collect();
    let mut lines = vec![format!("{COMMON_LEGEND}{other_stage}")];
    lines.extend((!rare.is_empty()).then(|| rare.join("  ")));
    lines
}

/// Returns the cell of a node: a blank if it is not a target, and `_` for a target outside the
/// current stage.
pub fn node_cell(view: &JobView, node: NodeId) -> NodeCell {
    let Some(run) = view.job.nodes().get(&node) else {
        let character = if view.definition.targets.contains(&node) { '_' } else { ' ' };
        return NodeCell { character, hue: TextStyle::Dim };
    };
    // While the job counts the node as out, its gossip status adds nothing.
    let down = view.job.not_up().contains_key(&node) && !run.out;
    let (character, hue) = match (run.phase, down) {
        (NodePhase::Waiting, false) => ('.', TextStyle::Dim),
        (NodePhase::Waiting, true) => (':', TextStyle::Bad),
        (NodePhase::Running, false) => ('*', TextStyle::Active),
        (NodePhase::Running, true) => ('/', TextStyle::Active),
        (NodePhase::Confirming, _) => ('~', TextStyle::Settling),
        (NodePhase::Done, false) => ('+', TextStyle::Good),
        (NodePhase::Done, true) => ('-', TextStyle::Bad),
        (NodePhase::Skipped, _) => ('s', TextStyle::Dim),
        (NodePhase::Failed, false) if !is_still_out(view, run) => ('!', TextStyle::Bad),
        (NodePhase::Failed, _) => ('X', TextStyle::Bad),
    };
    NodeCell { character, hue }
}
