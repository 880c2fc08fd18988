//! Reads which backups the store has, and what each consists of.
use crate::{
    Coverage, DOWNLOAD_SCRIPT, FinishRecord, NodeRecord, Part, SchemaObject, StartRecord, Store,
    index::IndexEntry,
    pieces::{merge, merge_all},
};
use quorate_lifecycle::check_tag;
use quorate_node_data::{BackupManifest, STORE_FORMAT, answer};
use quorate_sdk::{Failure, Files, Host, NodeFacts, Script};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// A backup in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// Has only the tag if the record is unreadable.
    pub start: StartRecord,
    /// `None` until the uploads have ended.
    pub finish: Option<FinishRecord>,
    /// `verify` or a restore has found a missing or damaged file.
    pub is_damaged: bool,
}

/// How much of a backup is in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupState {
    /// Every node of the ring has its part.
    Complete,
    /// The job has ended its uploads, but left nodes out.
    Partial,
    /// The job still runs, or has failed.
    Incomplete,
    /// The start record is damaged, or from a newer quorate.
    Unreadable,
}

impl BackupState {
    /// Returns the state's name.
    pub fn word(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::Partial => "partial",
            Self::Incomplete => "incomplete",
            Self::Unreadable => "unreadable",
        }
    }
}

impl Backup {
    fn of(entry: &IndexEntry) -> Self {
        let (start, finish) = (entry.start.clone(), entry.finish.clone());
        Self { start, finish, is_damaged: !entry.damaged_parts.is_empty() }
    }

    /// Returns the backup of an entry, unless its start record is unreadable.
    pub(crate) fn readable(entry: &IndexEntry) -> Result<Self, Failure> {
        Some(Self::of(entry)).filter(|backup| backup.state() != BackupState::Unreadable).ok_or_else(
            || {
                let why =
                    format!("the backup {} is damaged, or from a newer quorate", entry.start.tag);
                Failure::new("absent", why)
            },
        )
    }

    /// Returns how much of the backup is in the store.
    pub fn state(&self) -> BackupState {
        match &self.finish {
            _ if self.start.format != STORE_FORMAT => BackupState::Unreadable,
            Some(finish) if finish.coverage == Coverage::Ring => BackupState::Complete,
            Some(_) => BackupState::Partial,
            None => BackupState::Incomplete,
        }
    }

    /// Returns the word for tables and JSON.
    pub fn state_word(&self) -> &'static str {
        if self.is_damaged { "damaged" } else { self.state().word() }
    }

    /// Names the keyspaces or tables that the backup has.
    pub fn content(&self) -> String {
        let names = self.start.names();
        if names.is_empty() { "all keyspaces".into() } else { names.join(", ") }
    }
}

/// Returns the backups of the index, oldest first.
pub(crate) fn sorted_backups(entries: &BTreeMap<String, IndexEntry>) -> Vec<Backup> {
    let mut backups = Vec::from_iter(entries.values().map(Backup::of));
    backups.sort_by_key(|it| it.start.started_ms);
    backups
}

impl<H: Host + Script + Files> Store<'_, H> {
    /// Returns the cluster's backups, oldest first.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn backups(&self) -> Result<Vec<Backup>, Failure> {
        let texts = self.read_indexes()?;
        let indexes = Vec::from_iter(texts.iter().map(|text| IndexEntry::parse_all(text)));
        Ok(sorted_backups(&merge_all(&indexes)))
    }

    /// Returns each store that has a piece of the backup, with that piece.
    ///
    /// # Errors
    /// A store cannot be read, or a piece has been purged meanwhile (code `absent`).
    pub fn pieces(&self, backup: &Backup) -> Result<Vec<(Self, Backup)>, Failure> {
        if self.is_single() {
            return Ok(vec![(self.clone(), backup.clone())]);
        }
        let pieces = self.read_pieces(&backup.start.tag)?;
        let whole = merge(&Vec::from_iter(pieces.iter().map(|(_, entry)| entry)));
        if backup.finish.is_some() && whole.and_then(|entry| entry.finish) != backup.finish {
            let why = format!("a purge has removed {} from a store", backup.start.tag);
            return Err(Failure::new("absent", why));
        }
        Ok(pieces.into_iter().map(|(store, entry)| (store, Backup::of(&entry))).collect())
    }

    /// Checks that a partial backup was made so, and has not vanished from one of the stores.
    ///
    /// # Errors
    /// A store cannot be read, or has lost its piece (code `absent`).
    pub fn check_no_piece_is_lost(&self, backup: &Backup) -> Result<(), Failure> {
        if self.is_single() || backup.state() != BackupState::Partial {
            return Ok(());
        }
        let tag = &backup.start.tag;
        let (pieces, records) = (self.read_pieces(tag)?, self.node_records(backup)?);
        for name in pieces.iter().flat_map(|(_, entry)| &entry.data_centers) {
            // The data center may have had another store then.
            let mut parts = records.iter().flat_map(|record| &record.part);
            let is_found = parts.any(|part| part.data_center == *name)
                || pieces.iter().any(|(store, _)| store.serves(name));
            if self.serves(name) && !is_found {
                let advice = "check its URL and mount, or leave it out of --store";
                let why = format!("the store of {name} no longer has {tag}: {advice}");
                return Err(Failure::new("absent", why));
            }
        }
        Ok(())
    }

    /// Says that the cluster has no backups, and names the clusters that have some.
    ///
    /// # Errors
    /// The store cannot be read, or does not exist.
    pub fn describe_empty(&self) -> Result<String, Failure> {
        let clusters = answer(self.step("", "list_clusters", &[]))?;
        let mut text = format!("the store has no backup of the cluster {}", self.cluster());
        let others = Vec::from_iter(clusters.lines().filter(|it| *it != self.directory()));
        if !others.is_empty() {
            text.push_str(&format!("; it has the directories {}", others.join(", ")));
        }
        Ok(text)
    }

    /// Returns the backup with this tag. For `latest`, call `chosen_tag` first.
    ///
    /// # Errors
    /// The tag is wrong (code `usage`), or the backup is unreadable or the store empty (`absent`).
    pub fn find(&self, tag: &str) -> Result<Backup, Failure> {
        Backup::readable(&self.find_entry(tag)?)
    }

    /// Reads only the records of one tag, so that many nodes can ask.
    pub(crate) fn read_entry(&self, tag: &str) -> Result<Option<IndexEntry>, Failure> {
        let pieces = self.read_pieces(tag)?;
        Ok(merge(&Vec::from_iter(pieces.iter().map(|(_, entry)| entry))))
    }

    pub(crate) fn find_entry(&self, tag: &str) -> Result<IndexEntry, Failure> {
        if let Some(entry) = self.read_entry(tag)? {
            return Ok(entry);
        }
        let backups = self.backups()?;
        if backups.is_empty() {
            return Err(Failure::new("absent", self.describe_empty()?));
        }
        let newest = Vec::from_iter(backups.iter().rev().take(3).map(|it| &*it.start.tag));
        let newest = newest.join(", ");
        Err(Failure::usage(format!("the store has no backup {tag}; the newest are {newest}")))
    }

    /// Returns the records of the nodes that have finished their part, ordered by key.
    ///
    /// # Errors
    /// The store cannot be read, or the records of a finished backup are damaged.
    pub fn node_records(&self, backup: &Backup) -> Result<Vec<NodeRecord>, Failure> {
        let mut records = Vec::new();
        for (store, piece) in self.pieces(backup)? {
            records.extend(store.records_of_piece(&piece)?);
        }
        records.sort_by(|left, right| left.key.cmp(&right.key));
        records.dedup();
        Ok(records)
    }

    fn records_of_piece(&self, backup: &Backup) -> Result<Vec<NodeRecord>, Failure> {
        let start = &backup.start;
        if let Some(finish) = &backup.finish {
            return self.read_json(&start.tag, &["nodes.json".into(), finish.nodes_sha256.clone()]);
        }
        let text = self.document(self.step("", "read_node_records", &[]).env("TAG", &start.tag))?;
        Ok(parse_node_records(text.lines(), start))
    }

    /// Reads all that is needed to finish a backup, with one start of rclone: its start record, its
    /// [members](Self::members) and its [node records](Self::node_records), of which it has some.
    ///
    /// # Errors
    /// The store cannot be read, or the backup was purged or is damaged.
    pub fn progress(
        &self,
        tag: &str,
    ) -> Result<(StartRecord, Vec<NodeFacts>, Vec<NodeRecord>), Failure> {
        let text = self.document(self.step("", "read_progress", &[]).env("TAG", tag))?;
        let damaged =
            |error| Failure::new("manifest", format!("the backup {tag} is damaged: {error}"));
        let mut lines = text.lines();
        let start = serde_json::from_str(lines.next().unwrap_or_default()).map_err(damaged)?;
        let members = serde_json::from_str(lines.next().unwrap_or_default()).map_err(damaged)?;
        let records = parse_node_records(lines, &start);
        Ok((start, members, records))
    }

    /// Returns the finished parts, ordered by their nodes' keys. Of a backup that finishes later
    /// than the job was created, those up to that time: all runs must get the same list.
    ///
    /// # Errors
    /// Those of [`Self::node_records`], or a part has a name that quorate does not write.
    pub fn parts(&self, backup: &Backup) -> Result<Vec<Part>, Failure> {
        let (mut records, created_ms) =
            (self.node_records(backup)?, self.node().context().created_ms);
        records.retain(|record| record.finished_ms <= created_ms);
        let parts = Vec::from_iter(records.into_iter().flat_map(|it| it.part));
        match parts.iter().all(|part| check_tag(&part.name).is_ok()) {
            true => Ok(parts),
            false => Err(Failure::new("manifest", "a node of the backup has an invalid name")),
        }
    }

    /// Reads the manifest of a part, and checks its list of files.
    ///
    /// # Errors
    /// The manifest or the list is missing or damaged.
    pub fn manifest(&self, tag: &str, part: &Part) -> Result<BackupManifest, Failure> {
        let call = self.part_step(DOWNLOAD_SCRIPT, "hand_over_manifest", &[], tag, part);
        BackupManifest::parse_stored(&self.document(call)?)
    }

    /// Returns the nodes that owned data when the backup began.
    ///
    /// # Errors
    /// `ring.json` is missing or damaged.
    pub fn members(&self, tag: &str) -> Result<Vec<NodeFacts>, Failure> {
        self.read_json(tag, &["ring.json".into()])
    }

    /// Returns the schema; `None` if the backup has it only as SSTables.
    ///
    /// # Errors
    /// `schema.json` is missing or damaged.
    pub fn schema(&self, backup: &Backup) -> Result<Option<Vec<SchemaObject>>, Failure> {
        let read = || self.read_json(&backup.start.tag, &["schema.json".into()]);
        backup.start.has_schema.then(read).transpose()
    }

    /// Returns the schema as CQL; `None` if the backup has it only as SSTables.
    ///
    /// # Errors
    /// `schema.cql` is missing or damaged.
    pub fn schema_text(&self, backup: &Backup) -> Result<Option<String>, Failure> {
        let read = || self.read_text(&backup.start.tag, &["schema.cql".into()]);
        backup.start.has_schema.then(read).transpose()
    }

    /// `words` are the file's name, and its digest unless `SHA256SUMS` has it.
    fn read_text(&self, tag: &str, words: &[String]) -> Result<String, Failure> {
        self.read_any_copy(tag, |store| {
            store.document(store.step("", "read_document", words).env("TAG", tag))
        })
    }

    fn read_json<T: DeserializeOwned>(&self, tag: &str, words: &[String]) -> Result<T, Failure> {
        serde_json::from_str(&self.read_text(tag, words)?).map_err(|error| {
            Failure::new("manifest", format!("cannot read {} of {tag}: {error}", words[0]))
        })
    }
}

fn parse_node_records(lines: core::str::Lines<'_>, start: &StartRecord) -> Vec<NodeRecord> {
    // A record that is being written may be cut off.
    let parse = |line: &str| serde_json::from_str(line.split_once(' ')?.1).ok();
    let mut records: Vec<NodeRecord> = lines.filter_map(parse).collect();
    records.retain(|record| record.job_ms == start.job_ms);
    records.sort_by(|left, right| left.key.cmp(&right.key));
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::to_json_line;

    #[test]
    fn only_matching_records_finish_a_backup() {
        let start = |tag: &str, format, job_ms| {
            let record = StartRecord { format, tag: tag.into(), job_ms, ..Default::default() };
            format!("{tag}.started.json {}", to_json_line(&record).unwrap())
        };
        let finish = |tag: &str| {
            let record = to_json_line(&FinishRecord::new(7, &[], &[])).unwrap();
            format!("{tag}.finished.json {record}")
        };
        let index = [
            start("a", 2, 7) + &finish("a"),
            start("b", 2, 8) + &finish("b"),
            start("c", 2, 7) + "c.finished.json {\"format\":2,\n",
            start("d", 3, 7) + &finish("d"),
            "e.started.json \n".to_owned() + &finish("e"),
            finish("purged"),
        ];
        let backups = sorted_backups(&IndexEntry::parse_all(&index.concat()));
        assert_eq!(
            Vec::from_iter(backups.iter().map(|it| it.state().word())),
            ["complete", "incomplete", "incomplete", "unreadable", "unreadable"]
        );
    }
}
