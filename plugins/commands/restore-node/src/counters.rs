//! Finds the counter tables, whose values a restored node would overwrite before its repair.
use crate::{
    host::RestoreHost,
    live_schema::{self, LiveSchema},
};
use quorate_lifecycle::Paths;
use quorate_membership::counters::read_keyspaces;
use quorate_sdk::{Failure, Host, Node, NodeFacts};

/// Refuses `--no-repair` if a replicated table has counters, and warns if that is unknown.
pub(crate) fn check_no_repair(node: &Node<impl Host>, live: &LiveSchema) -> Result<(), Failure> {
    if let Err(why) = live {
        node.warn(&format!(
            "cannot check for counter tables over CQL ({why}), so the job checks after the \
             start: with counters, --no-repair leaves the node closed to clients"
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

/// Returns the replicated keyspaces with counter tables, as CQL has shown them.
pub(crate) fn keyspaces_in(live: LiveSchema) -> Result<Vec<String>, Failure> {
    Ok(live?.into_iter().filter(|table| table.has_counters).map(|table| table.keyspace).collect())
}

/// Reads those keyspaces over CQL, or else from the schema of the node, which has started.
pub(crate) fn keyspaces_after_start(
    node: &Node<impl RestoreHost>,
    paths: &Paths,
    members: &[NodeFacts],
) -> Result<Vec<String>, Failure> {
    keyspaces_in(live_schema::read(node, members)).or_else(|_| read_keyspaces(node, paths, members))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::live_schema::LiveTable;
    use quorate_sdk::testing::Scripted;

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
        let verdict =
            |live| (check_no_repair(&node, &live).is_ok(), keyspaces_in(live) == Ok(Vec::new()));
        let verdicts = [schema(true), schema(false), unknown()].map(verdict);
        assert_eq!(verdicts, [(false, false), (true, true), (true, false)]);
    }
}
