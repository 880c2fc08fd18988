//! Raises and ends the alarms for late repairs and backups.
use crate::{
    cluster::{Cluster, RepairAlarm},
    duty::{Duty, DutyChange},
    fleet::Fleet,
    record::Record,
    schedule::Schedule,
};
use quorate_contract::CommandRole;
use quorate_journal::coverage::{ClusterHistory, RepairState, TableStatus};
use quorate_spec::CommandRoles;
use std::collections::BTreeSet;

impl RepairAlarm {
    /// Returns the alarm for a cluster with these tables.
    pub fn for_tables(tables: &[TableStatus]) -> Self {
        let keyspaces = |state| -> BTreeSet<String> {
            let late = tables.iter().filter(|table| table.state == state);
            late.map(|table| table.keyspace.clone()).collect()
        };
        let overdue = keyspaces(RepairState::Overdue);
        Self { due: &keyspaces(RepairState::Due) - &overdue, overdue }
    }
}

/// Returns `true` if the schedule backs up all keyspaces on all nodes of the cluster.
fn makes_complete_backups(schedule: &Schedule, cluster: &Cluster) -> bool {
    let request = &schedule.spec.request;
    let is_given = |name: &str| {
        let saved = cluster.spec.arguments.get(&request.command);
        request.arguments.contains_key(name) || saved.is_some_and(|it| it.contains_key(name))
    };
    let roles =
        || schedule.roles.clone().unwrap_or_else(|| CommandRoles::of_released(&request.command));
    schedule.spec.cluster == cluster.name
        && request.selects_all_nodes()
        && roles().is_full_backup(is_given)
}

fn runs_drills(schedule: &Schedule, cluster: &Cluster) -> bool {
    let is_given = |name: &str, value: &str| {
        schedule.spec.request.arguments.get(name).is_some_and(|given| given.texts() == [value])
    };
    schedule.spec.cluster == cluster.name
        && schedule.roles.as_ref().is_some_and(|roles| roles.has_with(CommandRole::Drill, is_given))
}

/// Returns the schedule's second slot after the last backup, which leaves the first one a whole
/// interval to succeed. A deadline of the schedule can only postpone that.
fn deadline_of(schedule: &Schedule, last_backup: Option<u64>) -> Option<u64> {
    let (timing, since) = (schedule.timing()?, last_backup.unwrap_or(0).max(schedule.created_at));
    let second_slot = timing.next_after(timing.next_after(since)?)?;
    Some(second_slot.max(since + schedule.deadline_ms().unwrap_or(0)))
}

impl Fleet {
    /// Returns the time from which a cluster's backup is overdue, if its last complete one began at
    /// `last_backup`. Returns `None` if no schedule makes complete backups. A paused one counts.
    pub fn backup_deadline(&self, cluster: &Cluster, last_backup: Option<u64>) -> Option<u64> {
        let own = self.schedules.values().filter(|it| makes_complete_backups(it, cluster));
        own.filter_map(|schedule| deadline_of(schedule, last_backup)).min()
    }

    /// Like [`Self::backup_deadline`], for a cluster with this history.
    pub fn backup_deadline_in(&self, cluster: &Cluster, history: &ClusterHistory) -> Option<u64> {
        let last_backup = history.last_backup.as_ref().map(|backup| backup.began_at);
        // A cluster that has lost all of its backups cannot wait for the schedule's second slot.
        let lost_at = history.all_backups_lost_at().unwrap_or(u64::MAX);
        self.backup_deadline(cluster, last_backup).map(|at| at.min(lost_at))
    }

    /// Like [`Self::backup_deadline`], for the last restore drill that passed.
    pub fn drill_deadline(&self, cluster: &Cluster, last_passed: Option<u64>) -> Option<u64> {
        let own = self.schedules.values().filter(|schedule| runs_drills(schedule, cluster));
        own.filter_map(|schedule| deadline_of(schedule, last_passed)).min()
    }

    /// Returns the record of a cluster's drill alarm, if that differs from the recorded one.
    pub fn drill_record(&self, name: &str, is_overdue: bool) -> Option<Record> {
        (self.clusters.get(name)?.is_drill_overdue != is_overdue)
            .then(|| Record::DrillAlarm { cluster: name.into(), is_overdue })
    }

    /// Returns the record of the duties that a cluster's history shows, if those have changed.
    pub fn duty_record(&self, name: &str, on_record: &BTreeSet<Duty>) -> Option<Record> {
        (self.clusters.get(name)?.duties.on_record != *on_record).then(|| Record::DutyChanged {
            cluster: name.into(),
            change: DutyChange::OnRecord(on_record.clone()),
        })
    }

    /// Returns a record for each cluster whose scheduled backups end if the schedules `old` are
    /// replaced with `new`.
    pub fn backup_unscheduled_records(&self, old: &[&Schedule], new: &[&Schedule]) -> Vec<Record> {
        let replaced = BTreeSet::from_iter(old.iter().map(|schedule| &schedule.name));
        let is_backup = |schedule: &&Schedule| {
            let cluster = self.clusters.get(&schedule.spec.cluster);
            cluster.is_some_and(|cluster| makes_complete_backups(schedule, cluster))
        };
        let kept = self.schedules.values().filter(|schedule| !replaced.contains(&schedule.name));
        let remaining = kept.chain(new.iter().copied()).filter(is_backup);
        let mut settled = BTreeSet::from_iter(remaining.map(|schedule| &schedule.spec.cluster));
        let ended = old.iter().copied().filter(is_backup);
        let record = |Schedule { name, spec, .. }: &Schedule| Record::BackupUnscheduled {
            cluster: spec.cluster.clone(),
            schedule: name.clone(),
        };
        ended.filter(|schedule| settled.insert(&schedule.spec.cluster)).map(record).collect()
    }

    /// Returns the records for those alarms of a cluster that differ from the recorded ones.
    pub fn coverage_records(
        &self,
        name: &str,
        repairs: &RepairAlarm,
        is_backup_overdue: bool,
    ) -> Vec<Record> {
        let Some(cluster) = self.clusters.get(name) else { return Vec::new() };
        let repair = (cluster.repair_alarm != *repairs)
            .then(|| Record::RepairAlarm { cluster: name.into(), alarm: repairs.clone() });
        let backup = (cluster.is_backup_overdue != is_backup_overdue)
            .then(|| Record::BackupAlarm { cluster: name.into(), is_overdue: is_backup_overdue });
        repair.into_iter().chain(backup).collect()
    }
}
