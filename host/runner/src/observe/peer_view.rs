//! Reads the status of one node from another node, outside the rounds.
use super::rounds::statuses_by_node;
use crate::locate::locator::NodeLocator;
use quorate_ring::{NodeId, NodeStatus, Topology};
use quorate_schedule::pick_observers;
use std::sync::Arc;

/// How many other nodes are tried for their view of the node.
const MAX_WITNESSES: usize = 3;

/// Returns the nodes to ask about a node, in order. The only node of a cluster is asked itself.
pub(crate) fn witnesses(topology: &Topology, node: NodeId) -> Vec<NodeId> {
    let mut witnesses = pick_observers(topology, &[node].into(), node.0.into(), MAX_WITNESSES);
    witnesses.extend(witnesses.is_empty().then_some(node));
    witnesses
}

/// Returns the node's status as the first other node that answers sees it, or `None` if that node
/// does not list it.
pub(crate) async fn observed_status(
    locator: &Arc<NodeLocator>,
    node: NodeId,
) -> Result<Option<NodeStatus>, String> {
    let topology = locator.topology();
    let mut why = String::new();
    for witness in witnesses(&topology, node) {
        match locator.poll_ring_members(witness).await {
            Ok(members) => return Ok(statuses_by_node(&topology, &members).remove(&node)),
            Err(error) => why = error.waiting_text(),
        }
    }
    Err(why)
}
