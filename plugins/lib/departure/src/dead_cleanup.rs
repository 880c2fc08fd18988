//! The stage `cleanup`, on the nodes that may get a dead node's ranges.
use quorate_bootstrap::{has_unchecked_join, unchecked_join_refusal};
use quorate_membership::{MembershipHost, cleanup, indexes, probe};
use quorate_sdk::{Args, Failure, Node, NodeFacts, NodeFactsExt, Outcome};

/// The way to keep old copies. No repair can come first, because a replica is dead.
pub const KEEP_COPIES: &str = "cancel this job, and start it again with --no-cleanup";

/// Refuses the cleanup if `member` may lack writes that only the former replicas have.
pub fn check_join(node: &Node<impl MembershipHost>, member: &NodeFacts) -> Result<(), Failure> {
    let address = &member.address;
    match has_unchecked_join(node, member) {
        Ok(true) => Err(unchecked_join_refusal(member, KEEP_COPIES)),
        // A dead machine must not hold up its own removal. The consent names this risk.
        Err(failure) if !member.is_up() => {
            node.info(&format!("cannot check that {address} had finished its join: {failure}"));
            Ok(())
        }
        checked => checked.map(drop),
    }
}

/// Cleans up the keyspaces that have a live replica of every range. In the others, an old copy may
/// be the only one.
pub fn clean(node: &Node<impl MembershipHost>, args: &Args) -> Result<Outcome, Failure> {
    let (lost, keyspaces) = (args.texts("accept-loss")?, node.host().keyspaces()?);
    cleanup::flush(node)?;
    // The job's topology dates from the start of the stage, which may be hours ago.
    if let Some(change) = probe::ring_change(node)? {
        let message = format!(
            "{change}, and a cleanup could delete streamed data: retry when that change has ended"
        );
        return Err(Failure::new("refused", message));
    }
    for name in cleanup::departure_calls(&keyspaces, &lost) {
        node.progress(&format!("cleaning up {}", name.unwrap_or("all keyspaces")));
        cleanup::keyspace(node, name)?;
    }
    indexes::purge_tombstones(node)?;
    Ok(Outcome::done("cleaned up"))
}
