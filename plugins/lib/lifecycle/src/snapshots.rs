//! Clears a snapshot, also where Cassandra does not find it.
use crate::{Line, Release};
use quorate_sdk::{Failure, Host, Node, Nodetool, OnLost, Script};

const REMOVE: &str = r#"# C* impact: none
tag=$1
shift
for data; do
    for snapshot in "$data"/*/*/snapshots/"${tag:?}"; do
        if [ -d "$snapshot" ] && ! rm -rf "$snapshot"; then
            echo "cannot remove $snapshot, which nodetool has left: remove it, and retry" >&2
            exit 1
        fi
    done
done
"#;

/// Clears the snapshot `tag`. From 5.0 on, Cassandra does not look behind a link to a keyspace or
/// table, so this removes what it leaves in the data `directories`.
///
/// # Errors
/// nodetool fails, or this account may not remove what is left.
pub fn clear_snapshot(
    node: &Node<impl Host + Nodetool + Script>,
    tag: &str,
    directories: &[String],
) -> Result<(), Failure> {
    node.nodetool(["clearsnapshot", "-t", tag]).internal().on_lost(OnLost::Again).check()?;
    let follows_links = Release::of(node.facts()).is_ok_and(|release| release.line() < Line(5, 0));
    if follows_links || directories.is_empty() {
        return Ok(());
    }
    let call = node.script(REMOVE, [tag].into_iter().chain(directories.iter().map(String::as_str)));
    call.titled("clearing the snapshot").internal().on_lost(OnLost::Again).check().map(drop)
}
