//! The output of `backups purge`, and its work on the nodes.
use crate::report::{backup_table, json_line, print, table, to_json};
use quorate_backup_store::{
    Backup, OldSnapshots, Purge, PurgeResult, PurgeTarget, Store, find_open_restore,
};
use quorate_lifecycle::Paths;
use quorate_membership::text::utc;
use quorate_sdk::{
    Args, Backups, Failure, Files, Host, Node, Nodetool, Outcome, Remedy, Results, Script,
};
use serde_json::{Map, json};

/// Refuses a purge by rules during a restore, since the newest backups may then lack rows.
///
/// One node is enough. A merge that advises a `TRUNCATE` leaves a mark on every node, and no backup
/// becomes complete while any node has the mark of a roll-back.
pub(crate) fn check_restores<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    purge: &Purge<'_>,
    args: &Args,
) -> Result<(), Failure> {
    let node = store.node();
    if purge.target.tag().is_some() || is_machine(node) || store.cluster() != node.context().cluster
    {
        return Ok(());
    }
    let found = data_directories(node, args).and_then(|all| find_open_restore(node, &all));
    match found.map(|why| why.map(|why| format!("cannot purge now: {why}"))) {
        Ok(None) => {}
        Ok(Some(text)) if purge.is_dry_run => node.warn(&text),
        Ok(Some(text)) => return Err(Failure::new("refused", text).with_remedy(Remedy::NewJob)),
        Err(failure) => node.warn(&format!("cannot look for an unfinished restore: {failure}")),
    }
    Ok(())
}

/// Returns `true` on the machine of `--machine`, which is no node.
fn is_machine(node: &Node<impl Host>) -> bool {
    !node.context().new_hosts.is_empty()
}

fn data_directories<H: Host + Script + Files>(
    node: &Node<H>,
    args: &Args,
) -> Result<Vec<String>, Failure> {
    Paths::find(node, args)?.directory_settings(node)?.with_working_directory(node)?.sstables()
}

/// Removes the backups' records, and prints the backups. A dry run says why each other one stays.
pub(crate) fn expire<H: Host + Script + Files + Backups + Results>(
    store: &Store<'_, H>,
    purge: &Purge<'_>,
    is_json: bool,
) -> Result<Outcome, Failure> {
    let PurgeResult { inventory, removed, reasons, summary, .. } = store.expire(purge)?;
    let kept =
        Vec::from_iter(inventory.backups.iter().filter(|backup| !reasons.of(backup).is_empty()));
    let mut text = if is_json {
        let by_tag =
            kept.iter().map(|backup| (backup.start.tag.clone(), json!(reasons.of(backup))));
        json_line(&json!({
            "dry_run": purge.is_dry_run,
            "removed": Vec::from_iter(removed.iter().map(|backup| to_json(&inventory, backup))),
            "kept": kept.len(),
            "kept_for": Map::from_iter(by_tag),
        }))
    } else if removed.is_empty() {
        format!("{summary}\n")
    } else {
        format!("{summary}:\n{}", backup_table(&inventory, &removed, store.node().host().now_ms()))
    };
    if purge.is_dry_run && !is_json && purge.target.tag().is_none() {
        let row = |backup: &Backup| {
            let started =
                Some(backup.start.started_ms).filter(|ms| *ms > 0).map_or("-".into(), utc);
            let (tag, label) = (backup.start.tag.clone(), inventory.label_of(backup).into());
            vec![tag, backup.state_word().into(), started, label, reasons.of(backup).join(", ")]
        };
        text += "\nwould keep:\n";
        text += &table("TAG|STATE|STARTED|LABEL|REASONS", kept.into_iter().map(row));
    }
    print(store.node(), text)?;
    Ok(Outcome::done(summary))
}

/// Clears the node's snapshots of purged and cancelled backups. No purge fails over them.
pub(crate) fn clear_snapshots<H: Host + Script + Files + Nodetool + Backups>(
    store: &Store<'_, H>,
    target: &PurgeTarget<'_>,
    args: &Args,
) {
    let node = store.node();
    if is_machine(node) {
        return;
    }
    let purged = target.tag().filter(|_| store.cluster() == node.context().cluster);
    let cleared = data_directories(node, args)
        .and_then(|all| OldSnapshots::new(node, &all, Some(store)).clear_abandoned(purged));
    if let Err(failure) = cleared {
        node.warn(&format!("cannot look for abandoned snapshots: {failure}"));
    }
}
