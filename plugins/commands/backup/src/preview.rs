//! The stage of a dry run, which changes nothing on the node or in the store.
use crate::{ring::owns_data, snapshot::NodeSnapshot, stages::Method, views::add_views};
use quorate_backup_store::check_restores;
use quorate_lifecycle::TableChoice;
use quorate_membership::text;
use quorate_node_data::{Transfer, answer, query_views, step};
use quorate_sdk::{Backups, Cql, Failure, Files, Host, Nodetool, Outcome, Replicas, Script};

const SCRIPT: &str = include_str!("preview.sh");

/// Checks the node, the chosen names and the store. Returns the sizes of the keyspaces.
pub(crate) fn run<H: Host + Nodetool + Replicas + Script + Files + Cql + Backups>(
    snapshot: &NodeSnapshot<'_, H>,
    scope: &Transfer,
    method: &Method<'_>,
) -> Result<Outcome, Failure> {
    let node = snapshot.node;
    if !owns_data(node.facts()) {
        return Ok(Outcome::skipped("the node is joining, and owns no data"));
    }
    snapshot.ask_origin()?;
    // A dry run takes no snapshot, so without CQL its sizes lack the views.
    let views = if scope.tables.is_empty() { None } else { query_views(node.host()).ok() };
    let scope = &add_views(scope, views.unwrap_or_default());
    let call = step(node, SCRIPT, "measure_tables", &snapshot.directories);
    let output = answer(call.env("WANTED", scope.names().join(" ")))?;
    let found = output.lines().filter_map(|line| line.strip_prefix("has "));
    // A keyspace without tables has no directory.
    let replicated = node.host().keyspaces()?.into_iter().map(|keyspace| keyspace.name);
    let mut known = Vec::from_iter(found.map(String::from).chain(replicated));
    known.sort();
    known.dedup();
    scope.names().iter().try_for_each(|name| TableChoice::check_exists(name, &known))?;
    if let Some(warning) = check_restores(node, &snapshot.directories, scope.names())? {
        node.warn(&warning);
    }
    if let Method::Store(options) = method {
        answer(options.open(node, &node.context().cluster).step(SCRIPT, "reach_store", &[]))?;
        node.info("the store can be read; a dry run does not try to write to it");
    } else {
        node.info("a dry run does not try the command of --upload");
    }
    Transfer::announce_sizes(node, &output);
    Ok(Outcome::done(text::sizes(&output)))
}
