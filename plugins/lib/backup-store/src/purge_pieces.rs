//! The steps of a purge that span several stores.
use crate::{
    Backup, Inventory, Purge, PurgeTarget, Store,
    index::{IndexEntry, tag_of},
    pieces::merge_all,
    store::PIECES_SCRIPT,
};
use quorate_node_data::answer;
use quorate_sdk::{Backups, Failure, Files, Host, Results, Script};
use std::collections::BTreeSet;

impl<H: Host + Script + Files + Backups + Results> Store<'_, H> {
    pub(crate) fn has_backups(&self) -> Result<bool, Failure> {
        Ok(answer(self.step(PIECES_SCRIPT, "count_backups", &[]))?.lines().last() != Some("0"))
    }

    /// Does the work of `remove_records` in each store. If it is killed between two stores, the
    /// rest is a partial backup, which the next purge removes.
    pub(crate) fn remove_pieces(
        &self,
        purge: &Purge<'_>,
        inventory: &Inventory,
        expired: &[Backup],
        needed: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, Failure> {
        if self.is_single() {
            return self.remove_records(purge, inventory, expired, needed);
        }
        if !needed.is_empty() {
            self.check_needed(inventory, expired, needed)?;
        }
        let mut left = BTreeSet::new();
        let stores = self.each().into_iter().zip(&inventory.indexes);
        for (store, index) in stores.filter(|(_, index)| !index.is_empty()) {
            let mut here = expired.to_vec();
            here.retain(|old| index.contains_key(&old.start.tag) && !left.contains(&old.start.tag));
            // The stage `sweep` trusts no empty index. Only this run knows why it is empty.
            let last = here.last().filter(|_| here.len() == index.len());
            let of_last = last.map(|backup| Purge::new(PurgeTarget::Tag(&backup.start.tag)));
            let purge = of_last.as_ref().unwrap_or(purge);
            left.extend(store.remove_records(purge, inventory, &here, &BTreeSet::new())?);
            if last.is_some() {
                let (count, _) = store.sweep_share(purge, [0, 1])?;
                self.node().info(&format!("deleted the last {count} files in {}", store.title()));
            }
        }
        Ok(left)
    }

    /// Like the script's `check_needed`, but announces in all stores before it looks at any.
    fn check_needed(
        &self,
        inventory: &Inventory,
        expired: &[Backup],
        needed: &BTreeSet<String>,
    ) -> Result<(), Failure> {
        let ending = format!(".purging.{}.json\n", self.node().context().created_ms);
        let change_marks = |step: &str| -> Result<(), Failure> {
            for (store, index) in self.each().iter().zip(&inventory.indexes) {
                let entries = expired.iter().filter_map(|backup| index.get(&backup.start.tag));
                let names = entries.flat_map(|entry| entry.names.keys());
                let marks = String::from_iter(names.flat_map(|name| [name.as_str(), &ending]));
                if !marks.is_empty() {
                    store.step(PIECES_SCRIPT, step, &[]).stdin(marks).check()?;
                }
            }
            Ok(())
        };
        change_marks("put_index_marks")?;
        let texts = self.read_indexes()?;
        let files = texts.iter().flat_map(|text| text.lines());
        let chosen = files.filter_map(|line| tag_of(line.rsplit_once(".purging.")?.0));
        let chosen = BTreeSet::from_iter(chosen);
        let now = merge_all(&Vec::from_iter(texts.iter().map(|text| IndexEntry::parse_all(text))));
        let unchanged = inventory.backups.iter().filter(|backup| {
            now.get(&backup.start.tag).is_some_and(|entry| {
                entry.finish == backup.finish && entry.damaged_parts.is_empty()
            })
        });
        let unchanged = BTreeSet::from_iter(unchanged.map(|backup| backup.start.tag.as_str()));
        let is_usable = |tag: &str| unchanged.contains(tag) && !chosen.contains(tag);
        if needed.iter().all(|names| names.split(' ').filter_map(tag_of).any(is_usable)) {
            return Ok(());
        }
        change_marks("delete_index_marks")?;
        let why = "no complete backup would be left, because another job purges or has marked the \
                   others: make a new backup first, or add --allow-last";
        Err(Failure::new("refused", why))
    }
}
