//! Asking one node: over CQL where that answers, else through nodetool.
use quorate_ports::{
    Cluster, ClusterError, Cql, CqlConnection, CqlError, CqlFault, CqlNode, Gauge, NodeHost,
    OwnState, SchemaTold,
};
use quorate_ring::{NodeId, Topology};
use std::{collections::BTreeSet, sync::Arc};

/// A node of a map, and the ways to ask it.
pub struct Questions<'a> {
    /// Asks.
    pub cluster: &'a dyn Cluster,
    /// The map.
    pub topology: &'a Topology,
    /// The node.
    pub node: NodeId,
    /// Where the node is reached.
    pub reached: NodeHost,
}

impl Questions<'_> {
    fn cql(&self) -> Option<&dyn Cql> {
        self.cluster.cql().filter(|cql| cql.is_promising())
    }

    pub(crate) async fn connect(&self, cql: &dyn Cql) -> Result<Arc<dyn CqlConnection>, CqlError> {
        cql.connect(&CqlNode::new(&self.reached, self.topology.node(self.node))).await
    }

    /// What the node tells of itself. A node that is mute on CQL doesn't serve, whatever its
    /// nodetool says.
    pub(crate) async fn own(&self) -> Result<OwnState, ClusterError> {
        let Some(cql) = self.cql() else { return self.cluster.own(&self.reached).await };
        let over_cql = || async { self.connect(cql).await?.own().await };
        let mut error = match over_cql().await {
            Ok(own) => return Ok(own),
            Err(error) => error,
        };
        let own = self.cluster.own(&self.reached).await?;
        // The port may have opened while nodetool started.
        if own.serving && matches!(error.fault, CqlFault::Closed | CqlFault::Unreached) {
            match over_cql().await {
                Ok(own) => return Ok(own),
                Err(again) => error = again,
            }
        }
        if !own.serving || error.fault == CqlFault::Mute {
            return Ok(OwnState { serving: false, ..own });
        }
        cql.fall_back(error)?;
        Ok(own)
    }

    /// What a gauge of the node shows.
    ///
    /// # Errors
    /// Neither way tells it.
    pub async fn measure(&self, gauge: Gauge) -> Result<u64, ClusterError> {
        let Some(cql) = self.cql() else { return self.cluster.measure(&self.reached, gauge).await };
        match async { self.connect(cql).await?.measure(gauge).await }.await {
            // The table keeps a stream that broke off for days.
            Ok(1..) if matches!(gauge, Gauge::Streams | Gauge::Repairs) => {
                self.cluster.measure(&self.reached, gauge).await
            }
            Ok(value) => Ok(value),
            Err(error) if gauge == Gauge::Latency => Err(error.into()),
            Err(error) => instead(cql, error, self.cluster.measure(&self.reached, gauge)).await,
        }
    }

    /// The streams that change who owns what. Only nodetool is believed that there are any.
    pub(crate) async fn streams(&self) -> Result<Vec<String>, ClusterError> {
        let by_nodetool = async { self.cluster.streams(&self.reached).await };
        let Some(cql) = self.cql() else { return by_nodetool.await };
        match async { self.connect(cql).await?.measure(Gauge::Streams).await }.await {
            Ok(0) => Ok(Vec::new()),
            Ok(_) => by_nodetool.await,
            Err(error) => instead(cql, error, by_nodetool).await,
        }
    }

    /// The schema versions of all nodes. The tables are hearsay, also of nodes that are down: they
    /// are believed where they show one version, and the map has that one.
    pub(crate) async fn schema(&self) -> Result<SchemaTold, ClusterError> {
        let by_nodetool = async { self.cluster.schema(&self.reached).await };
        let Some(cql) = self.cql() else { return by_nodetool.await };
        let mut told = match async { self.connect(cql).await?.schema().await }.await {
            Ok(told) => told,
            Err(error) => return instead(cql, error, by_nodetool).await,
        };
        let ring: BTreeSet<_> =
            self.topology.ids().map(|id| self.topology.node(id).address).collect();
        told.versions.retain(|version, nodes| {
            let all = nodes.iter().filter(|address| ring.contains(address)).count() == ring.len();
            all && self.topology.schema_versions.contains_key(version)
        });
        if told.versions.is_empty() { by_nodetool.await } else { Ok(told) }
    }
}

/// nodetool's answer, where it may stand in. Of a node that is down nodetool's error is told, and
/// nobody hears of a fallback.
async fn instead<T>(
    cql: &dyn Cql,
    error: CqlError,
    by_nodetool: impl Future<Output = Result<T, ClusterError>>,
) -> Result<T, ClusterError> {
    let answer = by_nodetool.await?;
    cql.fall_back(error)?;
    Ok(answer)
}
