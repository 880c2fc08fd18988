//! The results of a cluster's restore drills.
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
    /// The name of the backup; `None` if the drill failed before it chose one.
    pub tag: Option<String>,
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
}

impl Drills {
    pub(super) fn is_empty(&self) -> bool {
        self.last.is_none()
    }

    /// Adds a drill. The order does not matter.
    pub fn add(&mut self, drill: &Drill) {
        self.last = self.last.take().max(Some(drill.clone()));
        self.last_passed = self.last_passed.take().max(drill.has_passed.then(|| drill.clone()));
        if (drill.has_passed || !drill.damaged_backups.is_empty())
            && let Err(position) = self.recent.binary_search(drill)
        {
            self.recent.insert(position, drill.clone());
            if self.recent.len() > MAX_RECENT {
                self.recent.remove(0);
            }
        }
    }

    /// Returns the answer of `backups.context` with the facts about these drills.
    pub fn added_to(self, context: BackupContext) -> BackupContext {
        let result = |drill: Drill| DrillResult {
            at: drill.ended_at,
            tag: drill.tag,
            node: drill.node,
            damaged: drill.damaged_backups,
        };
        BackupContext {
            last_drilled: self.last_passed.and_then(|drill| drill.node),
            drills: self.recent.into_iter().map(result).collect(),
            ..context
        }
    }

    /// Returns the drills that have found damage on a node that has not passed since, oldest first.
    pub(super) fn open_findings(&self) -> impl Iterator<Item = &Drill> {
        self.recent.iter().filter(|found| {
            let ends_it = |later: &Drill| {
                later.has_passed
                    && later.ended_at > found.ended_at
                    && (found.node.is_none() || later.node == found.node)
            };
            !found.has_passed && !self.recent.iter().any(ends_it)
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
    damaged_backups: Vec<u64>,
    /// `None` if the job is no drill, or has no result yet.
    pub result: Option<Drill>,
}

impl DrillReader {
    /// Adds a record that `view` already has.
    pub(super) fn apply(&mut self, view: &JobView, entry: &JournalEntry) {
        if let Record::BackupReported { report, .. } = &entry.record {
            if let BackupReport::Drill { tag, node } = &**report {
                self.reported = Some((entry.at, printable(tag), printable(node)));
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
        self.result =
            Some(Drill { ended_at, began_at, job, has_passed, tag, node, damaged_backups });
    }
}

fn printable(name: &str) -> String {
    name.chars().filter(|letter| !letter.is_control()).take(MAX_NAME_LENGTH).collect()
}
