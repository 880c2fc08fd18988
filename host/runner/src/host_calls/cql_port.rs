//! Switches the CQL port of a held node, and decides whether a run may open a port that it closed.
//!
//! These are queries, not actions: they may run twice, and must not appear among the command's
//! calls on replay.
use super::node_access::NodeAccess;
use quorate_ports::{CommandLine, Exit, Query};
use quorate_ring::parse;
use std::time::Duration;

const NODETOOL_TIMEOUT: Duration = Duration::from_secs(60);
/// Enough for the gossip of over 10,000 nodes.
const NODETOOL_MAX_OUTPUT: usize = 16 << 20;

/// Runs nodetool on the run's node, and returns its standard output.
pub(super) async fn nodetool(access: &NodeAccess, args: &[String]) -> Result<String, String> {
    let target = access.target().await.map_err(|error| error.to_string())?;
    let CommandLine { argv, private_files } = access.cluster.nodetool_command(&target.host, args);
    let (timeout, max_output_bytes) = (NODETOOL_TIMEOUT, NODETOOL_MAX_OUTPUT);
    let query = Query { argv, timeout, max_output_bytes, private_files };
    let output = access.transport.query(&target, query).await.map_err(|error| error.to_string())?;
    match output.exit {
        Exit::Code(0) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        exit => Err(exit.to_string()),
    }
}

/// Fails unless the node's process has accepted clients before. One that was started without them
/// may lack data. Gossip shows the difference, because `disablebinary` leaves `RPC_READY` set.
pub(super) async fn require_was_open(access: &NodeAccess) -> Result<(), String> {
    let unknown = |why: String| format!("cannot tell whether the CQL port was open before: {why}");
    let text = nodetool(access, &["gossipinfo".into()]).await.map_err(unknown)?;
    // A wrapper may print lines of its own before the first endpoint.
    let first_state = text.find("\n  generation:").unwrap_or(0);
    let start = text[..first_state].rfind('\n').map_or(0, |end| end + 1);
    let gossip = parse::gossipinfo(&text[start..]).map_err(|error| unknown(error.to_string()))?;
    match gossip.get(&access.locator.topology().node(access.node).address) {
        Some(own) if own.is_rpc_ready => Ok(()),
        Some(_) => Err("Cassandra was started without clients, or is shutting down".into()),
        None => Err(unknown("the node is missing from its own gossip".into())),
    }
}
