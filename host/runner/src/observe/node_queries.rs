//! Queries one node: over CQL if that answers, and otherwise through JMX or nodetool.
use quorate_ports::{
    Cluster, ClusterError, ClusterErrorKind, Cql, CqlConnection, CqlError, CqlErrorKind, CqlNode,
    Gauge, NodeHost, OwnState, SchemaReport,
};
use quorate_ring::{NodeId, Topology};
use std::{collections::BTreeSet, sync::Arc};

/// One node of a topology, with the means to query it.
pub struct NodeQueries<'a> {
    /// Queries the node.
    pub cluster: &'a dyn Cluster,
    /// The cluster's topology.
    pub topology: &'a Topology,
    /// The node.
    pub node: NodeId,
    /// Where the node is reached.
    pub host: NodeHost,
}

impl NodeQueries<'_> {
    fn cql(&self) -> Option<&dyn Cql> {
        self.cluster.cql().filter(|cql| cql.is_worth_trying())
    }

    pub(crate) async fn connect(&self, cql: &dyn Cql) -> Result<Arc<dyn CqlConnection>, CqlError> {
        cql.connect(&CqlNode::new(&self.host, self.topology, self.node)).await
    }

    /// Returns the node's own state. A node that is mute on CQL counts as not serving, whatever its
    /// nodetool says. An error does not prove that Cassandra is stopped.
    pub(crate) async fn own_state(&self) -> Result<OwnState, ClusterError> {
        let Some(cql) = self.cql() else { return self.cluster.poll_own_state(&self.host).await };
        let over_cql = || async { self.connect(cql).await?.own_state().await };
        let mut error = match over_cql().await {
            Ok(own) => return Ok(own),
            Err(error) => error,
        };
        let own = self.cluster.poll_own_state(&self.host).await?;
        // The port may have opened while nodetool started.
        if own.serving && matches!(error.kind, CqlErrorKind::Closed | CqlErrorKind::Unreachable) {
            match over_cql().await {
                Ok(own) => return Ok(own),
                Err(again) => error = again,
            }
        }
        if !own.serving || error.kind == CqlErrorKind::Unresponsive {
            return Ok(OwnState { serving: false, ..own });
        }
        cql.fall_back(error)?;
        Ok(own)
    }

    /// Reads a gauge of the node.
    ///
    /// # Errors
    /// Neither CQL nor nodetool reports it.
    pub async fn measure(&self, gauge: Gauge) -> Result<u64, ClusterError> {
        let Some(cql) = self.cql() else { return self.cluster.measure(&self.host, gauge).await };
        match async { self.connect(cql).await?.measure(gauge).await }.await {
            // The table keeps a stream that broke off for days.
            Ok(1..) if matches!(gauge, Gauge::Streams | Gauge::Repairs) => {
                self.cluster.measure(&self.host, gauge).await
            }
            Ok(value) => Ok(value),
            Err(error) if gauge == Gauge::Latency => Err(error.into()),
            Err(error) => {
                fall_back_to_nodetool(cql, error, self.cluster.measure(&self.host, gauge)).await
            }
        }
    }

    /// Returns the streams that change token ownership. CQL is trusted only if it reports none.
    pub(crate) async fn streams(&self) -> Result<Vec<String>, ClusterError> {
        let by_nodetool = async { self.cluster.streams(&self.host).await };
        let Some(cql) = self.cql() else { return by_nodetool.await };
        match async { self.connect(cql).await?.measure(Gauge::Streams).await }.await {
            Ok(0) => Ok(Vec::new()),
            Ok(_) => by_nodetool.await,
            Err(error) => fall_back_to_nodetool(cql, error, by_nodetool).await,
        }
    }

    /// Returns the schema versions of all nodes. The system tables are second-hand and include
    /// nodes that are down, so they are trusted only if they show a single version that the
    /// topology also has.
    pub(crate) async fn schema(&self) -> Result<SchemaReport, ClusterError> {
        let by_nodetool = async {
            require_version(self.cluster.schema_versions(&self.host).await?, &self.host.host)
        };
        let Some(cql) = self.cql() else { return by_nodetool.await };
        let mut report = match async { self.connect(cql).await?.schema_versions().await }.await {
            Ok(report) => report,
            Err(error) => return fall_back_to_nodetool(cql, error, by_nodetool).await,
        };
        let ring: BTreeSet<_> =
            self.topology.ids().map(|id| self.topology.node(id).address).collect();
        report.versions.retain(|version, nodes| {
            let all = nodes.iter().filter(|address| ring.contains(address)).count() == ring.len();
            all && self.topology.schema_versions.contains_key(version)
        });
        if report.versions.is_empty() { by_nodetool.await } else { Ok(report) }
    }
}

/// Fails for a report without any version, so that another node is asked. A drained node gives one,
/// because it can ask no node, not even itself.
fn require_version(report: SchemaReport, host: &str) -> Result<SchemaReport, ClusterError> {
    if !report.versions.is_empty() {
        return Ok(report);
    }
    let message = format!("{host}: it reports no schema version, so it may be drained");
    Err(ClusterError { kind: ClusterErrorKind::Failed, message, hint: String::new() })
}

/// Returns nodetool's answer, if a fallback is allowed. For a node that is down, returns nodetool's
/// error and reports no fallback.
async fn fall_back_to_nodetool<T>(
    cql: &dyn Cql,
    error: CqlError,
    by_nodetool: impl Future<Output = Result<T, ClusterError>>,
) -> Result<T, ClusterError> {
    let answer = by_nodetool.await?;
    cql.fall_back(error)?;
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_without_a_version_is_no_answer() {
        let mut report = SchemaReport::default();
        let error = require_version(report.clone(), "db1").unwrap_err();
        assert_eq!(error.kind, ClusterErrorKind::Failed);
        report.versions.insert("v1".into(), Vec::new());
        assert_eq!(require_version(report.clone(), "db1"), Ok(report));
    }
}
