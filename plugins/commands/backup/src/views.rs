//! Adds the materialized views to the tables of `--table`. A `TRUNCATE` empties them too, and no
//! import fills them, so a roll-back needs their SSTables.
use quorate_lifecycle::{Release, with_schema_snapshot};
use quorate_node_data::{Transfer, answer, query_views, step};
use quorate_sdk::{Cql, Failure, Host, Node, Nodetool, Script};
use std::collections::BTreeMap;

/// Returns the scope with the views of its tables. Without CQL, a short-lived snapshot shows them.
/// That has the backup's own `tag`, so that it is cleared like any abandoned one.
pub(crate) fn with_views(
    node: &Node<impl Host + Nodetool + Script + Cql>,
    tag: &str,
    directories: &[String],
    scope: &Transfer,
) -> Result<Transfer, Failure> {
    if scope.tables.is_empty() {
        return Ok(scope.clone());
    }
    let views = match query_views(node.host()) {
        Ok(views) => views,
        Err(error) if Release::of(node.facts()).is_ok_and(|it| !it.shows_views_in_snapshots()) => {
            node.warn(&format!(
                "name any materialized views with --table, because a roll-back needs them. This \
                 release shows them only over CQL, which fails: {}",
                error.message
            ));
            BTreeMap::new()
        }
        Err(_) => {
            let (script, context) = (include_str!("views.sh"), "cannot look for views");
            let print = || answer(step(node, script, "print_views", directories).env("TAG", tag));
            let output =
                with_schema_snapshot(node, tag, directories, &scope.keyspaces, context, print)?;
            let pairs =
                output.lines().filter_map(|line| line.strip_prefix("view ")?.split_once(' '));
            pairs.map(|(view, base)| (view.to_owned(), base.to_owned())).collect()
        }
    };
    Ok(add_views(scope, views))
}

/// Like [`with_views`], for known views with their base tables.
pub(crate) fn add_views(scope: &Transfer, mut views: BTreeMap<String, String>) -> Transfer {
    views.retain(|view, base| scope.tables.contains(base) && !scope.tables.contains(view));
    let mut whole = scope.clone();
    whole.tables.extend(views.into_keys());
    whole
}
