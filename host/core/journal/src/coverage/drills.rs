//! The results of a cluster's restore drills.
use super::job_stores::JobStores;
use crate::{JobView, JournalEntry, Record};
use quorate_contract::{BackupChange, BackupContext, BackupReport, CommandRole, DrillResult};
use quorate_schedule::{JobEnd, JobId, NodePhase, Transition};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The most characters that are kept of a reported name.
const MAX_NAME_LENGTH: usize = 200;
/// The number of results that wait for a command to copy them to its store.
const MAX_RECENT: usize = 30;

/// A drill that has ended. Later drills sort last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Drill {
    /// The time of its result.
    pub ended_at: u64,
    /// The time at which its last attempt began.
    pub began_at: u64,
    /// Its job.
    pub job: JobId,
    /// `false` if it has failed.
    pub has_passed: bool,
    /// The name of the backup; `None` if the drill ended before its restore.
    pub tag: Option<String>,
    /// The time of that backup's job, if the drill has reported it.
    pub backup: Option<u64>,
    /// The stores that it has read.
    #[serde(default)]
    pub stores: JobStores,
    /// The address of the node whose part it restored.
    pub node: Option<String>,
    /// The backups that it has reported as damaged, by the times of their jobs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged_backups: Vec<u64>,
}

impl Drill {
    /// Returns the time that the restore and its checks took.
    pub fn duration_ms(&self) -> u64 {
        self.ended_at.saturating_sub(self.began_at)
    }

    /// Returns `false` if it has ended before it tested anything.
    pub fn has_started(&self) -> bool {
        self.has_passed || self.tag.is_some() || self.has_found_damage()
    }

    /// Returns `true` if it has reported a backup as damaged.
    pub fn has_found_damage(&self) -> bool {
        !self.damaged_backups.is_empty()
    }

    /// Returns `true` if it has passed later, on neither an older backup nor a copy. After damage,
    /// it must also be of the same node.
    fn makes_up_for(&self, failed: &Self) -> bool {
        let failed_backup = failed.backup.or(failed.damaged_backups.iter().max().copied());
        self.has_passed
            && self.ended_at > failed.ended_at
            && (self.backup.is_none() || self.backup >= failed_backup)
            && (self.stores.is_saved || self.stores.overlaps(&failed.stores))
            && (!failed.has_found_damage() || failed.node.is_none() || self.node == failed.node)
    }
}

/// The drills that a cluster's history keeps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Drills {
    /// The newest drill.
    pub last: Option<Drill>,
    /// The newest drill that has passed.
    pub last_passed: Option<Drill>,
    /// The newest drills that have passed or found damage, oldest first.
    pub recent: Vec<Drill>,
    /// The newest drills that have started and failed without finding damage, oldest first.
    pub other_failures: Vec<Drill>,
}

impl Drills {
    pub(super) fn is_empty(&self) -> bool {
        self.last.is_none()
    }

    /// Adds a drill. The order does not matter.
    pub fn add(&mut self, drill: &Drill) {
        self.last = self.last.take().max(Some(drill.clone()));
        self.last_passed = self.last_passed.take().max(drill.has_passed.then(|| drill.clone()));
        let is_recent = drill.has_passed || drill.has_found_damage();
        let list = if is_recent { &mut self.recent } else { &mut self.other_failures };
        if drill.has_started()
            && let Err(position) = list.binary_search(drill)
        {
            list.insert(position, drill.clone());
            if list.len() > MAX_RECENT {
                // Open failures are kept longer, but may fill only half of the list.
                let spare = list.iter().take(MAX_RECENT / 2).position(|old| {
                    old.has_passed || list.iter().any(|later| later.makes_up_for(old))
                });
                list.remove(spare.unwrap_or(0));
            }
        }
    }

    /// Forgets the drills that passed after `now`. Later failures count from `now`.
    pub(super) fn forget_after(&mut self, now: u64) {
        let Self { last, last_passed, recent, other_failures } = std::mem::take(self);
        for drill in recent.into_iter().chain(other_failures).chain(last_passed).chain(last) {
            if !drill.has_passed || drill.ended_at <= now {
                let (began_at, ended_at) = (drill.began_at.min(now), drill.ended_at.min(now));
                self.add(&Drill { began_at, ended_at, ..drill });
            }
        }
    }

    /// Returns the answer of `backups.context` with the facts about the drills of these stores.
    pub fn added_to(mut self, context: BackupContext, stores: &JobStores) -> BackupContext {
        self.recent.retain(|drill| drill.stores.overlaps(stores));
        let passed = self.recent.iter().rfind(|drill| drill.has_passed).cloned();
        let result = |drill: Drill| DrillResult {
            at: drill.ended_at,
            tag: drill.tag,
            node: drill.node,
            damaged: drill.damaged_backups,
        };
        BackupContext {
            last_drilled: passed.or(self.last_passed).and_then(|drill| drill.node),
            drills: self.recent.into_iter().map(result).collect(),
            ..context
        }
    }

    /// Returns the failed drills that no later one has made up for, those with damage first.
    pub(super) fn open_failures(&self) -> impl Iterator<Item = &Drill> {
        self.recent.iter().chain(&self.other_failures).filter(|drill| {
            !drill.has_passed && !self.recent.iter().any(|later| later.makes_up_for(drill))
        })
    }

    /// Returns when the newest drill failed; `None` if it passed, or there is none.
    pub fn failed_at(&self) -> Option<u64> {
        self.last.as_ref().filter(|drill| !drill.has_passed).map(|drill| drill.ended_at)
    }
}

/// Finds the result of a drill in its journal. A job that fails needs no report, since it may not
/// even reach its host.
#[derive(Clone, Debug, Default)]
pub struct DrillReader {
    /// The time, the tag and the node of the last report.
    reported: Option<(u64, String, String)>,
    backup: Option<u64>,
    damaged_backups: Vec<u64>,
    /// `None` if the job is no drill, or has no result yet.
    pub result: Option<Drill>,
}

impl DrillReader {
    /// Adds a record that `view` already has.
    pub(super) fn apply(&mut self, view: &JobView, entry: &JournalEntry) {
        if let Record::BackupReported { report, .. } = &entry.record {
            if let BackupReport::Drill { tag, node, backup } = &**report {
                self.reported = Some((entry.at, printable(tag), printable(node)));
                self.backup = *backup;
                // A retry may take another backup or node.
                self.damaged_backups.clear();
            }
            if let BackupReport::Changed { backups, ring: None, to: BackupChange::Damaged } =
                &**report
            {
                self.damaged_backups.clone_from(backups);
            }
        }
        let Record::Step(Transition::Finished { end }) = &entry.record else { return };
        let command = &view.definition.command;
        let is_given = |name: &str, value: &str| {
            command.arguments.get(name).and_then(Value::as_str) == Some(value)
        };
        if !command.roles().has_with(CommandRole::Drill, is_given) {
            return;
        }
        let is_done = view.job.nodes().values().all(|run| run.phase == NodePhase::Done);
        let has_passed = match end {
            JobEnd::Completed if is_done && self.reported.is_some() => true,
            JobEnd::Failed { .. } => false,
            JobEnd::Completed | JobEnd::Stopped { .. } => return,
        };
        let reported = self.reported.as_ref();
        let (tag, node) = reported.map(|(_, tag, node)| (tag.clone(), node.clone())).unzip();
        let began_at = reported.map_or(view.created_at, |(at, ..)| *at);
        let job = view.definition.job.clone();
        let ended_at = entry.at;
        let damaged_backups = if has_passed { Vec::new() } else { self.damaged_backups.clone() };
        let (backup, stores) = (self.backup, JobStores::of(&view.definition));
        self.result = Some(Drill {
            ended_at,
            began_at,
            job,
            has_passed,
            tag,
            backup,
            stores,
            node,
            damaged_backups,
        });
    }
}

fn printable(name: &str) -> String {
    name.chars().filter(|letter| !letter.is_control()).take(MAX_NAME_LENGTH).collect()
}
