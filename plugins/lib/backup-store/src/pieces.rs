//! A backup in several stores. Each has a piece, which is a partial backup of its own.
//!
//! No record says that the whole is complete. That follows from the pieces that a reader finds.
use crate::{Coverage, FinishRecord, PinState, StartRecord, Store, index::IndexEntry};
use quorate_lifecycle::check_tag;
use quorate_sdk::{Failure, Files, Host, Script};
use std::collections::{BTreeMap, BTreeSet};

/// Adds up the finish records of the pieces. `ring` has the data centers that owned data.
fn sum(mut records: Vec<&FinishRecord>, ring: &BTreeSet<String>) -> Option<FinishRecord> {
    // A store may have begun as a copy of another.
    records.sort_by_key(|record| &record.nodes_sha256);
    records.dedup();
    if let [only] = records[..] {
        return Some(only.clone());
    }
    let (mut centers, mut others) = (BTreeSet::new(), BTreeSet::new());
    for record in records.iter().filter(|record| record.nodes > 0) {
        match &record.coverage {
            Coverage::Ring => centers.extend(ring.iter().cloned()),
            Coverage::DataCenters(names) => centers.extend(names.iter().cloned()),
            Coverage::Nodes(hash) => others.extend([hash.clone()]),
        }
    }
    let coverage = if !ring.is_empty() && centers.is_superset(ring) {
        Coverage::Ring
    } else if others.is_empty() {
        Coverage::DataCenters(centers)
    } else {
        Coverage::Nodes(Vec::from_iter(centers.into_iter().chain(others)).join(","))
    };
    let total = records.into_iter().cloned().reduce(|total, record| FinishRecord {
        finished_ms: total.finished_ms.max(record.finished_ms),
        nodes: total.nodes.saturating_add(record.nodes),
        files: total.files.saturating_add(record.files),
        bytes: total.bytes.saturating_add(record.bytes),
        uploaded_bytes: total.uploaded_bytes.saturating_add(record.uploaded_bytes),
        ..total
    })?;
    Some(FinishRecord { coverage, ..total })
}

/// Returns the entry of the backup that consists of these pieces; `None` if there are none.
pub(crate) fn merge(pieces: &[&IndexEntry]) -> Option<IndexEntry> {
    let (&first, rest) = pieces.split_first()?;
    let mut whole = first.clone();
    let finishes: Option<Vec<_>> = pieces.iter().map(|piece| piece.finish.as_ref()).collect();
    whole.finish = finishes.and_then(|records| sum(records, &first.ring_data_centers));
    for piece in rest {
        for (name, &state) in &piece.names {
            let known = whole.names.entry(name.clone()).or_default();
            *known = state.max(*known);
        }
        whole.damaged_parts.extend(piece.damaged_parts.iter().cloned());
        if (piece.start.format, piece.start.job_ms) != (first.start.format, first.start.job_ms) {
            whole.start = StartRecord { tag: first.start.tag.clone(), ..Default::default() };
            whole.finish = None;
        }
    }
    if pieces.iter().any(|piece| piece.pin_state() != PinState::Pinned) {
        whole.names.values_mut().for_each(|state| *state = PinState::Unfinished.min(*state));
    }
    Some(whole)
}

/// Merges the indexes of all stores.
pub(crate) fn merge_all(indexes: &[BTreeMap<String, IndexEntry>]) -> BTreeMap<String, IndexEntry> {
    let whole = |tag: &String| {
        let pieces = Vec::from_iter(indexes.iter().filter_map(|index| index.get(tag)));
        Some((tag.clone(), merge(&pieces)?))
    };
    let tags = BTreeSet::from_iter(indexes.iter().flat_map(BTreeMap::keys));
    tags.into_iter().filter_map(whole).collect()
}

impl<H: Host + Script + Files> Store<'_, H> {
    /// Runs a step that hands over records of the index, in [each](Self::each) store.
    fn read_in_each(&self, name: &str, tag: &str) -> Result<Vec<String>, Failure> {
        let read = |store: &Self| {
            let result = store.document(store.step("", name, &[]).env("TAG", tag));
            result.map_err(|failure| match self.is_single() {
                true => failure,
                false => failure.because(format!(
                    "cannot read {} (if it is lost, leave it out of --store)",
                    store.title()
                )),
            })
        };
        self.each().iter().map(read).collect()
    }

    pub(crate) fn read_indexes(&self) -> Result<Vec<String>, Failure> {
        self.read_in_each("read_index", "")
    }

    /// Returns the stores that have the tag, each with its entry.
    pub(crate) fn read_pieces(&self, tag: &str) -> Result<Vec<(Self, IndexEntry)>, Failure> {
        check_tag(tag)?;
        let texts = self.each().into_iter().zip(self.read_in_each("read_index_of_tag", tag)?);
        Ok(Vec::from_iter(
            texts.filter_map(|(store, text)| {
                Some((store, IndexEntry::parse_all(&text).remove(tag)?))
            }),
        ))
    }

    /// Reads a document of which each piece has a copy. If the nearest copy gives a failure or a
    /// blank answer, it tries those of all pieces.
    pub(crate) fn read_any_copy(
        &self,
        tag: &str,
        read: impl Fn(&Self) -> Result<String, Failure>,
    ) -> Result<String, Failure> {
        let (nearest, has_text) = (read(self), |text: &String| !text.trim().is_empty());
        if self.is_single() || nearest.as_ref().is_ok_and(has_text) {
            return nearest;
        }
        for (store, _) in self.clone().marking_damage(false).read_pieces(tag)? {
            if let Some(text) = read(&store).ok().filter(has_text) {
                if let Err(failure) = &nearest {
                    let (title, why) = (store.title(), &failure.message);
                    self.node().warn(&format!("uses the copy in {title}: {why}"));
                }
                return Ok(text);
            }
        }
        nearest
    }

    /// Returns the tags of the backups of which one of the stores has lost its piece.
    pub(crate) fn with_lost_piece(
        &self,
        merged: &BTreeMap<String, IndexEntry>,
        indexes: &[BTreeMap<String, IndexEntry>],
    ) -> BTreeSet<String> {
        let (stores, mut tags) = (self.each(), BTreeSet::new());
        for (tag, entry) in merged {
            let coverage = entry.finish.as_ref().map(|finish| &finish.coverage);
            let Some(Coverage::DataCenters(found)) = coverage else { continue };
            let is_lost = |name: &String| {
                let mut all = stores.iter().zip(indexes);
                all.any(|(store, index)| store.serves(name) && !index.contains_key(tag))
            };
            if entry.data_centers.difference(found).any(is_lost) {
                tags.insert(tag.clone());
            }
        }
        tags
    }

    /// Returns the stores in which the job has begun its backup. It asks only the node's own.
    ///
    /// # Errors
    /// That store cannot be read.
    pub fn of_running_backup(&self, tag: &str) -> Result<Self, Failure> {
        let own = self.own()?;
        let piece = if self.is_single() { None } else { own.read_pieces(tag)?.pop() };
        match piece.filter(|(_, entry)| !entry.data_centers.is_empty()) {
            Some((_, entry)) => self.of_data_centers(&entry.data_centers),
            None => Ok(own),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn piece(name: &str) -> IndexEntry {
        let finish = FinishRecord {
            coverage: Coverage::DataCenters([name.into()].into()),
            nodes: 2,
            nodes_sha256: name.into(),
            ..FinishRecord::new(7, &[], &[])
        };
        IndexEntry {
            start: StartRecord { format: 2, job_ms: 7, ..Default::default() },
            finish: Some(finish),
            ring_data_centers: ["a", "b", "c"].map(String::from).into(),
            ..Default::default()
        }
    }

    #[test]
    fn only_finished_pieces_of_all_data_centers_cover_the_ring() {
        let with = |last: IndexEntry| {
            let finish = merge(&[&piece("a"), &piece("b"), &last])?.finish?;
            Some((finish.coverage == Coverage::Ring, finish.nodes))
        };
        assert_eq!(with(piece("c")), Some((true, 6)));
        assert_eq!(with(piece("a")), Some((false, 4)));
        assert_eq!(with(IndexEntry { finish: None, ..piece("c") }), None);
        let (mut other_job, mut some_nodes) = (piece("c"), piece("c"));
        other_job.start.job_ms = 8;
        some_nodes.finish.as_mut().unwrap().coverage = Coverage::Nodes("1".into());
        assert_eq!([with(other_job), with(some_nodes)], [None, Some((false, 6))]);
    }

    #[test]
    fn pin_needs_every_piece() {
        let pinned =
            |name| IndexEntry { names: [("t@1".into(), PinState::Pinned)].into(), ..piece(name) };
        let with = |last: IndexEntry| merge(&[&pinned("a"), &last]).unwrap().pin_state();
        assert_eq!([with(pinned("b")), with(piece("b"))], [PinState::Pinned, PinState::Unfinished]);
    }
}
