//! Short digests by which stages and jobs compare a node's ranges.
use quorate_membership::text::digest;
use quorate_sdk::{Failure, Host, Replicas};
use std::collections::BTreeMap;

/// Returns `KEYSPACE DIGEST` for each keyspace, from the node's primary ranges and their replicas.
/// Those count by their host ids, which outlast a change of address.
pub(crate) fn ring_lines(
    host: &(impl Host + Replicas),
    keyspaces: &[String],
) -> Result<Vec<String>, Failure> {
    let members = host.topology()?.nodes.into_iter();
    let ids = BTreeMap::from_iter(members.filter_map(|node| Some((node.key, node.host_id?))));
    let line = |keyspace: &String| {
        let mut ranges = Vec::from_iter(host.ranges(keyspace)?.iter().map(|range| {
            let replicas = range.replicas.iter().map(|key| ids.get(key).unwrap_or(key).as_str());
            let mut replicas = Vec::from_iter(replicas);
            replicas.sort_unstable();
            format!("{} {} {}", range.start, range.end, replicas.join(" "))
        }));
        ranges.sort();
        Ok(format!("{keyspace} {}", digest(&ranges.join(","))))
    };
    keyspaces.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::ring_lines;
    use quorate_sdk::{
        NodeFacts,
        testing::{Reply, Scripted, facts, topology},
    };
    use serde_json::json;

    #[test]
    fn another_replica_counts_but_not_its_address() {
        let lines = |key: &str, id: &str| {
            let node = NodeFacts { key: key.into(), host_id: Some(id.into()), ..facts("UN") };
            let ranges = Reply::Json(json!([{"start": "1", "end": "2", "replicas": [key]}]));
            let host = Scripted::new([("topology", topology([node])), ("ranges k", ranges)]);
            ring_lines(&host, &["k".into()]).unwrap()
        };
        assert_eq!(lines("n1", "a"), lines("n2", "a"));
        assert_ne!(lines("n1", "a"), lines("n2", "b"));
    }
}
