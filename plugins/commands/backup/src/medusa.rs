//! The stages of `backup --tool medusa`.
use quorate_node_data::answer;
use quorate_sdk::{Failure, Host, Node, Nodetool, Outcome, Shell};

const USE_SNAPSHOT: &str = "--use-existing-snapshot";

fn can_use_snapshot<H: Host + Shell>(node: &Node<H>) -> Result<bool, Failure> {
    Ok(answer(node.shell(["medusa", "backup", "--help"]))?.contains(USE_SNAPSHOT))
}

fn clear_snapshot<H: Host + Nodetool>(node: &Node<H>, tag: &str) -> Result<(), Failure> {
    answer(node.nodetool(["clearsnapshot", "-t", &format!("medusa-{tag}")])).map(drop)
}

/// Takes the snapshot under the name that Medusa expects, so that all nodes take theirs together.
pub(crate) fn take_snapshot<H: Host + Nodetool + Shell>(
    node: &Node<H>,
    tag: &str,
) -> Result<Outcome, Failure> {
    if !can_use_snapshot(node)? {
        node.warn(&format!("this Medusa lacks {USE_SNAPSHOT}: it takes the snapshot later"));
        return Ok(Outcome::done("left the snapshot to Medusa"));
    }
    if node.context().attempt > 1 {
        clear_snapshot(node, tag)?;
    }
    node.nodetool(["snapshot", "-t", &format!("medusa-{tag}")]).check()?;
    Ok(Outcome::done(format!("took the snapshot medusa-{tag}")))
}

/// Runs Medusa. It clears its snapshot even if the upload fails, so a retry needs a new one.
pub(crate) fn upload<H: Host + Nodetool + Shell>(
    node: &Node<H>,
    tag: &str,
) -> Result<Outcome, Failure> {
    let is_retry = node.context().attempt > 1;
    if is_retry {
        node.warn("this retry takes a new snapshot, later than those of the other nodes");
        clear_snapshot(node, tag)?;
    }
    let flag = (!is_retry && can_use_snapshot(node)?).then_some(USE_SNAPSHOT);
    let uploaded = node.shell(["medusa", "backup", "--backup-name", tag].into_iter().chain(flag));
    uploaded.check().inspect_err(|failure| {
        // A Medusa that fails early leaves the snapshot. One that may still run needs it.
        if failure.code == "exit" && clear_snapshot(node, tag).is_err() {
            node.warn(&format!("the snapshot medusa-{tag} may remain"));
        }
    })?;
    Ok(Outcome::done(format!("backed up with medusa as {tag}")))
}
