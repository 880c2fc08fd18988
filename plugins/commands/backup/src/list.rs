//! The list of complete backups that each node keeps for `--list-uploads`.
//!
//! The operator's commands can only copy to and from the store, so the store itself cannot be
//! listed. A line names no node, so that equal lists are folded into one output.
use quorate_node_data::{BackupManifest, Identity, Transfer, is_counter_host_id};
use quorate_sdk::{Call, Failure, Host, Node, Nodetool, OnLost, Outcome, Script};

/// Adds an uploaded backup to the node's list. A failure only warns: the backup is complete.
pub(crate) fn add<H: Host + Script>(node: &Node<H>, backup: &BackupManifest, scope: &Transfer) {
    let names = scope.names();
    let content = if names.is_empty() { "all keyspaces".into() } else { names.join(", ") };
    let seconds = (backup.origin.time_ms / 1000).to_string();
    let added = list_name(node, || Ok(backup.origin.identity.clone())).and_then(|name| {
        call(node, &["add", &name, &seconds, &backup.tag, &content]).internal().check()
    });
    if let Err(failure) = added {
        node.warn(&format!("`backup --list-uploads` will not show {}: {failure}", backup.tag));
    }
}

/// Prints the node's list on the run's standard output.
pub(crate) fn print<H: Host + Nodetool + Script>(node: &Node<H>) -> Result<Outcome, Failure> {
    let name = list_name(node, || Identity::ask(node))?;
    call(node, &["print", &name]).check().map(|_| Outcome::done("listed"))
}

/// Returns the file name of the node's list. A home directory may serve several clusters, at once
/// or in turn, so a host id that repeats among them is followed by a token.
fn list_name<H: Host>(
    node: &Node<H>,
    identity: impl FnOnce() -> Result<Identity, Failure>,
) -> Result<String, Failure> {
    let id = node.facts().host_id.as_deref().unwrap_or(&node.facts().address);
    if !is_counter_host_id(id) {
        return Ok(id.into());
    }
    Ok(format!("{id}_{}", identity()?.tokens.first().map_or("", String::as_str)))
}

fn call<'a, H: Host + Script>(node: &'a Node<H>, words: &[&str]) -> Call<'a> {
    let script = node.script(include_str!("list.sh"), words.iter().copied());
    script.titled("the backup list").on_lost(OnLost::Again)
}
