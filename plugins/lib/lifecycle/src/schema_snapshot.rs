//! A short-lived snapshot, whose `schema.cql` files show a node's live tables without CQL.
use crate::{Release, snapshots::clear_snapshot};
use quorate_sdk::{Failure, Host, Node, Nodetool, Script};

/// Runs `step` while the snapshot `tag` exists. `arguments` are further options of `nodetool
/// snapshot`, and its keyspaces. A dropped table leaves its directory behind, but a snapshot
/// appears only in live tables. `directories` are the data directories.
///
/// # Errors
/// The snapshot cannot be taken (the message then begins with `context`) or cleared, or `step`
/// fails.
pub fn with_schema_snapshot<T>(
    node: &Node<impl Host + Nodetool + Script>,
    tag: &str,
    directories: &[String],
    arguments: &[String],
    context: &str,
    step: impl FnOnce() -> Result<T, Failure>,
) -> Result<T, Failure> {
    clear_snapshot(node, tag, if node.context().attempt > 1 { directories } else { &[] })?;
    let skips = Release::of(node.facts()).is_ok_and(|release| release.has_skip_flush());
    let words = ["snapshot"].into_iter().chain(skips.then_some("--skip-flush"));
    let words = words.chain(["-t", tag]).chain(arguments.iter().map(String::as_str));
    let taken = node.nodetool(words).internal().check().map_err(|failure| failure.because(context));
    let output = taken.and_then(|_| step());
    let left = format!("the snapshot is left (run `nodetool clearsnapshot -t {tag}`)");
    let cleared = clear_snapshot(node, tag, directories).map_err(|failure| failure.because(left));
    output.and_then(|output| cleared.map(|_| output))
}
