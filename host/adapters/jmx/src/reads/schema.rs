//! The versions that `nodetool describecluster` prints, and the members from `nodetool cms`.
use super::beans::{FAILURE_DETECTOR, NodeBeans, ReadResult, address, list_of, map_of, printable};
use crate::value::JavaValue;
use quorate_ports::SchemaReport;
use quorate_ring::{Address, parse};
use std::collections::BTreeMap;

const STORAGE_PROXY: &str = "org.apache.cassandra.db:type=StorageProxy";
const GOSSIPER: &str = "org.apache.cassandra.net:type=Gossiper";

type NodesByVersion = BTreeMap<String, Vec<Address>>;

/// Returns the versions, and the nodes that did not report their schema.
pub(crate) async fn read(node: &NodeBeans) -> ReadResult<(SchemaReport, Vec<Address>)> {
    // Cassandra waits ten seconds for a frozen peer, so this call shares no batch and no lock.
    let mut versions =
        node.attribute(STORAGE_PROXY, "SchemaVersions").await?.convert(by_version)?;
    let unreachable = versions.remove("UNREACHABLE").unwrap_or_default();
    let (releases, cluster) = (releases(node).await?, Some(node.cluster.clone()));
    Ok((SchemaReport { versions, releases, metadata_members: None, cluster }, unreachable))
}

/// Returns the equivalent of `nodetool gossipinfo`.
pub(crate) async fn gossip(
    node: &NodeBeans,
) -> ReadResult<BTreeMap<Address, parse::GossipEndpoint>> {
    let name =
        if node.is_before((4, 0)) { "AllEndpointStates" } else { "AllEndpointStatesWithPort" };
    // nodetool prints this text as a line.
    let as_printed = |text: &JavaValue| parse::gossipinfo(&format!("{}\n", text.as_text()?)).ok();
    node.attribute(FAILURE_DETECTOR, name).await?.convert(as_printed)
}

async fn releases(node: &NodeBeans) -> ReadResult<NodesByVersion> {
    if node.is_before((4, 0)) {
        return Ok(parse::gossip_releases(&gossip(node).await?));
    }
    let mut releases =
        node.attribute(GOSSIPER, "ReleaseVersionsWithPort").await?.convert(by_version)?;
    // Gossip has no release for these nodes yet.
    releases.remove("");
    Ok(releases)
}

fn by_version(map: &JavaValue) -> Option<NodesByVersion> {
    map_of(map, printable, |nodes| list_of(nodes, address))
}

pub(crate) async fn metadata_members(node: &NodeBeans) -> ReadResult<Vec<Address>> {
    let service = node.describe_cms().await?;
    service.convert(|service| parse::cms_members(service.get("MEMBERS")?.as_text()?).ok())
}
