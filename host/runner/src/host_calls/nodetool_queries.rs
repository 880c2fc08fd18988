//! The host's own calls of nodetool during a run. They are not journalled, and may run twice.
use super::node_access::NodeAccess;
use quorate_ports::{CommandLine, Exit, NodeHost, Query};
use quorate_ring::{Address, parse};
use std::{collections::BTreeMap, time::Duration};

const NODETOOL_TIMEOUT: Duration = Duration::from_secs(60);
/// Enough for the gossip of over 10,000 nodes.
const NODETOOL_MAX_OUTPUT: usize = 16 << 20;

/// Runs nodetool on a node, and returns its standard output.
pub(super) async fn run(
    access: &NodeAccess,
    target: &NodeHost,
    args: &[String],
) -> Result<String, String> {
    access.check_nodetool(target, None).await.map_err(|error| error.with_hint_text())?;
    let CommandLine { argv, private_files } = access.cluster.nodetool_command(&target.host, args);
    let (timeout, max_output_bytes) = (NODETOOL_TIMEOUT, NODETOOL_MAX_OUTPUT);
    let query = Query { argv, timeout, max_output_bytes, private_files };
    let output = access.transport.query(target, query).await.map_err(|error| error.to_string())?;
    match output.exit {
        Exit::Code(0) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        exit => Err(exit.to_string()),
    }
}

/// Reads a node's gossip.
pub(super) async fn gossip(
    access: &NodeAccess,
    target: &NodeHost,
) -> Result<BTreeMap<Address, parse::GossipEndpoint>, String> {
    let text = run(access, target, &["gossipinfo".into()]).await?;
    // A wrapper may print lines of its own before the first endpoint.
    let first_state = text.find("\n  generation:").unwrap_or(0);
    let start = text[..first_state].rfind('\n').map_or(0, |end| end + 1);
    parse::gossipinfo(&text[start..]).map_err(|error| error.to_string())
}
