//! The port [`Cluster`] with CQL in front of nodetool.
use crate::{
    CqlOptions,
    map::{Tables, differences},
    pool::Pool,
};
use quorate_ports::{
    BoxFuture, Cluster, ClusterError, ClusterFault, ClusterMap, CommandLine, Cql, CqlError,
    CqlFault, CqlNode, Gauge, GivenReplications, NodeHost, OwnState, SchemaTold,
};
use quorate_ring::{Member, Topology};
use std::sync::Arc;

/// Reads maps from system tables, and offers the nodes' CQL ports. Questions to a bare host stay
/// nodetool's: only a host id shows that a port is the one of the node that is meant.
pub struct CqlFirst {
    nodetool: Arc<dyn Cluster>,
    pool: Pool,
}

impl CqlFirst {
    /// Connects to nothing yet.
    pub fn new(nodetool: Arc<dyn Cluster>, options: CqlOptions) -> Self {
        Self { nodetool, pool: Pool::new(options) }
    }

    async fn tables(&self, node: &CqlNode) -> Result<Result<Tables, String>, CqlError> {
        let connection = self.pool.connection(node).await?;
        let read = connection.ask(|session| async move {
            self.pool.natives.learn(&session).await?;
            Tables::read(&session).await
        });
        match read.await {
            Err(error) if error.fault == CqlFault::Untold => Ok(Err(error.message)),
            read => read,
        }
    }

    /// The map from the tables, or from nodetool with a note that says why.
    async fn read(
        &self,
        seed: &NodeHost,
        given: &GivenReplications,
    ) -> Result<ClusterMap, ClusterError> {
        let node = CqlNode { host: seed.host.clone(), address: None, host_id: None };
        let tables = match self.tables(&node).await {
            Ok(tables) => tables,
            Err(error) => return self.without_tables(seed, given, error).await,
        };
        let mut notes = Vec::new();
        let read = match tables {
            Err(why) => Err(why),
            Ok(tables) => tables.map(self.nodetool.view(seed).await?).and_then(|topology| {
                let found = differences(&seed.host, &tables.owners, &topology);
                notes.extend(found.ghosts);
                found.tokens.map_or(Ok(topology), Err)
            }),
        };
        match read {
            Ok(topology) => {
                Topology::check_by_hand(&topology.keyspaces, given).map_err(|error| {
                    ClusterError {
                        fault: ClusterFault::Unusable,
                        message: format!("{}: {error}", seed.host),
                        hint: "correct --rf, or leave it out".into(),
                    }
                })?;
                Ok(ClusterMap { topology, notes, from_tables: true })
            }
            Err(why) => {
                let mut map = self.nodetool.map(seed, given).await?;
                map.notes.push(format!("nodetool read the ring instead of CQL: {why}"));
                map.notes.extend(notes);
                Ok(map)
            }
        }
    }

    /// The map of a seed whose port tells nothing. Where nodetool fails as well, the seed is down,
    /// which nodetool says better.
    async fn without_tables(
        &self,
        seed: &NodeHost,
        given: &GivenReplications,
        mut error: CqlError,
    ) -> Result<ClusterMap, ClusterError> {
        let mut map = self.nodetool.map(seed, given).await?;
        let nodes = &map.topology.nodes;
        // Behind an alias or a NAT, the port may listen at an address that only the map has.
        if matches!(error.fault, CqlFault::Closed | CqlFault::Unreached)
            && nodes.iter().all(|node| node.address.to_string() != seed.host)
            && let Ok(own) = self.nodetool.own(seed).await
            && let Some(node) = nodes.iter().find(|it| it.host_id.as_ref() == Some(&own.host_id))
        {
            match self.tables(&CqlNode::new(seed, node)).await {
                Err(again) => error = again,
                Ok(_) => {
                    let why = format!("{} takes clients at {} only", seed.host, node.address);
                    map.notes.push(format!("nodetool read the ring instead of CQL: {why}"));
                    return Ok(map);
                }
            }
        }
        self.pool.fall_back(error)?;
        Ok(map)
    }
}

impl Cluster for CqlFirst {
    fn map<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>> {
        Box::pin(self.read(seed, given))
    }

    fn map_by_nodetool<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>> {
        self.nodetool.map(seed, given)
    }

    fn cql(&self) -> Option<&dyn Cql> {
        Some(&self.pool)
    }

    fn view<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<Vec<Member>, ClusterError>> {
        self.nodetool.view(node)
    }

    fn own<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<OwnState, ClusterError>> {
        self.nodetool.own(node)
    }

    fn streams<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<String>, ClusterError>> {
        self.nodetool.streams(node)
    }

    fn schema<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<SchemaTold, ClusterError>> {
        self.nodetool.schema(node)
    }

    fn mode<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        self.nodetool.mode(node)
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        self.nodetool.version(node)
    }

    fn measure<'a>(
        &'a self,
        node: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>> {
        self.nodetool.measure(node, gauge)
    }

    fn program(&self) -> &str {
        self.nodetool.program()
    }

    fn asks_from_here(&self) -> bool {
        self.nodetool.asks_from_here()
    }

    fn nodetool(&self, host: &str, args: &[String]) -> CommandLine {
        self.nodetool.nodetool(host, args)
    }
}
