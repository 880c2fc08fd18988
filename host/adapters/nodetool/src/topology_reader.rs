//! Reads the cluster's topology from one node.
use crate::{
    Nodetool, NodetoolError,
    pre_4_0_topology::{LegacyDescription, all_ranges, describe_legacy},
    read_ranges::describe_ranges,
};
use quorate_ports::{
    ClusterError, ClusterErrorKind, DiscoveredTopology, NodeHost, ReplicationOverrides,
};
use quorate_ring::{
    Partitioner, Topology, TopologyError,
    parse::{self, DescribeClusterOutput},
};

/// Failure to read the topology.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TopologyReadError {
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
        /// The commands with which the operator can see the inconsistency.
        manual_command: String,
    },
}

impl From<TopologyReadError> for ClusterError {
    fn from(error: TopologyReadError) -> Self {
        let message = error.to_string();
        let hint = match error {
            TopologyReadError::Nodetool(error) => return error.into(),
            TopologyReadError::Topology {
                error: TopologyError::UnknownReplication(keyspace),
                ..
            } => {
                format!("give the replication with --rf {keyspace}:DC=N,DC=N")
            }
            TopologyReadError::Topology {
                error:
                    TopologyError::GivenFactorMismatch { .. }
                    | TopologyError::GivenReplicationMismatch { .. },
                ..
            } => "correct or remove --rf".into(),
            TopologyReadError::Topology { manual_command, .. } => {
                format!("check the output of: {manual_command}")
            }
        };
        Self { kind: ClusterErrorKind::Unusable, message, hint }
    }
}

/// Reads the topology from one node. Inconsistent answers may be from different moments, so in that
/// case all are read once more.
pub(crate) async fn read(
    nodetool: &Nodetool,
    seed: &NodeHost,
    given: &ReplicationOverrides,
) -> Result<DiscoveredTopology, TopologyReadError> {
    let first = read_once(nodetool, seed, given).await;
    match &first {
        Ok(map) if map.topology.mismatches.is_empty() => first,
        Ok(_) | Err(TopologyReadError::Topology { .. }) => read_once(nodetool, seed, given).await,
        Err(_) => first,
    }
}

async fn read_once(
    nodetool: &Nodetool,
    seed: &NodeHost,
    given: &ReplicationOverrides,
) -> Result<DiscoveredTopology, TopologyReadError> {
    let (rows, answer) = tokio::try_join!(
        nodetool.query(seed, &["status"], parse::members),
        nodetool.query(seed, &["describecluster"], parse::describecluster_of_any_version),
    )?;
    let inconsistent = |error| {
        let manual_command = |command| nodetool.call.manual_command(&seed.host, &[command]);
        let manual_command =
            format!("{}; {}", manual_command("status"), manual_command("describecluster"));
        TopologyReadError::Topology { host: seed.host.clone(), error, manual_command }
    };
    let class = match &answer {
        DescribeClusterOutput::Full(description) => &description.partitioner,
        DescribeClusterOutput::SchemaOnly(schema) => &schema.partitioner,
    };
    let partitioner = Partitioner::from_class(class)
        .ok_or_else(|| inconsistent(TopologyError::UnknownPartitioner(class.clone())))?;
    let ring = nodetool.query(seed, &["ring"], |text| parse::ring(partitioner, text));
    let ring = ring.await?;
    let (cluster, unknown_keyspaces, notes) = match answer {
        DescribeClusterOutput::Full(description) => (description, Vec::new(), Vec::new()),
        DescribeClusterOutput::SchemaOnly(schema) => {
            let LegacyDescription { cluster, unknown_keyspaces, notes } =
                describe_legacy(nodetool, seed, schema, &rows, given).await?;
            (cluster, unknown_keyspaces, notes)
        }
    };
    if !unknown_keyspaces.is_empty() {
        let ranges = all_ranges(nodetool, seed, unknown_keyspaces).await?;
        let topology =
            Topology::from_ranges(rows, cluster, ring, ranges, given).map_err(inconsistent)?;
        return Ok(DiscoveredTopology { topology, notes, from_tables: false });
    }
    Topology::check_given_replications(&cluster.keyspaces, given).map_err(inconsistent)?;
    let compared = Topology::keyspaces_to_compare(&cluster, &rows, &ring);
    let named = compared.into_iter().map(|ks| (ks.name.clone(), ks)).collect();
    let ranges = describe_ranges(nodetool, seed, named).await?;
    let mut topology = Topology::from_parts(rows, cluster, ring, &ranges).map_err(inconsistent)?;
    if topology.has_metadata_service() {
        let service = nodetool.query(seed, &["cms", "describe"], parse::cms).await?;
        topology.set_metadata_members(&service.members).map_err(inconsistent)?;
    }
    Ok(DiscoveredTopology { topology, notes, from_tables: false })
}
