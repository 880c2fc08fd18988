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
    call.on_lost(OnLost::Again).check()?;
    Ok(Outcome::done("cleaned up"))
}
