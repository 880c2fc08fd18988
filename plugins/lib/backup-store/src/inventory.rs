//! The backups in a cluster's directory with their rings, and the reports to the rings' histories.
//!
//! Rings with one `cluster_name` share a directory, such as a cluster and its restored copy.
use crate::{
    Backup, BackupState, Coverage, StartRecord, Store,
    catalog::sorted_backups,
    index::{IndexEntry, PinState, StartAdditions, parse_mark, tag_of},
    pieces::merge_all,
    to_json_line,
};
use quorate_lifecycle::check_tag;
use quorate_node_data::answer;
use quorate_sdk::{
    BackupChange, BackupReport, Backups, Failure, Files, Host, RingRecord, RingRecordMember, Script,
};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The number of the job's ring.
pub const OWN_RING: u32 = 0;

/// The backups in a cluster's directory.
#[derive(Clone, Debug)]
pub struct Inventory {
    /// The backups of all rings, oldest first.
    pub backups: Vec<Backup>,
    entries: BTreeMap<String, IndexEntry>,
    /// The entries of each store, in the order of `Store::each`.
    pub(crate) indexes: Vec<BTreeMap<String, IndexEntry>>,
    /// The number and the record of each tag's ring.
    rings: BTreeMap<String, (u32, RingRecord)>,
    /// The tag and the part of each mark whose bad files may be in unmarked backups.
    unspread_marks: BTreeSet<(String, String)>,
    /// The tags that have vanished from one of the stores.
    with_lost_piece: BTreeSet<String>,
}

impl Inventory {
    pub(crate) fn entry_of(&self, backup: &Backup) -> Option<&IndexEntry> {
        self.entries.get(&backup.start.tag)
    }

    /// Returns the name under which the store has the backup's records.
    pub(crate) fn source_of<'a>(&'a self, backup: &'a Backup) -> &'a str {
        self.entry_of(backup).map_or(&backup.start.tag, |entry| &entry.source)
    }

    /// Returns `true` if the backup is complete, or may be so with stores that the job lacks.
    pub(crate) fn may_be_complete(&self, backup: &Backup) -> bool {
        let is_piece = |entry: &IndexEntry| {
            let coverage = entry.finish.as_ref().map(|finish| &finish.coverage);
            matches!(coverage, Some(Coverage::DataCenters(_)))
                && !entry.data_centers.is_empty()
                && entry.data_centers.is_superset(&entry.ring_data_centers)
        };
        backup.state() == BackupState::Complete || self.entry_of(backup).is_some_and(is_piece)
    }

    /// Returns `true` if the backup may be partial only because the job does not see all stores.
    pub fn may_lack_stores(&self, backup: &Backup) -> bool {
        backup.state() == BackupState::Partial && self.may_be_complete(backup)
    }

    /// Returns the `--label` with which one of these backups was made.
    pub fn label_of(&self, backup: &Backup) -> &str {
        self.entry_of(backup).map_or("", |entry| &entry.label)
    }

    /// Returns whether one of these backups is pinned.
    pub fn pin_of(&self, backup: &Backup) -> PinState {
        self.entry_of(backup).map(IndexEntry::pin_state).unwrap_or_default()
    }

    /// Checks that some backup has this label.
    ///
    /// # Errors
    /// None has it (code `usage`).
    pub fn check_label(&self, label: &str) -> Result<(), Failure> {
        let labels = BTreeSet::from_iter(self.entries.values().map(|entry| entry.label.as_str()));
        if labels.contains(label) {
            return Ok(());
        }
        let some = Vec::from_iter(labels.into_iter().take(10)).join(", ");
        let why = format!("no backup has the label {label}; the store has {some}");
        Err(Failure::usage(why).for_argument("label"))
    }

    /// Returns a number that the backups of one ring share; `None` if the ring is unreadable.
    pub fn ring_of(&self, backup: &Backup) -> Option<u32> {
        self.rings.get(&backup.start.tag).map(|(number, _)| *number)
    }

    /// Returns the numbers of the rings that have a backup.
    pub fn rings(&self) -> BTreeSet<u32> {
        self.rings.values().map(|(number, _)| *number).collect()
    }

    /// Returns the text of the start record for a new backup of the job's ring. The ring keeps the
    /// id of its earlier backups, which links them even after all nodes are replaced.
    ///
    /// # Errors
    /// Those of the JSON encoder.
    pub fn start_line(
        &self,
        start: &StartRecord,
        mut additions: StartAdditions,
    ) -> Result<String, Failure> {
        #[derive(Serialize)]
        struct WholeRecord<'a> {
            #[serde(flatten)]
            start: &'a StartRecord,
            #[serde(flatten)]
            additions: StartAdditions,
        }
        let own = self.rings.values().filter(|(number, _)| *number == OWN_RING);
        let known = own.filter_map(|(_, record)| record.id.clone()).min();
        if let Some(ring) = &mut additions.ring {
            ring.id = known.or_else(|| Some(format!("{}-{}", start.job_ms, start.tag)));
        }
        to_json_line(&WholeRecord { start, additions })
    }

    /// Counts the backups with these tags as damaged.
    pub fn add_damaged<'t>(&mut self, tags: impl IntoIterator<Item = &'t str>) {
        let tags = BTreeSet::from_iter(tags);
        for backup in &mut self.backups {
            backup.is_damaged |= tags.contains(backup.start.tag.as_str());
        }
    }

    /// Reports the new state of these backups, each to the history of its ring.
    ///
    /// # Errors
    /// The host refuses a report.
    pub fn report<'b>(
        &self,
        host: &impl Backups,
        backups: impl IntoIterator<Item = &'b Backup>,
        to: BackupChange,
    ) -> Result<(), Failure> {
        let mut by_ring = BTreeMap::<Option<&RingRecord>, Vec<u64>>::new();
        for Backup { start, .. } in backups.into_iter().filter(|backup| backup.start.job_ms > 0) {
            let other = self.rings.get(&start.tag).filter(|(number, _)| *number != OWN_RING);
            by_ring.entry(other.map(|(_, record)| record)).or_default().push(start.job_ms);
        }
        for (ring, backups) in by_ring {
            host.report_backups(&BackupReport::Changed { backups, ring: ring.cloned(), to })?;
        }
        Ok(())
    }

    /// Reports all damaged backups, including those of which a store has lost its piece.
    ///
    /// # Errors
    /// The host refuses a report.
    pub fn report_damaged(&self, host: &impl Backups) -> Result<(), Failure> {
        let damaged = self
            .backups
            .iter()
            .filter(|backup| backup.is_damaged || self.with_lost_piece.contains(&backup.start.tag));
        self.report(host, damaged, BackupChange::Damaged)
    }
}

fn unspread_mark(line: &str) -> Option<(String, String)> {
    let (file, content) = line.split_once(' ')?;
    let (tag, part) = parse_mark(file)?;
    (check_tag(&part).is_ok() && !content.contains("\"spread\":true")).then(|| (tag.into(), part))
}

fn parse_member(word: &str) -> Option<RingRecordMember> {
    let mut fields = word.split(',').map(String::from);
    let (host_id, address) = (fields.next()?, fields.next()?);
    Some(RingRecordMember {
        host_id,
        address,
        token: fields.next().filter(|text| !text.is_empty()),
    })
}

impl<H: Host + Script + Files + Backups> Store<'_, H> {
    /// Reads the backups and their rings.
    ///
    /// # Errors
    /// The store or the cluster's history cannot be read.
    pub fn inventory(&self) -> Result<Inventory, Failure> {
        let texts = self.read_indexes()?;
        let indexes = Vec::from_iter(texts.iter().map(|text| IndexEntry::parse_all(text)));
        let entries = merge_all(&indexes);
        let recorded =
            entries.iter().filter_map(|(tag, entry)| Some((tag.clone(), entry.ring.clone()?)));
        let mut records = BTreeMap::from_iter(recorded);
        for (store, index) in self.each().iter().zip(&indexes) {
            store.add_old_rings(index, &mut records)?;
        }
        let distinct = Vec::from_iter(BTreeSet::from_iter(records.values().cloned()));
        let numbers = self.node().host().group_rings(&distinct)?;
        let numbered = |(tag, record): (String, RingRecord)| {
            Some((tag, (*numbers.get(distinct.binary_search(&record).ok()?)?, record)))
        };
        Ok(Inventory {
            backups: sorted_backups(&entries),
            with_lost_piece: self.with_lost_piece(&entries, &indexes),
            entries,
            rings: records.into_iter().filter_map(numbered).collect(),
            indexes,
            unspread_marks: texts
                .iter()
                .flat_map(|text| text.lines())
                .filter_map(unspread_mark)
                .collect(),
        })
    }

    /// Returns the ring that the job is about. A job without a ring of the directory's name can
    /// only mean the single ring that is there. `advice` ends the error for several rings.
    pub(crate) fn intended_ring(
        &self,
        inventory: &Inventory,
        advice: &str,
    ) -> Result<u32, Failure> {
        let (own, rings) = (self.node().host().backup_context()?.ring, inventory.rings());
        if !own.members.is_empty() && own.cluster == self.cluster() || rings.contains(&OWN_RING) {
            return Ok(OWN_RING);
        }
        if rings.len() > 1 {
            let why = "several rings with this cluster_name have backups here";
            return Err(Failure::usage(format!("{why}: {advice}")));
        }
        Ok(rings.first().copied().unwrap_or(OWN_RING))
    }

    /// Adds the rings of the backups that an older quorate has made.
    fn add_old_rings(
        &self,
        entries: &BTreeMap<String, IndexEntry>,
        records: &mut BTreeMap<String, RingRecord>,
    ) -> Result<(), Failure> {
        let old = entries
            .values()
            .filter(|entry| entry.ring.is_none() && Backup::readable(entry).is_ok());
        let tags = String::from_iter(old.flat_map(|entry| [&entry.source, "\n"]));
        if tags.is_empty() {
            return Ok(());
        }
        let call = self.step(include_str!("old_rings.sh"), "read_old_rings", &[]).stdin(tags);
        for (tags, members) in self.document(call)?.lines().filter_map(|line| line.split_once(' '))
        {
            let members = members.split(' ').filter_map(parse_member).collect();
            let record = RingRecord { id: None, cluster: self.cluster().into(), members };
            records
                .extend(tags.split(',').filter_map(tag_of).map(|tag| (tag.into(), record.clone())));
        }
        Ok(())
    }

    /// Marks the backups that share a bad file with one that an older quorate, or a check that was
    /// killed, has marked. A dry run marks them only in `inventory`.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub fn spread_damage(
        &self,
        inventory: &mut Inventory,
        is_dry_run: bool,
    ) -> Result<(), Failure> {
        for (tag, part) in std::mem::take(&mut inventory.unspread_marks) {
            let call = self.step("", "spread_damage", &[]).env("TAG", tag).env("PART", part);
            let tags = answer(call.env("DRY_RUN", if is_dry_run { "yes" } else { "" }))?;
            inventory.add_damaged(tags.lines());
        }
        Ok(())
    }

    /// Reports the backups that the store marks as damaged, and those with the tags `also`. Call it
    /// after a step that reads a backup has failed. Its own failure is only a warning.
    pub fn report_damage(&self, also: &[String]) {
        let reported = self.inventory().and_then(|mut inventory| {
            inventory.add_damaged(also.iter().map(String::as_str));
            inventory.report_damaged(self.node().host())
        });
        if let Err(failure) = reported {
            self.node().warn(&format!("cannot check the store for damaged backups: {failure}"));
        }
    }

    /// Like [`Self::report_damage`], if a script of the run has failed, and so may have set marks.
    pub fn report_damage_after(&self, failure: &Failure) {
        if failure.code == "exit" {
            self.report_damage(&[]);
        }
    }
}
