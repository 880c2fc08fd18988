//! Makes a node a seed of the other members while it replaces its own address.
//!
//! Such a node hibernates, and members gossip to a hibernating node only if it is their seed.
//! Otherwise it may fail with "Unable to contact any seeds" (CASSANDRA-19580).
use crate::scripts::BootstrapHost;
use quorate_lifecycle::{Line, Release};
use quorate_membership::{nodes, seeds};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome, Select, Stage};

/// The end of the summary of a seed list that needs no edit.
const UNCHANGED: &str = "(unchanged)";

/// Plans `seeds` for before the join, and `seeds-again` for after it.
pub fn stages(nodes: &[NodeFacts], replaced: Option<&NodeFacts>) -> [Stage; 2] {
    let others =
        nodes::select(nodes.iter().filter(|it| nodes::is_normal(it) && Some(*it) != replaced));
    let state = "the node may remain a seed of the others, which is harmless; `quorate seeds` \
                 sets the lists";
    let stage = |name, summary, select| Stage {
        select,
        if_stopped: Some(state.into()),
        ..Stage::at_once(name, summary)
    };
    let changed = Select { done_of: Some("seeds".into()), ..others.clone() };
    [
        stage("seeds", "Make the node a seed of the others, so that they gossip to it", others),
        stage("seeds-again", "Restore the seed lists", changed),
    ]
}

/// Runs one of the [`stages`]. A member that lists the node anyway is skipped in both.
pub fn run(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    nodes: &[NodeFacts],
    replaced: &NodeFacts,
) -> Result<Outcome, Failure> {
    if node.context().stage != "seeds" {
        return seeds::update(node, args, nodes, &seeds::Rule::Without(&[replaced]));
    }
    let rule = seeds::Rule::With(&[replaced]);
    if Release::of(node.facts())?.line() < Line(4, 0)
        && matches!(seeds::preview(node, args, nodes, &rule)?,
            Outcome::Done(it) if !it.ends_with(UNCHANGED))
    {
        let risk = format!(
            "Cassandra 3 cannot reload seeds, so {} may be unable to rejoin (CASSANDRA-19580): add \
             it with `quorate seeds`, and restart the other nodes",
            replaced.address
        );
        // A dead node has nothing to lose by an attempt.
        if nodes::is_normal(replaced) {
            return Err(Failure::new("refused", risk));
        }
        node.warn(&risk);
    }
    Ok(match seeds::update_and_reload(node, args, nodes, &rule)? {
        Outcome::Done(message)
            if message.ends_with(UNCHANGED) && !seeds::was_edited_earlier(node, args)? =>
        {
            Outcome::skipped(message)
        }
        outcome => outcome,
    })
}
