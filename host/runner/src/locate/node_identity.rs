//! Checks that a host is a given node of a topology. The rule is in `quorate_ring`; this module
//! makes the queries that it needs.
use quorate_ports::{Cluster, ClusterError, NodeHost, OwnState, ReplicationOverrides};
use quorate_ring::{NodeId, NodeMatch, NodeMismatch, Topology};

/// Asks a host who it is. Returns its difference from the node, or `None` if it is the node or the
/// node has no host id.
///
/// # Errors
/// The host does not answer.
pub async fn query_mismatch(
    cluster: &dyn Cluster,
    topology: &Topology,
    node: NodeId,
    host: &NodeHost,
) -> Result<Option<NodeMismatch>, ClusterError> {
    find_mismatch(cluster, topology, node, host, &cluster.own_state(host).await?).await
}

/// Like [`query_mismatch`], for a host that has reported its state.
///
/// # Errors
/// The host's state does not decide, and its cluster's name or ring cannot be read.
pub(crate) async fn find_mismatch(
    cluster: &dyn Cluster,
    topology: &Topology,
    node: NodeId,
    host: &NodeHost,
    own: &OwnState,
) -> Result<Option<NodeMismatch>, ClusterError> {
    let Some(expected) = topology.expected_node(node) else { return Ok(None) };
    let mut own = own.clone();
    if own.cluster.is_none() && own.host_id.is_counter() && own.host_id == expected.host_id {
        own.cluster = Some(cluster.cluster_name(host).await?);
    }
    Ok(match own.compare_with(&expected) {
        NodeMatch::Same => None,
        NodeMatch::Other(mismatch) => Some(mismatch),
        NodeMatch::DependsOnRing => {
            (!is_in_cluster(cluster, topology, host).await?).then_some(NodeMismatch::Tokens)
        }
    })
}

/// Reads the ring from a host, and returns `true` if it is the cluster of `topology`.
pub(crate) async fn is_in_cluster(
    cluster: &dyn Cluster,
    topology: &Topology,
    host: &NodeHost,
) -> Result<bool, ClusterError> {
    let read = cluster.read_topology_by_nodetool(host, &ReplicationOverrides::new()).await?;
    Ok(topology.is_same_cluster(&read.topology))
}
