//! Tells a node that is being removed from one that died in its own decommission. Both are `DL`,
//! and only the second may start again.
//!
//! The difference is in other nodes' gossip, which a component with one target cannot read.
use super::{call_error, node_access::NodeAccess, nodetool_queries};
use quorate_ports::CallError;
use quorate_ring::{Liveness, NodeMode};
use quorate_schedule::pick_observers;

const MAX_OBSERVERS: usize = 3;

/// Fails with the code `refused` if the run's node is `DL` and may be under removal.
pub(super) async fn require_not_removed(access: &NodeAccess) -> Result<(), CallError> {
    let topology = access.locator.topology();
    let own = topology.node(access.node);
    if own.status.liveness != Liveness::Down || own.status.mode != NodeMode::Leaving {
        return Ok(());
    }
    let unfit = topology.ids().filter(|id| !topology.node(*id).status.is_up_normal()).collect();
    let mut why = "no other node is up".to_owned();
    for observer in pick_observers(&topology, &unfit, 0, MAX_OBSERVERS) {
        let gossip = match access.locator.locate(observer).await {
            Ok(host) => nodetool_queries::gossip(access, &host).await,
            Err(error) => Err(error.to_string()),
        };
        match gossip.map(|all| all.get(&own.address).is_none_or(|state| state.is_removed)) {
            Ok(false) => return Ok(()),
            Ok(true) => {
                let message = format!(
                    "the node is being removed, and must never start with its old data: finish \
                     that with `quorate remove-node --node {}`",
                    own.address
                );
                return Err(call_error("refused", message));
            }
            Err(error) => why = error,
        }
    }
    Err(call_error("refused", format!("cannot check whether this DL node is being removed: {why}")))
}
