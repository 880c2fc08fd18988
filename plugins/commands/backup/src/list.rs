//! The list of complete backups that each node keeps for `--list`.
//!
//! The operator's commands can only copy to and from the store, so the store itself cannot be
//! listed. A line names no node, so that equal lists are folded into one output.
use quorate_node_data::{BackupManifest, Transfer};
use quorate_sdk::{Call, Failure, Host, Node, OnLost, Outcome, Script};

/// Adds an uploaded backup to the node's list. A failure only warns: the backup is complete.
pub(crate) fn add<H: Host + Script>(node: &Node<H>, backup: &BackupManifest, scope: &Transfer) {
    let names = if scope.tables.is_empty() { &scope.keyspaces } else { &scope.tables };
    let content = if names.is_empty() { "all keyspaces".into() } else { names.join(", ") };
    let seconds = (backup.origin.time_ms / 1000).to_string();
    if let Err(failure) = call(node, "add", &[&seconds, &backup.tag, &content]).internal().check() {
        node.warn(&format!("`backup --list` will not show {}: {failure}", backup.tag));
    }
}

/// Prints the node's list on the run's standard output.
pub(crate) fn print<H: Host + Script>(node: &Node<H>) -> Result<Outcome, Failure> {
    call(node, "print", &[]).check().map(|_| Outcome::done("listed"))
}

fn call<'a, H: Host + Script>(node: &'a Node<H>, verb: &str, rest: &[&str]) -> Call<'a> {
    let id = node.facts().host_id.as_deref().unwrap_or(&node.facts().address);
    let words = [verb, id].into_iter().chain(rest.iter().copied());
    node.script(include_str!("list.sh"), words).titled("the backup list").on_lost(OnLost::Again)
}
