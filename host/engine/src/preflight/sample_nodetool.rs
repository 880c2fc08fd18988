//! Checks on one node that nodetool reaches the job's cluster. JMX recognises the nodes of a saved
//! cluster or a continued job without nodetool, so a repair could otherwise run on another cluster.
use crate::EngineError;
use quorate_ports::{BoxFuture, Cluster, ClusterError, ClusterErrorKind, NodeHost};

/// One node's broken nodetool must fail only that node's run, so further nodes are tried.
const MAX_NODES: usize = 3;
/// The kind of error with which `check_nodetool` reports another Cassandra, and nothing else.
const MISMATCH: ClusterErrorKind = ClusterErrorKind::Unusable;

/// The check of one node, not started yet.
struct Check<'a>(BoxFuture<'a, Result<(), ClusterError>>);

/// Refuses the job if nodetool reaches another Cassandra, or fails on each node that is tried. A
/// node that is down says nothing.
pub(super) async fn check(cluster: &dyn Cluster, nodes: Vec<&NodeHost>) -> Result<(), EngineError> {
    refuse(find_failure(checks(cluster, nodes)).await)
}

/// Refuses the job only if nodetool reaches another Cassandra.
pub(crate) async fn check_identity(
    cluster: &dyn Cluster,
    nodes: Vec<&NodeHost>,
) -> Result<(), EngineError> {
    refuse(find_failure(checks(cluster, nodes)).await.filter(|error| error.kind == MISMATCH))
}

fn checks<'a>(cluster: &'a dyn Cluster, nodes: Vec<&'a NodeHost>) -> Vec<Check<'a>> {
    // Without JMX, nodetool has read the ring.
    let Some(jmx) = cluster.jmx() else { return Vec::new() };
    nodes.into_iter().take(MAX_NODES).map(|node| Check(jmx.check_nodetool(node))).collect()
}

/// Runs the checks in turn, until one decides.
async fn find_failure(checks: Vec<Check<'_>>) -> Option<ClusterError> {
    let mut failure = None;
    for check in checks {
        let error = check.0.await.err()?;
        match error.kind {
            MISMATCH => return Some(error),
            ClusterErrorKind::Failed => failure = Some(error),
            _ => {}
        }
    }
    failure
}

fn refuse(failure: Option<ClusterError>) -> Result<(), EngineError> {
    failure.map_or(Ok(()), |error| Err(EngineError::not_started(&error).hint(error.hint)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;

    #[tokio::test]
    async fn second_node_excuses_a_failure_but_no_mismatch() {
        for (kind, is_refused) in [(ClusterErrorKind::Failed, false), (MISMATCH, true)] {
            let error = ClusterError { kind, message: String::new(), hint: String::new() };
            let checks = vec![Check(Box::pin(ready(Err(error)))), Check(Box::pin(ready(Ok(()))))];
            assert_eq!(find_failure(checks).await.is_some(), is_refused);
        }
    }
}
