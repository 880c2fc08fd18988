//! The schema versions, as one node tells them.
use crate::{
    Nodetool, NodetoolError,
    older::{releases, whole_for},
};
use quorate_ports::{NodeHost, SchemaTold};
use quorate_ring::parse::{self, ClusterAnswer};

/// Asks for `describecluster`, and a node before 4.0 for what it leaves out.
pub(crate) async fn schema(
    nodetool: &Nodetool,
    target: &NodeHost,
) -> Result<SchemaTold, NodetoolError> {
    let parse = parse::describecluster_of_any_version;
    match nodetool.ask(target, &["describecluster"], parse).await? {
        ClusterAnswer::Whole(told) => {
            Ok(SchemaTold { versions: told.schema_versions, releases: told.versions })
        }
        ClusterAnswer::SchemaOnly(told) => {
            let release = nodetool.ask(target, &["version"], parse::version);
            let gossip = nodetool.ask(target, &["gossipinfo"], parse::gossipinfo);
            let (release, gossip) = tokio::try_join!(release, gossip)?;
            whole_for(nodetool, target, &release)?;
            Ok(SchemaTold { versions: told.schema_versions, releases: releases(&gossip) })
        }
    }
}
