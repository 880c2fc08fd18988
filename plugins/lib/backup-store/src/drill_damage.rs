//! Keeps a purge from removing the last good backup after a drill has found damage.
//!
//! A drill marks nothing in the store, so later backups may reuse the bad file. If only Cassandra
//! can see the damage, earlier ones may have it too.
use crate::{Inventory, KeepReasons, OWN_RING};
use quorate_sdk::{Backups, Failure, Host, Node};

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
