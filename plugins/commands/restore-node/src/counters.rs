//! Decides whether a restored node may lead counter writes, which it does once CQL is open. It
//! needs the newest copy of its own shards first.
use crate::live_schema::LiveSchema;
use quorate_membership::repair;
use quorate_sdk::{Failure, Host, Node, NodeFacts, NodeFactsExt, RepairQuery, Repairs, Replicas};

/// Refuses `--no-repair` if a replicated table has counters, and warns if that is unknown.
pub(crate) fn check_no_repair(node: &Node<impl Host>, live: &LiveSchema) -> Result<(), Failure> {
    if let Err(why) = live {
        node.warn(&format!(
            "cannot check for counter tables over CQL ({why}), so with --no-repair the node will \
             stay closed to clients"
        ));
    }
    live.iter().flatten().find(|table| table.has_counters).map_or(Ok(()), |table| {
        let why = format!(
            "{} has counters, and an unrepaired node would overwrite their values on all \
             replicas: remove --no-repair",
            table.qualified_name()
        );
        Err(Failure::new("refused", why))
    })
}

/// Returns `true` if it is known that no replicated table has counters.
pub(crate) fn are_absent(live: &LiveSchema) -> bool {
    live.as_ref().is_ok_and(|tables| !tables.iter().any(|table| table.has_counters))
}

/// Describes a replica that is down and may have newer shards than all others, if there is one. The
/// stage needs `all_ranges`.
pub(crate) fn find_missing_replica(
    node: &Node<impl Host + Repairs + Replicas>,
    members: &[NodeFacts],
    live: &LiveSchema,
) -> Result<Option<String>, Failure> {
    let is_down = |member: &&NodeFacts| !member.is_up() && member.key != node.facts().key;
    let down = Vec::from_iter(members.iter().filter(is_down));
    if down.is_empty() {
        return Ok(None);
    }
    for keyspace in repair::keyspaces(node.host())? {
        let mut tables = live.iter().flatten().filter(|table| table.keyspace == keyspace);
        if live.is_ok() && !tables.any(|table| table.has_counters) || keyspace == "system_auth" {
            continue;
        }
        let query = RepairQuery { keyspace, ..RepairQuery::default() };
        let ranges = node.host().remaining(&query)?.ranges;
        let is_replica = |key| ranges.iter().any(|range| range.replicas.contains(key));
        if let Some(member) = down.iter().find(|member| is_replica(&member.key)) {
            return Ok(Some(format!(
                "{} is down and may have newer counters of {}, so CQL stays closed on this node \
                 until that one is started, restored, replaced or removed",
                member.address, query.keyspace
            )));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live_schema::LiveTable;
    use quorate_sdk::testing::{Reply, Scripted, facts};
    use serde_json::json;

    fn schema(has_counters: bool) -> LiveSchema {
        let (keyspace, name) = ("shop".into(), "hits".into());
        Ok(vec![LiveTable { keyspace, name, gc_grace_seconds: 9, has_counters }])
    }

    fn unknown() -> LiveSchema {
        Err(Failure::new("cql-login", "no login"))
    }

    #[test]
    fn no_repair_is_refused_only_with_counters() {
        let node = Scripted::default().node("DN");
        let verdict = |live| (check_no_repair(&node, &live).is_ok(), are_absent(&live));
        let verdicts = [schema(true), schema(false), unknown()].map(verdict);
        assert_eq!(verdicts, [(false, false), (true, true), (true, false)]);
    }

    #[test]
    fn only_a_down_replica_of_counters_is_missed() {
        for (live, down, is_missed) in [
            (schema(true), "n2", true),
            (unknown(), "n2", true),
            (schema(true), "n3", false),
            (schema(false), "n2", false),
        ] {
            let range = json!({"start": "0", "end": "9", "replicas": ["n1", "n2"]});
            let host = Scripted::new([
                ("keyspaces", Reply::Json(json!([{"name": "shop", "replicas": 2}]))),
                ("repairs remaining shop", Reply::Json(json!({"ranges": [range]}))),
            ]);
            let members = [facts("DN"), NodeFacts { key: down.into(), ..facts("DN") }];
            let found = find_missing_replica(&host.node("DN"), &members, &live);
            assert_eq!(found.map(|text| text.is_some()), Ok(is_missed));
        }
    }
}
