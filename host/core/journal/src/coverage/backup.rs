//! Collects what one job says about backups: the one that it made, and changes of earlier ones.
use super::{drills::DrillReader, job_stores::JobStores};
use crate::{JobCommand, JobView, JournalEntry, Record};
use quorate_contract::{BackupChange, BackupReport, CommandRole, RingRecord};
use quorate_ring::{ClusterName, HostId, MemberIdentity, RingIdentity};
use quorate_schedule::{JobEnd, JobId, NodePhase, Transition};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A backup of all keyspaces on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CompleteBackup {
    /// The time at which its job began. Later writes may be missing from it.
    pub began_at: u64,
    /// Its job.
    pub job: JobId,
}

/// Backups that were purged or checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedBackups {
    /// The times at which their jobs began.
    pub backups: Vec<u64>,
    /// Their ring; `None` for that of the reporting job.
    pub ring: Option<RingIdentity>,
    /// The stores in which they have changed.
    pub stores: JobStores,
    /// Their new state.
    pub to: BackupChange,
    /// The time as of which they have that state.
    pub at: u64,
}

/// The reports in one journal.
#[derive(Clone, Debug, Default)]
pub struct BackupReports {
    /// `None` if the job has reported no backup of its own.
    made_complete: Option<bool>,
    /// The changes of earlier backups.
    pub changes: Vec<ChangedBackups>,
    /// The verifications that wait for the end of the job.
    verifying: Vec<ChangedBackups>,
    /// The job's drill.
    pub drill: DrillReader,
    /// The tables of each restore, and the time of its report.
    pub restores: Vec<(Vec<String>, u64)>,
}

impl BackupReports {
    /// Returns `true` if the jobs of this command may change a history's backups.
    pub fn count_for(command: &JobCommand) -> bool {
        command.reports_backups.unwrap_or_else(|| command.roles().has(CommandRole::Backup))
    }

    /// Adds a record of the job.
    pub fn apply(&mut self, view: &JobView, entry: &JournalEntry) {
        if !Self::count_for(&view.definition.command) {
            return;
        }
        self.drill.apply(view, entry);
        if matches!(entry.record, Record::Step(Transition::Finished { end: JobEnd::Completed }))
            && is_last_stage_done(view)
        {
            self.changes.append(&mut self.verifying);
        }
        let Record::BackupReported { report, .. } = &entry.record else { return };
        match &**report {
            BackupReport::Made { complete } => self.made_complete = Some(*complete),
            BackupReport::Drill { .. } | BackupReport::Listed { .. } => {}
            BackupReport::Restored { tables } => self.restores.push((tables.clone(), entry.at)),
            BackupReport::Changed { backups, ring, to } => {
                // Damage that another node or job has found during a check must prevail.
                let (list, at) = match to {
                    BackupChange::Verified => (&mut self.verifying, view.created_at),
                    BackupChange::Intact => (&mut self.changes, view.created_at),
                    BackupChange::Damaged | BackupChange::Removed => (&mut self.changes, entry.at),
                };
                list.push(ChangedBackups {
                    backups: backups.clone(),
                    ring: ring.as_ref().map(recorded_identity),
                    stores: JobStores::of(&view.definition),
                    to: *to,
                    at,
                });
            }
        }
    }

    /// Returns the backup that the job has made; `None` if it made none, or left something out.
    pub fn complete_backup(&self, view: &JobView) -> Option<CompleteBackup> {
        let (definition, job) = (&view.definition, &view.job);
        // A node that joined or left meanwhile has moved data between the nodes' snapshots.
        let mut members = definition.topology.ids().chain(job.topology().ids());
        // A purge at the end of the job does not decide whether the backup counts.
        let planned = &job.policy().stages;
        let before_purge = (planned.iter().rposition(|stage| !stage.planned.removes_backups))
            .filter(|last| last + 1 < planned.len())
            .and_then(|last| job.stages().get(..=last))
            .filter(|runs| runs.iter().all(|run| run.ended_at.is_some()));
        let stages = before_purge.unwrap_or(job.stages()).iter().zip(&job.policy().stages);
        // A stage for one node skips that node if it fails, and takes another.
        let ended = stages.filter(|(run, stage)| run.ended_at.is_some() && !stage.planned.once);
        let phases = ended.flat_map(|(run, _)| run.nodes.values().copied());
        let current = job.nodes().values().filter(|_| before_purge.is_none());
        let mut phases = phases.chain(current.map(|run| run.phase));
        let is_complete = Self::count_for(&definition.command)
            && self.made_complete.unwrap_or_else(|| is_unreported_backup(&definition.command))
            && (before_purge.is_some() || job.end() == Some(&JobEnd::Completed))
            && members.all(|node| definition.targets.contains(&node))
            && phases.all(|phase| phase == NodePhase::Done);
        is_complete
            .then(|| CompleteBackup { began_at: view.created_at, job: definition.job.clone() })
    }
}

/// Returns `true` if no node of the job's last stage was skipped or has failed.
fn is_last_stage_done(view: &JobView) -> bool {
    let stage = view.job.stages().last();
    view.job.nodes().iter().all(|(node, run)| {
        run.phase == NodePhase::Done || stage.is_some_and(|stage| !stage.nodes.contains_key(node))
    })
}

/// Returns the identity in a record.
pub(super) fn recorded_identity(record: &RingRecord) -> RingIdentity {
    let members = record.members.iter().map(|member| MemberIdentity {
        host_id: HostId::new(&member.host_id),
        address: member.address.clone(),
        first_token: member.token.clone(),
    });
    RingIdentity { cluster: ClusterName::new(&record.cluster), members: members.collect() }
}

/// Judges a job without a report by the roles of its command and of the given arguments.
fn is_unreported_backup(command: &JobCommand) -> bool {
    let is_given = |name: &str| match command.arguments.get(name) {
        None | Some(Value::Null | Value::Bool(false)) => false,
        Some(Value::Array(values)) => !values.is_empty(),
        Some(_) => true,
    };
    command.roles().is_full_backup(is_given)
}
