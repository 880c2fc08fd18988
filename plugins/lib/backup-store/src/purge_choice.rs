//! Keeps a purge to its ring and label, and finds the backups that remain in place of removed ones.
use crate::{Backup, BackupState, Inventory, PinState, Retention};
use quorate_sdk::Failure;
use std::collections::BTreeMap;

const OTHER_RING: &str = "other ring";
const PINNED: &str = "pinned";

/// The backups that a purge removes.
#[non_exhaustive]
pub enum PurgeTarget<'a> {
    /// One backup, whatever its state.
    Tag(&'a str),
    /// The backups that no rule keeps.
    Expired {
        /// The rules. With one for days, weeks or months, they apply to each label separately.
        retention: Retention,
        /// The only label to purge; `None` for all.
        label: Option<&'a str>,
    },
    /// The backups that no rule keeps, among those that a new backup can replace.
    Superseded {
        /// The rules.
        retention: Retention,
        /// The new backup. Those with another label or further tables stay.
        by: &'a Backup,
    },
}

impl<'a> PurgeTarget<'a> {
    /// Returns the tag, if the purge is of one backup.
    pub fn tag(&self) -> Option<&'a str> {
        if let Self::Tag(tag) = self { Some(tag) } else { None }
    }
}

/// The reasons for which a purge keeps each backup, such as `daily` or `pinned`.
#[derive(Default)]
pub struct KeepReasons(BTreeMap<String, Vec<&'static str>>);

impl KeepReasons {
    /// Returns the reasons for one backup; none if it is removed.
    pub fn of(&self, backup: &Backup) -> &[&'static str] {
        self.0.get(&backup.start.tag).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn add(&mut self, tag: &str, reasons: impl IntoIterator<Item = &'static str>) {
        self.0.entry(tag.into()).or_default().extend(reasons);
    }

    pub(crate) fn add_pin(&mut self, tag: &str) {
        self.add(tag, [PINNED]);
    }

    pub(crate) fn count_other_rings(&self) -> usize {
        self.0.values().filter(|reasons| reasons.contains(&OTHER_RING)).count()
    }
}

/// Chooses the backups that a purge of `ring` keeps. `None` means all rings.
pub(crate) fn choose(
    inventory: &Inventory,
    target: &PurgeTarget<'_>,
    ring: Option<u32>,
    now_ms: u64,
) -> Result<KeepReasons, Failure> {
    let (retention, label, new) = match target {
        PurgeTarget::Tag(tag) => return keep_all_but(inventory, tag, ring),
        PurgeTarget::Expired { retention, label } => (retention, *label, None),
        PurgeTarget::Superseded { retention, by } => {
            (retention, Some(inventory.label_of(by)), Some(&by.start))
        }
    };
    label.map_or(Ok(()), |label| inventory.check_label(label))?;
    let (mut reasons, mut groups) = (KeepReasons::default(), BTreeMap::<_, Vec<&Backup>>::new());
    for backup in &inventory.backups {
        let (tag, own_label) = (&backup.start.tag, inventory.label_of(backup));
        if inventory.pin_of(backup) != PinState::Unpinned {
            reasons.add_pin(tag);
        }
        if new.is_some_and(|new| !new.has_tables_of(&backup.start)) {
            reasons.add(tag, ["other tables"]);
        }
        if new.is_some_and(|new| new.tag == *tag || new.started_ms < backup.start.started_ms) {
            reasons.add(tag, ["new"]);
        }
        let group = retention.is_by_label().then_some(own_label);
        // A backup supersedes only those of its own ring, also with `--all-rings`.
        match inventory.ring_of(backup).filter(|own| ring.is_none_or(|ring| ring == *own)) {
            _ if label.is_some_and(|label| label != own_label) => reasons.add(tag, ["other label"]),
            Some(ring) => groups.entry((ring, group)).or_default().push(backup),
            None if backup.state() == BackupState::Unreadable => reasons.add(tag, ["unreadable"]),
            None => reasons.add(tag, [OTHER_RING]),
        }
    }
    for group in groups.values() {
        for (backup, rules) in group.iter().zip(retention.reasons(group, now_ms)) {
            reasons.add(&backup.start.tag, rules);
        }
        // A backup of one data center does not replace that piece of a backup of all.
        if group.iter().any(|backup| inventory.may_lack_stores(backup)) {
            let mut whole = group.clone();
            whole.retain(|backup| inventory.may_be_complete(backup));
            for (backup, rules) in whole.iter().zip(retention.reasons(&whole, now_ms)) {
                if reasons.of(backup).is_empty() {
                    reasons.add(&backup.start.tag, rules);
                }
            }
        }
    }
    Ok(reasons)
}

fn keep_all_but(
    inventory: &Inventory,
    tag: &str,
    ring: Option<u32>,
) -> Result<KeepReasons, Failure> {
    let mut reasons = KeepReasons::default();
    for backup in &inventory.backups {
        if backup.start.tag != tag {
            reasons.add(&backup.start.tag, ["other tag"]);
        } else if inventory.pin_of(backup) != PinState::Unpinned {
            let why = format!("{tag} is pinned: run `quorate backups unpin --tag {tag}` first");
            return Err(Failure::usage(why));
        } else if ring.zip(inventory.ring_of(backup)).is_some_and(|(ring, own)| ring != own) {
            return Err(Failure::usage(format!(
                "{tag} is a backup of another ring with this cluster_name: add --all-rings to \
                 remove it"
            )));
        }
    }
    Ok(reasons)
}

/// Returns the tag of each complete backup in `removed`, with the names of the remaining complete
/// backups that have its ring and its tables, newest first.
pub(crate) fn substitutes<'a>(
    inventory: &'a Inventory,
    removed: &'a [Backup],
) -> Vec<(&'a str, Vec<&'a str>)> {
    let is_complete = |backup: &&Backup| inventory.may_be_complete(backup) && !backup.is_damaged;
    let complete = inventory.backups.iter().rev().filter(is_complete);
    let remaining = Vec::from_iter(complete.filter(|backup| !removed.contains(backup)));
    let with_substitutes = |backup: &'a Backup| {
        let ring = inventory.ring_of(backup);
        let equal = remaining.iter().filter(|other| {
            ring.is_some()
                && inventory.ring_of(other) == ring
                && other.start.has_tables_of(&backup.start)
                && other
                    .finish
                    .iter()
                    .zip(&backup.finish)
                    .all(|(all, some)| all.coverage.includes(&some.coverage))
        });
        (backup.start.tag.as_str(), equal.map(|other| inventory.source_of(other)).collect())
    };
    removed.iter().rev().filter(is_complete).map(with_substitutes).collect()
}
