//! The check of every command that would start a node that it finds down.
use quorate_sdk::{Condition, Failure, Host, Node, NodeFactsExt};

/// Refuses a down node that joins, or is being removed or replaced. The host holds one that is up.
/// A node that died in its own decommission may start, and is then a normal member again.
///
/// # Errors
/// Code `refused`.
pub fn check_may_start(node: &Node<impl Host>) -> Result<(), Failure> {
    let facts = node.facts();
    if facts.is_up() {
        return Ok(());
    }
    if facts.state.0.ends_with('L') {
        return check_not_removed(node);
    }
    // A replacement at the same address is shown as DN while it streams.
    let mode = || node.refresh().ok().and_then(|facts| facts.live?.mode);
    let why = if facts.state.0.ends_with('J')
        || matches!(mode().as_deref(), Some("JOINING" | "JOINING_FAILED"))
    {
        "the node has not finished its join, and could miss writes after a restart: continue the \
         job that adds it (see `quorate jobs`). Without such a job, finish the join by hand"
    } else if facts.host_id.is_none()
        && node.host().topology()?.nodes.iter().any(|other| other.state.0.ends_with('J'))
    {
        // `nodetool status` does not list a node that is being replaced at another address.
        "a joining node is replacing this node, which must not start again"
    } else {
        return Ok(());
    };
    Err(Failure::new("refused", why))
}

fn check_not_removed(node: &Node<impl Host>) -> Result<(), Failure> {
    let condition = Condition::State { is: "not-removed".into() };
    node.host().wait(&condition, Some(0)).map(drop).map_err(|error| {
        let message = format!(
            "cannot start this DL node ({}). After a removal has begun, it must never start with \
             its old data: finish that with `quorate remove-node --node {}`",
            error.message,
            node.facts().address
        );
        Failure::new("refused", message)
    })
}
