//! Switches the CQL port of a held node, and decides whether a run may open a port that it closed.
//!
//! These are queries, not actions: they may run twice, and must not appear among the command's
//! calls on replay.
use super::{node_access::NodeAccess, nodetool_queries};

/// Runs nodetool on the run's node, and returns its standard output.
pub(super) async fn nodetool(access: &NodeAccess, args: &[String]) -> Result<String, String> {
    let target = access.target().await.map_err(|error| error.to_string())?;
    nodetool_queries::run(access, &target, args).await
}

/// Fails unless the node's process has accepted clients before. One that was started without them
/// may lack data. Gossip shows the difference, because `disablebinary` leaves `RPC_READY` set.
pub(super) async fn require_was_open(access: &NodeAccess) -> Result<(), String> {
    let unknown = |why: String| format!("cannot tell whether the CQL port was open before: {why}");
    let target = access.target().await.map_err(|error| unknown(error.to_string()))?;
    let gossip = nodetool_queries::gossip(access, &target).await.map_err(unknown)?;
    match gossip.get(&access.locator.topology().node(access.node).address) {
        Some(own) if own.is_rpc_ready => Ok(()),
        Some(_) => Err("Cassandra was started without clients, or is shutting down".into()),
        None => Err(unknown("the node is missing from its own gossip".into())),
    }
}
