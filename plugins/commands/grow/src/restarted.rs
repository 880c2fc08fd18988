//! Makes a node that was restarted during its join complete, before the cleanup deletes the former
//! replicas' copies of the writes that it has missed.
use quorate_bootstrap::{BootstrapHost, JoinHistory};
use quorate_repair::embedded::{NodeRepair, SegmentHost};
use quorate_sdk::{Failure, Node};

/// Keyspaces that have one replica by default, or whose rows are only diagnostics.
const SYSTEM: [&str; 3] = ["system_auth", "system_distributed", "system_traces"];

/// Repairs the run's node. Fails if a repair cannot bring it all writes.
pub(crate) fn repair(
    node: &Node<impl BootstrapHost + SegmentHost>,
    history: JoinHistory,
) -> Result<(), Failure> {
    if history == JoinHistory::StreamedAgain {
        node.warn("Cassandra was restarted during the join, and streamed all ranges again");
    } else {
        node.warn("Cassandra may have skipped ranges after a restart during the join");
        check_repairable(node)?;
    }
    let incomplete = "the node has joined but may lack writes, so run no cleanup before a retry";
    let repaired = NodeRepair::new(node, "joined").all_keyspaces();
    repaired.map(drop).map_err(|failure| failure.because(incomplete))
}

/// Refuses keyspaces with one replica. Their former replica takes no part in a repair.
fn check_repairable(node: &Node<impl BootstrapHost>) -> Result<(), Failure> {
    let keyspaces = node.host().keyspaces()?;
    let single = keyspaces.iter().filter(|keyspace| keyspace.replicas == 1);
    let (system, own): (Vec<_>, Vec<_>) =
        single.map(|keyspace| keyspace.name.as_str()).partition(|name| SYSTEM.contains(name));
    if system.contains(&"system_auth") {
        node.warn("system_auth has one replica: repeat any change of roles made during the join");
    }
    if own.is_empty() {
        return Ok(());
    }
    let message = format!(
        "the node has joined, but may lack writes to keyspaces with one replica ({}). Run no \
         cleanup, because the former replicas have the only copy. Cancel this job, run `quorate \
         shrink --node {} --wipe`, and add the host again",
        own.join(", "),
        node.facts().address
    );
    Err(Failure::new("incomplete", message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted};

    #[test]
    fn skipped_ranges_with_one_replica_stop_the_job() -> Result<(), Box<dyn std::error::Error>> {
        let keyspaces = r#"[{"name": "system_auth", "replicas": 1}, {"name": "a", "replicas": 1},
                            {"name": "b", "replicas": 3}]"#;
        let host = Scripted::new([("keyspaces", Reply::Json(keyspaces.parse()?))]);
        let end = repair(&host.node("UN"), JoinHistory::MayHaveSkipped);
        assert!(end.is_err_and(|failure| failure.message.contains("(a). Run no cleanup")));
        Ok(())
    }
}
