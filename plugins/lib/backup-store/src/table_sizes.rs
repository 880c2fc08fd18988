//! The tables of a backup, and their sizes.
use crate::{Backup, Inventory, Part, Store};
use quorate_lifecycle::check_tag;
use quorate_sdk::{Failure, Files, Host, Script};
use std::collections::BTreeMap;

const SCRIPT: &str = include_str!("table_sizes.sh");

fn add_sizes(sums: &mut BTreeMap<String, u64>, text: &str) {
    let lines = text.lines().filter_map(|line| line.split_once(' '));
    for (table, size) in lines.filter_map(|(table, size)| Some((table, size.parse().ok()?))) {
        let sum = sums.entry(table.into()).or_default();
        *sum = sum.saturating_add(size);
    }
}

impl<H: Host + Script + Files> Store<'_, H> {
    /// Returns the bytes of each `KEYSPACE.TABLE`, added up over all `parts` of the backup. If the
    /// nodes have not recorded them, their lists are read.
    ///
    /// # Errors
    /// The store cannot be read, or a list is missing or damaged.
    pub fn table_sizes(
        &self,
        inventory: &Inventory,
        backup: &Backup,
        parts: &[&Part],
    ) -> Result<BTreeMap<String, u64>, Failure> {
        let (mut sums, mut recorded) = (BTreeMap::new(), 0);
        for (store, index) in self.each().iter().zip(&inventory.indexes) {
            let Some(piece) = index.get(&backup.start.tag) else { continue };
            let count = piece.finish.as_ref().map_or(parts.len(), |finish| finish.nodes as usize);
            let words = [piece.source.clone(), count.to_string()];
            let text = store.document(store.step(SCRIPT, "sum_recorded_tables", &words))?;
            recorded += if text.trim().is_empty() { 0 } else { count };
            add_sizes(&mut sums, &text);
        }
        if recorded != parts.len() {
            sums.clear();
            for (done, part) in (0..).zip(parts) {
                check_tag(&part.name)?;
                self.node().progress_of("reading the file lists", done, parts.len() as u64);
                let call =
                    self.part_step(SCRIPT, "sum_listed_tables", &[], &backup.start.tag, part);
                add_sizes(&mut sums, &self.document(call)?);
            }
        }
        Ok(sums)
    }
}
