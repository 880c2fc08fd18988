//! A purge: one node removes the backups' records, and then all nodes the unused files.
use crate::{
    Backup, DrillDamage, Inventory, Store,
    index::tag_of,
    purge_choice::{KeepReasons, PurgeTarget, choose, substitutes},
};
use quorate_membership::text::bytes;
use quorate_node_data::answer;
use quorate_sdk::{
    AfterFailure, BackupChange, Backups, Call, Failure, Files, Host, Outcome, Results, Script,
    Select, Stage,
};
use std::collections::BTreeSet;

const SCRIPT: &str = concat!(include_str!("purge.sh"), include_str!("sweep.sh"));
/// The most nodes that delete in the store at one time.
const MAX_CONCURRENCY: u32 = 8;
/// The most nodes that divide one store. Each lists all parts, and more would only wait their turn.
const MAX_SHARES: usize = 32;

/// The arguments of a purge.
#[non_exhaustive]
pub struct Purge<'a> {
    /// The backups to remove.
    pub target: PurgeTarget<'a>,
    /// Nothing is written or removed.
    pub is_dry_run: bool,
    /// Other rings with the same `cluster_name` are purged too.
    pub takes_all_rings: bool,
    /// A server may remove the last complete backup of a ring.
    pub allows_last: bool,
}

/// The result of [`Store::expire`].
#[non_exhaustive]
pub struct PurgeResult {
    /// The backups before the purge.
    pub inventory: Inventory,
    /// The backups that are gone, or would be after a dry run.
    pub removed: Vec<Backup>,
    /// The reasons for which the others stay.
    pub reasons: KeepReasons,
    /// A line such as `removed 2 of 9 backups`.
    pub summary: String,
}

impl<'a> Purge<'a> {
    /// Returns a purge of the job's ring.
    pub fn new(target: PurgeTarget<'a>) -> Self {
        Self { target, is_dry_run: false, takes_all_rings: false, allows_last: false }
    }

    /// Returns the stages `expire` and `sweep`, for the methods of [`Store`] with these names.
    pub fn stages(select: &Select) -> [Stage; 2] {
        let stage = |name, summary| Stage {
            select: select.clone(),
            removes_backups: true,
            ..Stage::at_once(name, summary)
        };
        let sweep = Stage {
            max_concurrency: Some(MAX_CONCURRENCY),
            after_failure: AfterFailure::GoOn,
            ..stage("sweep", "Delete the files that no backup needs")
        };
        [
            Stage { once: true, ..stage("expire", "Remove old backups from the store's index") },
            sweep,
        ]
    }
}

impl<'a, H: Host + Script + Files + Backups + Results> Store<'a, H> {
    /// An empty index more likely means a fault than that no file is needed. Only the purge of a
    /// tag can leave it empty.
    fn purge_step(&self, purge: &Purge<'_>, name: &str, arguments: &[String]) -> Call<'a> {
        let may_be_empty = if purge.target.tag().is_some() { "yes" } else { "" };
        self.step(SCRIPT, name, arguments).env("MAY_BE_EMPTY", may_be_empty)
    }

    /// Removes the backups' records, after which no command sees these backups.
    ///
    /// # Errors
    /// The store cannot be read or changed, or a named backup is absent, pinned or the last one.
    pub fn expire(&self, purge: &Purge<'_>) -> Result<PurgeResult, Failure> {
        let (node, mut inventory) = (self.node(), self.inventory()?);
        if purge.target.tag().is_none() && inventory.backups.is_empty() {
            return Err(Failure::new("absent", self.describe_empty()?));
        }
        self.spread_damage(&mut inventory, purge.is_dry_run)?;
        let drilled = match purge.is_dry_run {
            true => DrillDamage::read(node, &inventory)?,
            false => self.save_drill_damage(&inventory)?,
        };
        let advice = "purge on each ring's own cluster, or add --all-rings";
        let ring = (!purge.takes_all_rings).then(|| self.intended_ring(&inventory, advice));
        let (ring, now_ms) = (ring.transpose()?, node.host().now_ms());
        let mut reasons = choose(&inventory, &purge.target, ring, now_ms)?;
        // A backup that has failed a drill may still pass one. So the purge keeps what the rules
        // keep in either case.
        if !drilled.tags().is_empty() {
            inventory.add_damaged(drilled.tags());
            let further = choose(&inventory, &purge.target, ring, now_ms)?;
            for backup in &inventory.backups {
                if reasons.of(backup).is_empty() {
                    reasons.add(&backup.start.tag, further.of(backup).iter().copied());
                }
            }
        }
        if purge.target.tag().is_none() {
            for ring in inventory.rings() {
                drilled.keep_earlier_backups(ring, &mut reasons);
            }
        }
        let mut removed = inventory.backups.clone();
        removed.retain(|backup| reasons.of(backup).is_empty());
        // An earlier attempt may have removed the tag's first record.
        if let Some(tag) = purge.target.tag()
            && removed.is_empty()
            && node.context().attempt == 1
        {
            self.find(tag)?;
        }
        if let count @ 1.. = reasons.count_other_rings() {
            node.warn(&format!(
                "backups of other or unknown rings are kept: {count}; see `backups list`"
            ));
        }
        let needed = self.needed_backups(purge, &inventory, &removed)?;
        if !purge.is_dry_run {
            inventory.report_damaged(node.host())?;
            self.assign_nodes()?;
            for tag in self.remove_pieces(purge, &inventory, &removed, &needed)? {
                node.warn(&format!("{tag} is left to a job that has begun to pin it"));
                reasons.add_pin(&tag);
            }
            removed.retain(|backup| reasons.of(backup).is_empty());
        }
        let verb = if purge.is_dry_run { "would remove" } else { "removed" };
        let summary = format!("{verb} {} of {} backups", removed.len(), inventory.backups.len());
        Ok(PurgeResult { inventory, removed, reasons, summary })
    }

    /// Returns lines of names. One backup of each line must outlast the purge.
    fn needed_backups(
        &self,
        purge: &Purge<'_>,
        inventory: &Inventory,
        removed: &[Backup],
    ) -> Result<BTreeSet<String>, Failure> {
        let (host, substitutes) = (self.node().host(), substitutes(inventory, removed));
        // Without a server, the consent to a job that cannot be undone is all that can be asked.
        let is_guarded = !purge.allows_last && host.backup_context()?.has_approvals;
        if let Some((tag, _)) = substitutes.iter().find(|(_, others)| others.is_empty()) {
            let mut text = format!(
                "{tag} is the last complete backup of its ring, and its removal cannot be undone"
            );
            if is_guarded {
                text += ": make a new backup first, or add --allow-last, which needs an approval";
                if !purge.is_dry_run {
                    return Err(Failure::usage(text));
                }
            }
            self.node().warn(&text);
        }
        let needed = substitutes.iter().filter(|_| is_guarded);
        Ok(needed.map(|(_, others)| others.join(" ")).collect())
    }

    /// Removes backups from the store and the history, unless all of a line in `needed` are gone.
    /// Returns the tags of those that a new pin has copied meanwhile.
    pub(crate) fn remove_records(
        &self,
        purge: &Purge<'_>,
        inventory: &Inventory,
        expired: &[Backup],
        needed: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, Failure> {
        let entries = expired.iter().filter_map(|backup| inventory.entry_of(backup));
        let lines =
            entries.flat_map(|entry| entry.names.keys()).map(|name| ["remove ", name, "\n"]);
        let lines = lines.chain(needed.iter().map(|names| ["need ", names, "\n"]));
        let call = self.purge_step(purge, "remove_backups", &[]);
        let call = call.env("JOB_MS", self.node().context().created_ms.to_string());
        let result = answer(call.stdin(String::from_iter(lines.flatten())));
        let left: BTreeSet<String> = match &result {
            Ok(output) => (output.lines().filter_map(|line| tag_of(line.strip_prefix("left ")?)))
                .map(String::from)
                .collect(),
            // A failed step may have removed some. One that cannot be seen any more must not count.
            Err(_) => self.backups().into_iter().flatten().map(|left| left.start.tag).collect(),
        };
        let gone = expired.iter().filter(|backup| !left.contains(&backup.start.tag));
        inventory.report(self.node().host(), gone, BackupChange::Removed)?;
        result.map(|_| left)
    }

    /// Deletes the files that no backup needs, in the run's share of the store.
    ///
    /// # Errors
    /// The store cannot be read or changed, or a list is damaged.
    pub fn sweep(&self, purge: &Purge<'_>) -> Result<Outcome, Failure> {
        let (mut count, mut size) = (0, 0);
        for (store, [index, shares]) in self.shares("expire")? {
            if index < MAX_SHARES && (self.is_single() || store.has_backups()?) {
                let deleted = store.sweep_share(purge, [index, shares.min(MAX_SHARES)])?;
                (count, size) = (count + deleted.0, size + deleted.1);
            }
        }
        Ok(Outcome::done(format!("deleted {count} files, {}", bytes(size))))
    }

    /// Sweeps a share of one store. Returns the number and the bytes of the deleted files.
    pub(crate) fn sweep_share(
        &self,
        purge: &Purge<'_>,
        share: [usize; 2],
    ) -> Result<(u64, u64), Failure> {
        self.node().progress("deleting unused files");
        let share = share.map(|number| number.to_string());
        let output = answer(self.purge_step(purge, "sweep", &share))?;
        let sums = output.lines().last().and_then(|line| line.split_once(' '));
        let sums = sums.and_then(|(count, size)| Some((count.parse().ok()?, size.parse().ok()?)));
        sums.ok_or_else(|| Failure::new("exit", "the sweep gave no result"))
    }
}
