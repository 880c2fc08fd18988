//! The stage `cleanup`, on the nodes that may get the dead node's ranges.
use quorate_membership::{MembershipHost, cleanup, repair};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Outcome};

/// Cleans up the keyspaces that have a live replica of every range. In the others, an old copy may
/// be the only one.
pub(crate) fn clean(
    node: &Node<impl MembershipHost>,
    args: &Args,
    all: &[NodeFacts],
) -> Result<Outcome, Failure> {
    if let Some(other) = all.iter().find(|other| other.state.0.ends_with(['J', 'L', 'M'])) {
        let message = format!(
            "{} is {}, and a cleanup could delete streamed data: retry when that change has ended",
            other.address, other.state.0
        );
        return Err(Failure::new("refused", message));
    }
    let (lost, names) = (args.texts("accept-loss")?, repair::keyspaces(node.host())?);
    cleanup::flush(node)?;
    for name in names.iter().filter(|name| !lost.contains(name)) {
        node.progress(&format!("cleaning up {name}"));
        cleanup::keyspace(node, Some(name))?;
    }
    Ok(Outcome::done("cleaned up"))
}
