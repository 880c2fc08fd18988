//! The gossip of other nodes about a node that is down.
//!
//! `nodetool status` shows both a removal and a dead decommission as `DL`, and a replacement at the
//! same address as `DN`. A component with one target cannot read the gossip that tells them apart.
use super::{node_access::NodeAccess, nodetool_queries};
use quorate_ring::{NodeId, parse::GossipEndpoint};
use quorate_schedule::pick_observers;

const MAX_OBSERVERS: usize = 3;

/// Reads a node's entry from the first other node that answers; `None` if that node has none.
pub(super) async fn read(
    access: &NodeAccess,
    node: NodeId,
) -> Result<Option<GossipEndpoint>, String> {
    let topology = access.locator.topology();
    let is_unfit = |id: &NodeId| *id == node || !topology.node(*id).status.is_up_normal();
    let unfit = topology.ids().filter(is_unfit).collect();
    let mut why = "no other node is up".to_owned();
    for observer in pick_observers(&topology, &unfit, 0, MAX_OBSERVERS) {
        let gossip = match access.locator.locate(observer).await {
            Ok(host) => nodetool_queries::gossip(access, &host).await,
            Err(error) => Err(error.to_string()),
        };
        match gossip {
            Ok(mut all) => return Ok(all.remove(&topology.node(node).address)),
            Err(error) => why = error,
        }
    }
    Err(why)
}
