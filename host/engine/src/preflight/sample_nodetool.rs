//! Checks on one node that nodetool reaches the job's cluster. JMX recognises the nodes of a saved
//! cluster without nodetool, so a repair could otherwise succeed on another cluster.
use crate::EngineError;
use quorate_ports::{Cluster, ClusterErrorKind, NodeHost};

/// One node's broken nodetool must fail only that node's run, so further nodes are tried.
const MAX_NODES: usize = 3;

/// Refuses the job if nodetool fails, or reaches another Cassandra, on each node that is tried. A
/// node that is down says nothing.
pub(super) async fn check(cluster: &dyn Cluster, nodes: Vec<&NodeHost>) -> Result<(), EngineError> {
    // Without JMX, nodetool has read the ring.
    let Some(jmx) = cluster.jmx() else { return Ok(()) };
    let mut failure = None;
    for node in nodes.into_iter().take(MAX_NODES) {
        match jmx.check_nodetool(node).await {
            Ok(()) => return Ok(()),
            Err(error) if error.kind == ClusterErrorKind::Failed => failure = Some(error),
            Err(_) => {}
        }
    }
    failure.map_or(Ok(()), |error| Err(EngineError::not_started(&error).hint(error.hint)))
}
