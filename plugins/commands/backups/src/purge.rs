//! `backups purge`: one node removes the backups' records, and then all nodes the unused files.
use crate::{
    options::PurgeTarget,
    report::{backup_table, json_line, print, to_json},
};
use quorate_backup_store::{Backup, Store};
use quorate_membership::text::bytes;
use quorate_node_data::answer;
use quorate_sdk::{Call, Failure, Files, Host, Outcome, Script};
use serde_json::json;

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
pub(crate) fn expire<H: Host + Script + Files>(
    store: &Store<'_, H>,
    target: &PurgeTarget<'_>,
    is_dry_run: bool,
    is_json: bool,
) -> Result<Outcome, Failure> {
    let (node, backups) = (store.node(), store.backups()?);
    let expired: Vec<&Backup> = match target {
        PurgeTarget::Tag(tag) => backups.iter().filter(|it| it.start.tag == *tag).collect(),
        PurgeTarget::Expired(retention) => retention.expired(&backups, node.host().now_ms()),
    };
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
    if !is_dry_run {
        let tags = String::from_iter(expired.iter().flat_map(|it| [&it.start.tag, "\n"]));
        step(store, target, "remove_backups", &[]).stdin(tags).check()?;
    }
    let (verb, kept) =
        (if is_dry_run { "would remove" } else { "removed" }, backups.len() - expired.len());
    let summary = format!("{verb} {} of {} backups", expired.len(), backups.len());
    let removed = Vec::from_iter(expired.iter().map(|backup| to_json(backup)));
    let text = match is_json {
        true => json_line(&json!({"dry_run": is_dry_run, "removed": removed, "kept": kept})),
        false if expired.is_empty() => format!("{summary}\n"),
        false => format!("{summary}:\n{}", backup_table(expired)),
    };
    print(node, text)?;
    Ok(Outcome::done(summary))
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
