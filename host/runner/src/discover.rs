//! Reading the ring from one node.
use crate::whereabouts::Whereabouts;
use quorate_ports::{
    Cluster, ClusterError, ClusterFault, ClusterMap, CqlNode, GivenReplications, NodeHost,
};
use quorate_ring::{NodeId, Topology};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// How long another node's tables are waited for.
const COMPARING: Duration = Duration::from_secs(10);

/// The cluster and who described it.
#[derive(Clone, Debug)]
pub struct Discovered {
    /// The cluster.
    pub topology: Topology,
    /// The seed that answered.
    pub seed: NodeHost,
    /// Seeds that were tried before and why they didn't answer.
    pub passed_over: Vec<String>,
    /// What a person should know of how it was read.
    pub notes: Vec<String>,
    /// The tokens are those of the seed's system tables: see [`cross_check`].
    pub from_tables: bool,
}

/// A cluster that can't be read. Nothing was touched.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiscoverError {
    /// No seed answered; one line each, and the first one's cure.
    #[error("no seed host answered: {}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    NoSeed(Vec<ClusterError>),
    /// A seed was reached and what it answered can't be used.
    #[error(transparent)]
    Unusable(ClusterError),
}

impl DiscoverError {
    /// What to do about it; empty where the message says it all.
    pub fn hint(&self) -> String {
        let error = match self {
            Self::NoSeed(errors) => errors.first(),
            Self::Unusable(error) => Some(error),
        };
        error.map(|error| error.hint.clone()).unwrap_or_default()
    }
}

/// Reads the cluster from the first seed that answers, versions before 4.0 with what was `given`. A
/// seed that can't be reached, or where what asks it doesn't run, is passed over; one that answers
/// what can't be understood ends the search, because another might be misread in the same way.
///
/// # Errors
/// What can't be read, and where.
pub async fn discover(
    cluster: &dyn Cluster,
    seeds: &[NodeHost],
    given: &GivenReplications,
) -> Result<Discovered, DiscoverError> {
    let mut failures = Vec::new();
    for seed in seeds {
        match read_topology(cluster, seed, given).await {
            Ok(ClusterMap { topology, notes, from_tables }) => {
                let passed_over = failures.iter().map(ToString::to_string).collect();
                return Ok(Discovered {
                    topology,
                    seed: seed.clone(),
                    passed_over,
                    notes,
                    from_tables,
                });
            }
            Err(error) if error.fault == ClusterFault::Unusable => {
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
    given: &GivenReplications,
) -> Result<ClusterMap, ClusterError> {
    let started = Instant::now();
    let map = cluster.map(seed, given).await;
    let (seed, ms) = (&seed.host, started.elapsed().as_millis());
    match &map {
        Ok(ClusterMap { topology, from_tables, .. }) => {
            let (cluster, nodes) = (&topology.cluster, topology.nodes.len());
            tracing::info!(%seed, %cluster, nodes, cql = from_tables, ms, "topology read");
        }
        Err(error) => tracing::warn!(%seed, fault = ?error.fault, ms, "topology read failed"),
    }
    map
}

/// Holds a map from one node's tables against the tables of two `others`. Where their tokens
/// differ, or neither answers, nodetool reads the map: it shows the ring by which Cassandra routes.
///
/// # Errors
/// nodetool can't read the map.
pub async fn cross_check(
    cluster: &dyn Cluster,
    found: &mut Discovered,
    others: &[CqlNode],
    given: &GivenReplications,
) -> Result<(), ClusterError> {
    let wanted = found.from_tables && found.topology.nodes.len() > 1;
    let Some(cql) = cluster.cql().filter(|_| wanted) else { return Ok(()) };
    let topology = &found.topology;
    let ask = |place: usize| async move {
        let node = others.get(place)?;
        let told = async { cql.connect(node).await?.differences(topology).await };
        timeout(COMPARING, told).await.ok()?.ok()
    };
    let (one, other) = tokio::join!(ask(0), ask(1));
    let told: Vec<_> = one.into_iter().chain(other).collect();
    found.notes.extend(told.iter().filter_map(|told| told.ghosts.clone()));
    let why = match told.iter().find_map(|told| told.tokens.as_ref()) {
        Some(differ) => format!("{differ}, as {} tells it", found.seed.host),
        None if told.is_empty() => {
            format!("no other node confirmed the tables of {}", found.seed.host)
        }
        None => return Ok(()),
    };
    let map = cluster.map_by_nodetool(&found.seed, given).await?;
    (found.topology, found.from_tables) = (map.topology, false);
    found.notes.push(format!("nodetool read the ring instead of CQL: {why}"));
    found.notes.extend(map.notes);
    Ok(())
}

/// Reads the cluster anew from the first of these nodes that answers, whatever keeps the others.
///
/// # Errors
/// In words: what the last of them said.
pub(crate) async fn read_anew(
    cluster: &dyn Cluster,
    whereabouts: &Arc<Whereabouts>,
    nodes: &[NodeId],
    given: &GivenReplications,
) -> Result<Discovered, String> {
    let mut why = "no node is left to ask".to_owned();
    for node in nodes {
        let read = async {
            let seed = whereabouts.reach(*node).await?;
            let ClusterMap { topology, notes, from_tables } =
                read_topology(cluster, &seed, given).await?;
            let mut found =
                Discovered { topology, seed, passed_over: Vec::new(), notes, from_tables };
            let others: Vec<CqlNode> =
                nodes.iter().filter(|id| *id != node).map(|id| whereabouts.port_of(*id)).collect();
            cross_check(cluster, &mut found, &others, given).await.map(|()| found)
        };
        match read.await {
            Ok(found) => return Ok(found),
            Err(error) => why = error.whole(),
        }
    }
    Err(why)
}
