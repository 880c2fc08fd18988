//! The board's character for each node. It matches cstar's if cstar has one.
use crate::{colour::TextStyle, rolled_back_nodes::is_still_out};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::NodePhase;

/// A node on the board.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeCell {
    /// Its character.
    pub character: char,
    pub(crate) hue: TextStyle,
}

/// The legend of all characters.
pub(crate) const LEGEND: &str =
    "+ done  * running  ~ confirming  ! failed  s skipped  . waiting   down: - / : X";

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
