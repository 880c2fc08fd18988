//! `backups purge`: one node removes the backups' records, and then all nodes the unused files.
use crate::{
    options::{Purge, PurgeTarget},
    purge_choice::{Choice, choose, substitutes},
    report::{backup_table, json_line, print, to_json},
};
use quorate_backup_store::{Backup, Inventory, OldSnapshots, Store};
use quorate_lifecycle::Paths;
use quorate_membership::text::bytes;
use quorate_node_data::answer;
use quorate_sdk::{
    Args, BackupChange, Backups, Call, Failure, Files, Host, Nodetool, Outcome, Script,
};
use serde_json::json;
use std::collections::BTreeSet;

/// An empty index more likely means a fault than that no file is needed. Only the purge of a tag
/// can leave it empty.
fn step<'a, H: Host + Script + Files>(
    store: &Store<'a, H>,
    target: &PurgeTarget<'_>,
    name: &str,
    arguments: &[String],
) -> Call<'a> {
    let may_be_empty = if matches!(target, PurgeTarget::Tag(_)) { "yes" } else { "" };
    store.step(include_str!("purge.sh"), name, arguments).env("MAY_BE_EMPTY", may_be_empty)
}

/// Removes the backups' records, after which no command sees these backups.
pub(crate) fn expire<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    purge: &Purge<'_>,
    is_json: bool,
) -> Result<Outcome, Failure> {
    let (node, target, is_dry_run) = (store.node(), &purge.target, purge.is_dry_run);
    let (mut inventory, context) = (store.inventory()?, node.host().backup_context()?);
    store.spread_damage(&mut inventory, is_dry_run)?;
    let is_own_directory =
        !context.ring.members.is_empty() && context.ring.cluster == store.cluster();
    let Choice { removed: expired, of_other_rings } =
        choose(&inventory, purge, is_own_directory, node.host().now_ms())?;
    let backups = &inventory.backups;
    match target {
        // An earlier attempt may have removed the tag's first record.
        PurgeTarget::Tag(tag) if expired.is_empty() && node.context().attempt == 1 => {
            store.find(tag)?;
        }
        PurgeTarget::Expired(_) if backups.is_empty() => {
            return Err(Failure::new("absent", store.describe_empty()?));
        }
        PurgeTarget::Tag(_) | PurgeTarget::Expired(_) => {}
    }
    if of_other_rings > 0 {
        node.warn(&format!(
            "backups of other or unknown rings are kept: {of_other_rings}; see `backups list`"
        ));
    }
    let is_guarded = context.has_approvals && !purge.allows_last && !is_dry_run;
    let substitutes = substitutes(&inventory, &expired);
    if let Some((tag, _)) = substitutes.iter().find(|(_, others)| others.is_empty()) {
        let what = format!("{tag} is the last complete backup of its ring");
        if is_guarded {
            let how = "make a new backup first, or add --allow-last, which needs an approval";
            return Err(Failure::usage(format!("{what}: {how}")));
        }
        node.warn(&what);
    }
    if !is_dry_run {
        inventory.report_damaged(node.host())?;
        let needed = substitutes.iter().filter(|_| is_guarded).map(|(_, others)| others.join(" "));
        remove(store, target, &inventory, &expired, &needed.collect())?;
    }
    let (verb, kept) =
        (if is_dry_run { "would remove" } else { "removed" }, backups.len() - expired.len());
    let summary = format!("{verb} {} of {} backups", expired.len(), backups.len());
    let removed = Vec::from_iter(expired.iter().map(to_json));
    let text = match is_json {
        true => json_line(&json!({"dry_run": is_dry_run, "removed": removed, "kept": kept})),
        false if expired.is_empty() => format!("{summary}\n"),
        false => format!("{summary}:\n{}", backup_table(&expired, node.host().now_ms())),
    };
    print(node, text)?;
    Ok(Outcome::done(summary))
}

/// Removes backups from the store and the history, unless all tags of a line in `needed` are gone.
fn remove<H: Host + Script + Files + Backups>(
    store: &Store<'_, H>,
    target: &PurgeTarget<'_>,
    inventory: &Inventory,
    expired: &[Backup],
    needed: &BTreeSet<String>,
) -> Result<(), Failure> {
    let node = store.node();
    let lines = expired.iter().map(|backup| ["remove ", &backup.start.tag, "\n"]);
    let lines = lines.chain(needed.iter().map(|tags| ["need ", tags, "\n"]));
    let call = step(store, target, "remove_backups", &[]).stdin(String::from_iter(lines.flatten()));
    let result = call.env("JOB_MS", node.context().created_ms.to_string()).check();
    // A failed step may have removed some. One that cannot be seen any more must not count.
    let left = if result.is_ok() { Vec::new() } else { store.backups().unwrap_or_default() };
    let gone = expired.iter().filter(|backup| !left.iter().any(|kept| kept.start == backup.start));
    inventory.report(node.host(), gone, BackupChange::Removed)?;
    result.map(drop)
}

/// Clears the node's snapshots of purged and cancelled backups. No purge fails over them.
pub(crate) fn clear_snapshots<H: Host + Script + Files + Nodetool + Backups>(
    store: &Store<'_, H>,
    target: &PurgeTarget<'_>,
    args: &Args,
) {
    let node = store.node();
    // The machine of `--machine` is no node.
    if !node.context().new_hosts.is_empty() {
        return;
    }
    let purged = match target {
        PurgeTarget::Tag(tag) => Some(*tag).filter(|_| store.cluster() == node.context().cluster),
        PurgeTarget::Expired(_) => None,
    };
    let cleared = Paths::find(node, args).and_then(|paths| {
        let settings = paths.directory_settings(node)?.with_working_directory(node)?;
        OldSnapshots::new(node, &settings.sstables()?, Some(store)).clear_abandoned(purged)
    });
    if let Err(failure) = cleared {
        node.warn(&format!("cannot look for abandoned snapshots: {failure}"));
    }
}

/// Deletes the files that no backup needs, in the run's share of the store.
pub(crate) fn sweep<H: Host + Script + Files>(
    store: &Store<'_, H>,
    target: &PurgeTarget<'_>,
) -> Result<Outcome, Failure> {
    let context = store.node().context();
    store.node().progress("deleting unused files");
    let share = [context.target_index, context.target_count].map(|number| number.to_string());
    let output = answer(step(store, target, "sweep", &share))?;
    let sums = output.lines().last().and_then(|line| line.split_once(' '));
    let sums = sums.and_then(|(count, size)| Some((count, size.parse().ok()?)));
    let (count, size) = sums.ok_or_else(|| Failure::new("exit", "the sweep gave no result"))?;
    Ok(Outcome::done(format!("deleted {count} files, {}", bytes(size))))
}
