//! Discovery, the first step of a job: reads the cluster's topology from a seed, and cross-checks
//! it with other nodes.
use crate::locate::locator::NodeLocator;
use quorate_ports::{
    Cluster, ClusterError, ClusterErrorKind, CqlNode, DiscoveredTopology, NodeHost,
    ReplicationOverrides,
};
use quorate_ring::{NodeId, Topology};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// How long to wait for another node's system tables.
const CROSS_CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// A cluster's topology, and the seed that it was read from.
#[derive(Clone, Debug)]
pub struct Discovery {
    /// The cluster.
    pub topology: Topology,
    /// The seed that answered.
    pub seed: NodeHost,
    /// The seeds that were tried before, each with its error.
    pub skipped_seeds: Vec<String>,
    /// Remarks for the operator on how the topology was read.
    pub notes: Vec<String>,
    /// The tokens are those of the seed's system tables: see [`cross_check`].
    pub from_tables: bool,
}

/// The reason why a cluster cannot be read. No node was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiscoverError {
    /// No seed answered. Holds one error per seed; the hint is that of the first.
    #[error("no seed host answered: {}", join_errors(.0))]
    NoSeed(Vec<ClusterError>),
    /// A seed was reached and what it answered can't be used.
    #[error(transparent)]
    Unusable(ClusterError),
}

fn join_errors(errors: &[ClusterError]) -> String {
    errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

impl DiscoverError {
    /// Returns only the seeds' own errors, for use when another seed did answer.
    pub fn seed_errors(&self) -> String {
        match self {
            Self::NoSeed(errors) => join_errors(errors),
            Self::Unusable(error) => error.to_string(),
        }
    }

    /// Returns the hint; empty if the message is enough.
    pub fn hint(&self) -> String {
        let error = match self {
            Self::NoSeed(errors) => errors.first(),
            Self::Unusable(error) => Some(error),
        };
        error.map(|error| error.hint.clone()).unwrap_or_default()
    }
}

/// Reads the cluster from the first seed that answers. `given` supplies replications for versions
/// before 4.0.
///
/// A seed is skipped if it is unreachable or the program that queries it does not run. An answer
/// that cannot be parsed ends the search, because another seed might be misread in the same way.
///
/// # Errors
/// No seed answers, or an answer is unusable.
pub async fn discover(
    cluster: &dyn Cluster,
    seeds: &[NodeHost],
    given: &ReplicationOverrides,
) -> Result<Discovery, DiscoverError> {
    let mut failures = Vec::new();
    for seed in seeds {
        match read_topology(cluster, seed, given).await {
            Ok(DiscoveredTopology { topology, notes, from_tables }) => {
                let skipped_seeds = failures.iter().map(ToString::to_string).collect();
                return Ok(Discovery {
                    topology,
                    seed: seed.clone(),
                    skipped_seeds,
                    notes,
                    from_tables,
                });
            }
            Err(error) if error.kind == ClusterErrorKind::Unusable => {
                return Err(DiscoverError::Unusable(error));
            }
            Err(error) => failures.push(error),
        }
    }
    Err(DiscoverError::NoSeed(failures))
}

/// Reads the topology from one node, and logs the result.
async fn read_topology(
    cluster: &dyn Cluster,
    seed: &NodeHost,
    given: &ReplicationOverrides,
) -> Result<DiscoveredTopology, ClusterError> {
    let started = Instant::now();
    let map = cluster.read_topology(seed, given).await;
    let (seed, ms) = (&seed.host, started.elapsed().as_millis());
    match &map {
        Ok(DiscoveredTopology { topology, from_tables, .. }) => {
            let (cluster, nodes) = (&topology.cluster, topology.nodes.len());
            tracing::info!(%seed, %cluster, nodes, cql = from_tables, ms, "topology read");
        }
        Err(error) => tracing::warn!(%seed, fault = ?error.kind, ms, "topology read failed"),
    }
    map
}

/// Compares a topology read from one node's system tables with the tables of two `others`. If their
/// tokens differ, or neither answers, reads the topology again with nodetool, which shows the ring
/// that Cassandra routes by.
///
/// # Errors
/// nodetool cannot read the topology.
pub async fn cross_check(
    cluster: &dyn Cluster,
    discovery: &mut Discovery,
    others: &[CqlNode],
    given: &ReplicationOverrides,
) -> Result<(), ClusterError> {
    let wanted = discovery.from_tables && discovery.topology.nodes.len() > 1;
    let Some(cql) = cluster.cql().filter(|_| wanted) else { return Ok(()) };
    let topology = &discovery.topology;
    let ask = |index: usize| async move {
        let node = others.get(index)?;
        let differences = async { cql.connect(node).await?.differences(topology).await };
        timeout(CROSS_CHECK_TIMEOUT, differences).await.ok()?.ok()
    };
    let (one, other) = tokio::join!(ask(0), ask(1));
    let differences: Vec<_> = one.into_iter().chain(other).collect();
    discovery.notes.extend(differences.iter().filter_map(|differences| differences.ghosts.clone()));
    let why = match differences.iter().find_map(|differences| differences.tokens.as_ref()) {
        Some(differ) => format!("{differ}, according to {}", discovery.seed.host),
        None if differences.is_empty() => {
            format!("no other node confirmed the system tables of {}", discovery.seed.host)
        }
        None => return Ok(()),
    };
    let map = cluster.read_topology_by_nodetool(&discovery.seed, given).await?;
    (discovery.topology, discovery.from_tables) = (map.topology, false);
    discovery.notes.push(format!("JMX or nodetool read the ring instead of CQL: {why}"));
    discovery.notes.extend(map.notes);
    Ok(())
}

/// Reads the cluster again from the first of these nodes that answers. Any error leads to the next
/// node.
///
/// # Errors
/// The text of the last node's error.
pub(crate) async fn rediscover(
    cluster: &dyn Cluster,
    locator: &Arc<NodeLocator>,
    nodes: &[NodeId],
    given: &ReplicationOverrides,
) -> Result<Discovery, String> {
    let mut why = "no node is left to ask".to_owned();
    for node in nodes {
        let read = async {
            let seed = locator.locate(*node).await?;
            let DiscoveredTopology { topology, notes, from_tables } =
                read_topology(cluster, &seed, given).await?;
            let mut discovery =
                Discovery { topology, seed, skipped_seeds: Vec::new(), notes, from_tables };
            let others: Vec<CqlNode> =
                nodes.iter().filter(|id| *id != node).map(|id| locator.cql_node(*id)).collect();
            cross_check(cluster, &mut discovery, &others, given).await.map(|()| discovery)
        };
        match read.await {
            Ok(discovery) => return Ok(discovery),
            Err(error) => why = error.with_hint_text(),
        }
    }
    Err(why)
}
