//! Removes the data that a node has handed over.
use quorate_lifecycle::Release;
use quorate_sdk::{Failure, Host, NODETOOL_CALL, Node, Nodetool, OnLost, Outcome, Script};

const SCRIPT: &str = include_str!("../../../scripts/cleanup.sh");
const COMMON: &str = include_str!("../../../scripts/shared/common.sh");
const JOBS: &str = "2";

/// Runs a cleanup. The host starts it only in a stable ring, but somebody may change the ring
/// later. Since 4.1.1 Cassandra then refuses to go on (CASSANDRA-16418). Older releases would
/// delete streamed data, so they get the script of `quorate cleanup`, which watches the ring.
pub(crate) fn run(node: &Node<impl Host + Nodetool + Script>) -> Result<Outcome, Failure> {
    node.progress("cleaning up");
    let first_safe = Release::parse("4.1.1")?;
    let call = if Release::of(node.facts()).is_ok_and(|release| release >= first_safe) {
        node.nodetool(["cleanup", "-j", JOBS])
    } else {
        let call = node.script(SCRIPT.replace(". ./shared/common.sh", COMMON), [NODETOOL_CALL]);
        call.titled("cleanup").env("KEYSPACE", "").env("TABLE", "").env("JOBS", JOBS)
    };
    let output = call.on_lost(OnLost::Again).check()?.stdout;
    // nodetool exits with 0 although Cassandra has given up on a table.
    let output = [output.head, output.tail].join(&b'\n');
    if let Some(line) =
        String::from_utf8_lossy(&output).lines().find(|line| line.starts_with("Aborted "))
    {
        return Err(Failure::new("exit", format!("nodetool cleanup failed: {line}")));
    }
    Ok(Outcome::done("cleaned up"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        NodeFacts,
        testing::{Scripted, facts, printed},
    };

    #[test]
    fn aborted_cleanup_fails_despite_exit_status_0() {
        let aborted = "Aborted cleaning up for at least one table in keyspace shop\n";
        for (output, is_done) in [("", true), (aborted, false)] {
            let host = Scripted::new([("nodetool cleanup -j 2", printed(output))]);
            let facts = NodeFacts { version: Some("5.0.4".into()), ..facts("UN") };
            let node = Node::new(host.clone(), facts, host.node("UN").context().clone());
            assert_eq!(run(&node).is_ok(), is_done);
        }
    }
}
