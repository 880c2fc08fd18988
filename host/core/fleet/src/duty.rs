//! The work that every important cluster must have on record, and the waivers of that rule.
use quorate_journal::coverage::{RepairState, TableStatus};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// A kind of work without which a protected or production cluster has a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Duty {
    /// A complete backup.
    Backup,
    /// A complete repair of a table.
    Repair,
}

impl Duty {
    /// All duties.
    pub const ALL: [Self; 2] = [Self::Backup, Self::Repair];

    /// Returns the duties that a cluster's history shows. `tables` is `None` if they were never
    /// read. A cluster none of whose tables is ever due needs no repair.
    pub fn on_record(has_backup: bool, tables: Option<&[TableStatus]>) -> BTreeSet<Self> {
        let is_repaired = tables.is_some_and(|tables| {
            let due = || tables.iter().filter(|table| table.state != RepairState::Ignored);
            due().next().is_none() || due().any(|table| table.repaired_at.is_some())
        });
        let found = [has_backup.then_some(Self::Backup), is_repaired.then_some(Self::Repair)];
        found.into_iter().flatten().collect()
    }
}

impl fmt::Display for Duty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// An admin's decision that a cluster needs no warning for a duty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiver {
    /// The admin's reason.
    pub reason: String,
    /// The admin.
    pub by: String,
}

/// A change in the duties of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DutyChange {
    /// Its history now shows exactly these duties.
    OnRecord(BTreeSet<Duty>),
    /// An admin has waived a warning.
    Waived(Duty, Waiver),
    /// An admin has withdrawn a waiver.
    WaiverEnded(Duty),
}

/// The duties of one cluster. The default has none on record, so a new cluster is never green
/// before its history was read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duties {
    /// The duties that its history shows.
    pub on_record: BTreeSet<Duty>,
    /// The waivers, which stay until an admin ends them.
    pub waivers: BTreeMap<Duty, Waiver>,
}

impl Duties {
    pub(crate) fn apply(&mut self, change: &DutyChange) {
        match change {
            DutyChange::OnRecord(duties) => self.on_record.clone_from(duties),
            DutyChange::Waived(duty, waiver) => drop(self.waivers.insert(*duty, waiver.clone())),
            DutyChange::WaiverEnded(duty) => drop(self.waivers.remove(duty)),
        }
    }
}
