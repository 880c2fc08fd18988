//! Reading the whole cluster from one node.
use crate::{
    Nodetool, NodetoolError,
    older::{Older, all_ranges, older},
    ranges::describe,
};
use quorate_ports::{ClusterError, ClusterFault, ClusterMap, GivenReplications, NodeHost};
use quorate_ring::{
    Address, ClusterDescription, Keyspace, Member, Mode, OwnedToken, Partitioner, Replication,
    Topology, TopologyError,
    parse::{self, ClusterAnswer},
};

/// Most ranges that are read to compare them with the tokens, over all keyspaces. One keyspace of a
/// thousand nodes with 256 tokens each describes itself in some 100 MB.
const COMPARED_RANGES: usize = 100_000;

/// A cluster that can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MapError {
    /// The node gave no usable answer.
    #[error(transparent)]
    Nodetool(#[from] NodetoolError),
    /// Its answers don't fit together.
    #[error("{host}: {error}")]
    Topology {
        /// The node.
        host: String,
        /// What doesn't fit.
        error: TopologyError,
        /// What a person types to see it.
        by_hand: String,
    },
}

impl From<MapError> for ClusterError {
    fn from(error: MapError) -> Self {
        let message = error.to_string();
        let hint = match error {
            MapError::Nodetool(error) => return error.into(),
            MapError::Topology { error: TopologyError::UnknownReplication(keyspace), .. } => {
                format!("say it: --rf {keyspace}:DC=N,DC=N")
            }
            MapError::Topology {
                error: TopologyError::OtherFactor { .. } | TopologyError::ToldOtherwise { .. },
                ..
            } => "correct --rf, or leave it out".into(),
            MapError::Topology { by_hand, .. } => format!("look at it: {by_hand}"),
        };
        Self { fault: ClusterFault::Unusable, message, hint }
    }
}

/// Reads one node's answers. Where what it describes isn't what follows from its tokens, they may
/// be of two moments: all are read once more.
pub(crate) async fn read(
    nodetool: &Nodetool,
    seed: &NodeHost,
    given: &GivenReplications,
) -> Result<ClusterMap, MapError> {
    let first = read_once(nodetool, seed, given).await;
    match &first {
        Ok(map) if map.topology.doubts.is_empty() => first,
        Ok(_) | Err(MapError::Topology { .. }) => read_once(nodetool, seed, given).await,
        Err(_) => first,
    }
}

async fn read_once(
    nodetool: &Nodetool,
    seed: &NodeHost,
    given: &GivenReplications,
) -> Result<ClusterMap, MapError> {
    let (rows, answer) = tokio::try_join!(
        nodetool.ask(seed, &["status"], parse::members),
        nodetool.ask(seed, &["describecluster"], parse::describecluster_of_any_version),
    )?;
    let misfit = |error| {
        let by_hand = |command| nodetool.call.by_hand(&seed.host, &[command]);
        let by_hand = format!("{}; {}", by_hand("status"), by_hand("describecluster"));
        MapError::Topology { host: seed.host.clone(), error, by_hand }
    };
    let class = match &answer {
        ClusterAnswer::Whole(description) => &description.partitioner,
        ClusterAnswer::SchemaOnly(schema) => &schema.partitioner,
    };
    let partitioner = Partitioner::from_class(class)
        .ok_or_else(|| misfit(TopologyError::UnknownPartitioner(class.clone())))?;
    let ring = nodetool.ask(seed, &["ring"], |text| parse::ring(partitioner, text));
    let ring = ring.await?;
    let (cluster, unknown, notes) = match answer {
        ClusterAnswer::Whole(description) => (description, Vec::new(), Vec::new()),
        ClusterAnswer::SchemaOnly(schema) => {
            let Older { cluster, unknown, notes } =
                older(nodetool, seed, schema, &rows, given).await?;
            (cluster, unknown, notes)
        }
    };
    if !unknown.is_empty() {
        let ranges = all_ranges(nodetool, seed, unknown).await?;
        let topology = Topology::from_ranges(rows, cluster, ring, ranges, given).map_err(misfit)?;
        return Ok(ClusterMap { topology, notes, from_tables: false });
    }
    Topology::check_by_hand(&cluster.keyspaces, given).map_err(misfit)?;
    let compared = worth_comparing(&cluster, &rows, &ring);
    let named = compared.into_iter().map(|ks| (ks.name.clone(), ks)).collect();
    let ranges = describe(nodetool, seed, named).await?;
    let metadata = metadata_service(nodetool, seed, &cluster).await?;
    let mut topology = Topology::from_parts(rows, cluster, ring, &ranges).map_err(misfit)?;
    for address in metadata {
        let unknown = || TopologyError::UnknownOwner(address);
        let id = topology.by_address(address).ok_or_else(unknown).map_err(misfit)?;
        topology.metadata_service.push(id);
    }
    Ok(ClusterMap { topology, notes, from_tables: false })
}

/// Keyspaces whose ranges are held against the tokens: as many as are worth their time, one at
/// least; all where a node joins: it may be replacing one that is shown nowhere else.
fn worth_comparing(
    cluster: &ClusterDescription,
    rows: &[Member],
    ring: &[OwnedToken],
) -> Vec<Keyspace> {
    let mut keyspaces = Topology::distinct_replications(cluster, rows);
    if !rows.iter().any(|row| row.status.mode == Mode::Joining) {
        keyspaces.truncate((COMPARED_RANGES / ring.len().max(1)).max(1));
    }
    keyspaces
}

/// The members of the cluster metadata service, where there is one: from Cassandra 6 on, which
/// shows its keyspace.
async fn metadata_service(
    nodetool: &Nodetool,
    seed: &NodeHost,
    description: &ClusterDescription,
) -> Result<Vec<Address>, NodetoolError> {
    let is_meta = |keyspace: &Keyspace| matches!(keyspace.replication, Replication::Meta(_));
    if !description.keyspaces.iter().any(is_meta) {
        return Ok(Vec::new());
    }
    let asked = nodetool.ask(seed, &["cms", "describe"], parse::cms);
    Ok(asked.await?.members)
}
