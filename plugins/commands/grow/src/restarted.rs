//! Makes a node whose join was interrupted complete, before the cleanup deletes the former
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
    node.warn(match history {
        JoinHistory::StreamedAgain => {
            "Cassandra was restarted during the join, and streamed all ranges again"
        }
        JoinHistory::MayHaveSkipped => {
            "Cassandra may have skipped ranges after a restart during the join"
        }
        JoinHistory::MayBeDropped => {
            "gossip was interrupted during the join, and the logs do not show that all members \
             kept the node"
        }
        _ => "a member may not have sent all writes to the node during the join",
    });
    if history > JoinHistory::KnownLate {
        check_repairable(node, history)?;
    }
    let incomplete = "the node has joined but may lack writes, so run no cleanup before a retry";
    let repaired = NodeRepair::new(node, "joined").all_keyspaces();
    repaired.map(drop).map_err(|failure| failure.because(incomplete))
}

/// Refuses keyspaces with one replica. Their former replica takes no part in a repair.
fn check_repairable(node: &Node<impl BootstrapHost>, history: JoinHistory) -> Result<(), Failure> {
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
    let job = &node.context().job;
    // A member that could not be asked may yet show that nothing is missing.
    let (code, first_step) = match history {
        JoinHistory::MayBeDropped => (
            "log",
            format!(
                "If a member or its system.log was out of reach, correct that and run `quorate \
                 continue {job} --retry-failed`. Otherwise run"
            ),
        ),
        _ => ("no-retry", "Run".into()),
    };
    let message = format!(
        "the node has joined, but may lack writes to keyspaces with one replica ({}). Run no \
         cleanup, because the former replicas have the only copy. {first_step} `quorate cancel \
         {job}`, then `quorate shrink --node {} --wipe --no-cleanup`, and add the host again",
        own.join(", "),
        node.facts().address
    );
    Err(Failure::new(code, message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted};

    #[test]
    fn missed_writes_with_one_replica_stop_the_job() -> Result<(), Box<dyn std::error::Error>> {
        let keyspaces = r#"[{"name": "system_auth", "replicas": 1}, {"name": "a", "replicas": 1},
                            {"name": "b", "replicas": 3}]"#;
        for history in
            [JoinHistory::MayHaveSkipped, JoinHistory::MayBeDropped, JoinHistory::Dropped]
        {
            let host = Scripted::new([("keyspaces", Reply::Json(keyspaces.parse()?))]);
            let end = repair(&host.node("UN"), history);
            let may_retry = history == JoinHistory::MayBeDropped;
            assert!(end.is_err_and(|failure| (failure.code != "no-retry") == may_retry
                && failure.message.contains("--retry-failed") == may_retry
                && failure.message.contains("(a). Run no cleanup")));
        }
        Ok(())
    }
}
