//! Reads the schema versions from one node.
use crate::{Nodetool, NodetoolError, pre_4_0_topology::require_legacy_release};
use quorate_ports::{NodeHost, SchemaReport};
use quorate_ring::parse::{self, DescribeClusterOutput};

/// Asks for `describecluster`, and a node before 4.0 for what it leaves out.
pub(crate) async fn read_schema(
    nodetool: &Nodetool,
    target: &NodeHost,
) -> Result<SchemaReport, NodetoolError> {
    let parse = parse::describecluster_of_any_version;
    match nodetool.query(target, &["describecluster"], parse).await? {
        DescribeClusterOutput::Full(description) => Ok(SchemaReport {
            versions: description.schema_versions,
            releases: description.versions,
            metadata_members: None,
            cluster: Some(description.name),
        }),
        DescribeClusterOutput::SchemaOnly(description) => {
            let release = nodetool.query(target, &["version"], parse::version);
            let gossip = nodetool.query(target, &["gossipinfo"], parse::gossipinfo);
            let (release, gossip) = tokio::try_join!(release, gossip)?;
            require_legacy_release(nodetool, target, &release)?;
            Ok(SchemaReport {
                versions: description.schema_versions,
                releases: parse::gossip_releases(&gossip),
                metadata_members: None,
                cluster: Some(description.name),
            })
        }
    }
}
