//! Reads the whole topology from one node, with the same cross-checks as through nodetool.
use super::{
    beans::{NodeBeans, ReadFailure, ReadResult, list_of, printable},
    ring,
    ring_cache::RingCache,
    schema,
};
use crate::{
    rmi::{Operation, ReadError, Request},
    value::JavaValue,
};
use quorate_ports::ReplicationOverrides;
use quorate_ring::{
    ClusterDescription, DescribedRing, Keyspace, KeyspaceName, Partitioner, Replication, Topology,
    TopologyError, parse,
};
use std::collections::BTreeMap;

/// The local keyspaces of every release that does not report replication.
const LOCAL_KEYSPACES: [&str; 2] = ["system", "system_schema"];

/// The reason why a node's MBeans give no topology, although JMX works.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TopologyGap {
    #[error("this Cassandra release does not report the replication of keyspaces")]
    UnknownReplication,
    #[error(transparent)]
    Inconsistent(TopologyError),
}

/// Reads the topology. Inconsistent answers may be from different moments, so in that case all are
/// read once more. That includes a keyspace that was dropped meanwhile.
pub(crate) async fn read(
    node: &NodeBeans,
    cache: &RingCache,
    given: &ReplicationOverrides,
) -> ReadResult<Result<Topology, TopologyGap>> {
    let first = read_once(node, cache, given).await;
    let is_doubtful = match &first {
        Ok(Ok(topology)) => !topology.mismatches.is_empty(),
        Ok(Err(gap)) => matches!(gap, TopologyGap::Inconsistent(_)),
        Err(failure) => matches!(failure, ReadFailure::Member { .. }),
    };
    if is_doubtful { read_once(node, cache, given).await } else { first }
}

async fn read_once(
    node: &NodeBeans,
    cache: &RingCache,
    given: &ReplicationOverrides,
) -> ReadResult<Result<Topology, TopologyGap>> {
    // The versions come first. With old keyspaces under a new version, no later poll would find the
    // topology outdated.
    let (report, unreachable) = schema::read(node).await?;
    let [class, names] = node.storage(["PartitionerName", "Keyspaces"]).await?;
    let partitioner =
        class.convert(|class| Partitioner::from_class(class.as_text()?.rsplit('.').next()?))?;
    let names: Vec<String> = names.convert(|names| list_of(names, printable))?;
    let (keyspaces, unreported) = keyspaces(node, &names).await?;
    if unreported.iter().any(|name| !given.contains_key(name)) {
        return Ok(Err(TopologyGap::UnknownReplication));
    }
    if let Err(error) = Topology::check_given_replications(&keyspaces, given) {
        return Ok(Err(TopologyGap::Inconsistent(error)));
    }
    let (rows, tokens) = ring::members_and_tokens(node, cache, partitioner).await?;
    let mut data_centers = BTreeMap::new();
    for row in &rows {
        *data_centers.entry(row.data_center.clone()).or_default() += 1;
    }
    let cluster = ClusterDescription {
        name: node.cluster.clone(),
        partitioner: partitioner.class().into(),
        schema_versions: report.versions,
        unreachable,
        data_centers,
        versions: report.releases,
        keyspaces,
    };
    let built = if unreported.is_empty() {
        let compared = Topology::keyspaces_to_compare(&cluster, &rows, &tokens);
        let ranges = with_ranges(node, compared, |keyspace| &keyspace.name).await?;
        Topology::from_parts(rows, cluster, tokens, &ranges)
    } else {
        let ranges = with_ranges(node, unreported, |name| name).await?;
        Topology::from_ranges(rows, cluster, tokens, ranges, given)
    };
    let built = match built {
        Ok(mut topology) if topology.has_metadata_service() => {
            let members = schema::metadata_members(node).await?;
            topology.set_metadata_members(&members).map(|()| topology)
        }
        built => built,
    };
    Ok(built.map_err(TopologyGap::Inconsistent))
}

/// Returns the keyspaces whose replication is known, and the names of the others. 3.0 and early
/// releases of 3.11 report none.
async fn keyspaces(
    node: &NodeBeans,
    names: &[String],
) -> ReadResult<(Vec<Keyspace>, Vec<KeyspaceName>)> {
    let requests: Vec<Request<'_>> =
        names.iter().map(|name| Request::Invoke(Operation::KeyspaceReplication(name))).collect();
    let replies = node.batch("getKeyspaceReplicationInfo", &requests).await?;
    let (mut known, mut unreported) = (Vec::new(), Vec::new());
    for (name, info) in names.iter().zip(replies) {
        let name = KeyspaceName::new(name.as_str());
        if !info.reply.as_ref().is_err_and(ReadError::is_missing_member) {
            let replication = info.convert(|info| parse::replication(&printable(info)?).ok())?;
            known.push(Keyspace { name, replication });
        } else if LOCAL_KEYSPACES.contains(&name.as_str()) {
            known.push(Keyspace { name, replication: Replication::Local });
        } else {
            unreported.push(name);
        }
    }
    // Every node has these. Without them, the list is not the schema's.
    if !LOCAL_KEYSPACES.iter().all(|local| names.iter().any(|name| name == local)) {
        return Err(ReadFailure::Unexpected("Keyspaces"));
    }
    Ok((known, unreported))
}

/// Reads the ranges of one keyspace after another, because each reply can have 100 MB.
async fn with_ranges<T>(
    node: &NodeBeans,
    keyspaces: Vec<T>,
    name_of: fn(&T) -> &KeyspaceName,
) -> ReadResult<Vec<(T, DescribedRing)>> {
    let mut described = Vec::new();
    for keyspace in keyspaces {
        let name = name_of(&keyspace);
        let request = Request::Invoke(Operation::DescribeRing(name.as_str()));
        let ranges = node.request("describeRingJMX", request).await?.convert(|ranges| {
            let ranges: Vec<&str> = list_of(ranges, JavaValue::as_text)?;
            parse::token_ranges(name, &ranges).ok()
        })?;
        described.push((keyspace, ranges));
    }
    Ok(described)
}
