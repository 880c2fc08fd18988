//! Damage that only a drill has found, and the backups that a purge then keeps.
//!
//! A drill marks nothing in the store, so later backups may reuse the bad file. If only Cassandra
//! can see the damage, earlier ones may have it too.
use crate::{Backup, Inventory, KeepReasons, OWN_RING};
use quorate_sdk::{BackupContext, Backups, Failure, Host, Node};

impl Inventory {
    /// Returns the backup in which a drill last found damage, unless the last pass was on it too.
    pub fn damaged_in_drill(&self, context: &BackupContext) -> Option<&Backup> {
        self.backups.iter().find(|backup| {
            self.ring_of(backup) == Some(OWN_RING)
                && context.damaged_in_drill == Some(backup.start.job_ms)
                && context.passed_in_drill.as_ref() != Some(&backup.start.tag)
        })
    }
}

/// Returns a warning for the user of `chosen`, if a drill gives reason to doubt it.
pub(crate) fn drill_warning(
    inventory: &Inventory,
    context: &BackupContext,
    chosen: &str,
) -> Option<String> {
    let damaged = inventory.damaged_in_drill(context)?.start.tag.as_str();
    if damaged == chosen {
        return Some(format!("a drill has found damage in {chosen}"));
    }
    let mut later = inventory.backups.iter().skip_while(|backup| backup.start.tag != damaged);
    let is_over = later.any(|backup| context.passed_in_drill.as_ref() == Some(&backup.start.tag));
    (!is_over).then(|| format!("a drill has found damage in {damaged}, which {chosen} may share"))
}

/// Keeps the damaged backup and all earlier ones, until a drill passes on it or on a later one.
pub(crate) fn keep_before_damage(
    node: &Node<impl Host + Backups>,
    inventory: &Inventory,
    reasons: &mut KeepReasons,
) -> Result<(), Failure> {
    let context = node.host().backup_context()?;
    let own = inventory.backups.iter().filter(|backup| inventory.ring_of(backup) == Some(OWN_RING));
    let starts = Vec::from_iter(own.map(|backup| &backup.start));
    let found = starts.iter().position(|start| Some(start.job_ms) == context.damaged_in_drill);
    let Some(damaged) = found else { return Ok(()) };
    let is_earlier = |tag: &str| starts[..damaged].iter().any(|start| start.tag == tag);
    if context.passed_in_drill.is_some_and(|tag| !is_earlier(&tag)) {
        return Ok(());
    }
    starts[..=damaged].iter().for_each(|start| reasons.add(&start.tag, ["failed drill"]));
    node.warn(&format!(
        "a drill has found damage in {}, so that backup and all earlier ones are kept: run \
         `backups verify`, make a new backup, and repeat the drill",
        starts[damaged].tag
    ));
    Ok(())
}
