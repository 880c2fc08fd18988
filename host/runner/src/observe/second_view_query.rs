//! Compares the ring that a seed described with the view of a second node.
use quorate_journal::NodeHost;
use quorate_ports::{Cluster, ClusterError};
use quorate_ring::{NodeId, RingShape, Topology, find_disputes};
use quorate_schedule::{SecondView, second_observer};

/// Asks a node other than the seed for its view of the ring, and compares the two. Asks nothing if
/// there is no other node.
pub async fn second_view(
    cluster: &dyn Cluster,
    topology: &Topology,
    seed: &NodeHost,
    hosts: &[NodeHost],
) -> SecondView {
    if topology.ids().count() < 2 {
        return SecondView::NoOtherNode;
    }
    let silent = |observer, error: ClusterError| {
        let why = error.to_string();
        SecondView::Silent { observer, error: why }
    };
    let first = match node_of_seed(topology, seed, hosts) {
        Some(first) => Some(first),
        // The seed is reached by a name or a forwarded port, so ask it for its host id.
        None => match cluster.own_state(seed).await {
            Ok(own) => topology.by_host_id(&own.host_id),
            Err(error) => return silent(None, error),
        },
    };
    let Some(first) = first else {
        let why = format!("{} is not in the ring that it reports", seed.host);
        return SecondView::Silent { observer: None, error: why };
    };
    let Some(second) = second_observer(topology, first) else { return SecondView::NoOtherNode };
    let (one, other) = (topology.node(first).address, topology.node(second).address);
    match cluster.ring_members(&hosts[second.index()]).await {
        Err(error) => silent(Some(other), error),
        Ok(members) => {
            let observed = RingShape::from_members(&members);
            match find_disputes(&[(one, &topology.shape), (other, &observed)]) {
                found if found.is_empty() => SecondView::Same,
                found => SecondView::Differs(found),
            }
        }
    }
}

/// Returns the node that a seed is, if its host or address identifies it.
fn node_of_seed(topology: &Topology, seed: &NodeHost, hosts: &[NodeHost]) -> Option<NodeId> {
    let by_host = || topology.ids().find(|id| hosts[id.index()].host == seed.host);
    let by_address = |id: &NodeId| topology.node(*id).address.to_string() == seed.host;
    topology.ids().find(by_address).or_else(by_host)
}
