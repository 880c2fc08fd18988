//! Keeps a purge to its own ring, and finds the backups that must remain in place of removed ones.
use crate::options::{Purge, PurgeTarget};
use quorate_backup_store::{Backup, BackupState, Inventory, OWN_RING};
use quorate_sdk::Failure;

/// Returns the ring that the purge is for. A job without a ring of the directory's name can only
/// mean the single ring that is there.
fn purged_ring(inventory: &Inventory, is_own_directory: bool) -> Result<u32, Failure> {
    let rings = inventory.rings();
    if is_own_directory || rings.contains(&OWN_RING) {
        return Ok(OWN_RING);
    }
    if rings.len() > 1 {
        let why = "several rings with this cluster_name have backups here: purge on each ring's \
                   own cluster, or add --all-rings";
        return Err(Failure::usage(why));
    }
    Ok(rings.first().copied().unwrap_or(OWN_RING))
}

/// The result of [`choose`].
pub(crate) struct Choice {
    pub(crate) removed: Vec<Backup>,
    /// The number of backups that the keep flags did not apply to, because of their ring.
    pub(crate) of_other_rings: usize,
}

/// Chooses the backups that a purge removes.
pub(crate) fn choose(
    inventory: &Inventory,
    purge: &Purge<'_>,
    is_own_directory: bool,
    now_ms: u64,
) -> Result<Choice, Failure> {
    let ring =
        (!purge.takes_all_rings).then(|| purged_ring(inventory, is_own_directory)).transpose()?;
    let is_included = |backup: &Backup| ring.is_none() || inventory.ring_of(backup) == ring;
    let mut backups = inventory.backups.clone();
    match &purge.target {
        PurgeTarget::Tag(tag) => {
            backups.retain(|backup| backup.start.tag == *tag);
            // Only its tag can remove a backup whose records are unreadable.
            if backups
                .iter()
                .any(|backup| inventory.ring_of(backup).is_some() && !is_included(backup))
            {
                return Err(Failure::usage(format!(
                    "{tag} is a backup of another ring with this cluster_name: add --all-rings to \
                     remove it"
                )));
            }
            Ok(Choice { removed: backups, of_other_rings: 0 })
        }
        PurgeTarget::Expired(retention) => {
            let mut choice = Choice { removed: Vec::new(), of_other_rings: backups.len() };
            // A backup supersedes only those of its own ring, also with `--all-rings`.
            for number in ring.map_or_else(|| inventory.rings(), |number| [number].into()) {
                let mut of_ring = backups.clone();
                of_ring.retain(|backup| inventory.ring_of(backup) == Some(number));
                choice.removed.extend(retention.expired(&of_ring, now_ms).into_iter().cloned());
                choice.of_other_rings -= of_ring.len();
            }
            Ok(choice)
        }
    }
}

/// Returns the tag of each complete backup in `removed`, with those of the remaining complete
/// backups that have its ring and its tables, newest first.
pub(crate) fn substitutes<'a>(
    inventory: &'a Inventory,
    removed: &'a [Backup],
) -> Vec<(&'a str, Vec<&'a str>)> {
    let is_complete =
        |backup: &&Backup| backup.state() == BackupState::Complete && !backup.is_damaged;
    let complete = inventory.backups.iter().rev().filter(is_complete);
    let remaining = Vec::from_iter(complete.filter(|backup| !removed.contains(backup)));
    let with_substitutes = |backup: &'a Backup| {
        let ring = inventory.ring_of(backup);
        let equal = remaining.iter().filter(|other| {
            ring.is_some()
                && inventory.ring_of(other) == ring
                && other.start.has_tables_of(&backup.start)
        });
        (backup.start.tag.as_str(), equal.map(|other| other.start.tag.as_str()).collect())
    };
    removed.iter().rev().filter(is_complete).map(with_substitutes).collect()
}
