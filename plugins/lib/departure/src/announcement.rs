//! Notices a member that may have learned of a decommission only after its streams had begun.
//!
//! Cassandra announces `LEAVING`, sleeps, and streams without any acknowledgement. A member that
//! was frozen meanwhile still counts the node for its writes, and sends none to the new replicas.
use crate::receivers::SYSTEM;
use quorate_bootstrap::was_leave_announced;
use quorate_membership::MembershipHost;
use quorate_sdk::{Args, Failure, Node, ResultNote};

/// Asks for a repair if the run's node, which has left, may have writes that it did not hand over.
/// Fails if `--delete-machines` could then delete their only copy.
pub fn check_announcement(node: &Node<impl MembershipHost>, args: &Args) -> Result<(), Failure> {
    match was_leave_announced(node, args) {
        Ok(true) => Ok(()),
        Ok(false) => {
            node.warn(
                "gossip was interrupted at the start of the decommission, so the new replicas may \
                 lack writes. Until a repair, even QUORUM reads may miss them",
            );
            node.note(ResultNote::next_step("run `quorate repair`"));
            keep_sole_copies(node, args, "no-retry", "Run")
        }
        Err(failure) => {
            node.warn(&format!(
                "cannot check that all members knew of the decommission ({failure}). If one was \
                 down or frozen at its start, repair the cluster"
            ));
            if !args.flag("delete-machines")? {
                return Ok(());
            }
            let first_step = format!(
                "If its system.log was out of reach, correct that and run `quorate continue {} \
                 --retry-failed`. Otherwise run",
                node.context().job
            );
            keep_sole_copies(node, args, "log", &first_step)
        }
    }
}

fn keep_sole_copies(
    node: &Node<impl MembershipHost>,
    args: &Args,
    code: &'static str,
    first_step: &str,
) -> Result<(), Failure> {
    let keyspaces = node.host().keyspaces()?;
    let single = keyspaces.iter().filter(|keyspace| keyspace.replicas == 1);
    let names = single.map(|keyspace| keyspace.name.as_str());
    let own = Vec::from_iter(names.filter(|name| !SYSTEM.contains(name)));
    if own.is_empty() {
        return Ok(());
    }
    let keep = format!(
        "keep the data of {}: it may have the only copy of some writes to {}",
        node.facts().address,
        own.join(", ")
    );
    if args.flag("delete-machines")? {
        let message = format!(
            "the node has left, but {keep}. {first_step} `quorate cancel {}`, stop and disable the \
             service of each node that has left, and run `quorate repair`",
            node.context().job
        );
        return Err(Failure::new(code, message));
    }
    node.note(ResultNote::next_step(keep));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted, args, printed};

    #[test]
    fn gap_needs_a_repair_and_keeps_sole_copies() {
        for (view, replicas, deletes, is_done, warning) in [
            ("whole", 1, true, true, ""),
            ("", 1, true, false, "cannot check"),
            ("", 1, false, true, "cannot check"),
            ("", 3, true, true, "cannot check"),
            ("interrupted", 3, true, true, "Until a repair"),
            ("interrupted", 1, false, true, "Until a repair"),
            ("interrupted", 1, true, false, "Until a repair"),
        ] {
            let keyspaces = serde_json::json!([{"name": "shop", "replicas": replicas}]);
            let host = Scripted::new([
                ("peer-script n1 [] paths", printed("conf /c\nyaml /c/y\nlog /l")),
                ("peer-script n1 [] departure /l 0", printed(&format!("view {view}"))),
                ("keyspaces", Reply::Json(keyspaces)),
            ]);
            let args = args([("delete-machines", deletes.into())]);
            assert_eq!(check_announcement(&host.node("UN"), &args).is_ok(), is_done);
            let log = host.lines().concat();
            assert!(log.contains(warning) && log.is_empty() == warning.is_empty(), "{log}");
        }
    }
}
