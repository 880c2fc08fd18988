//! Raises an alarm for the findings of a job, and ends it after a clean run of the same check.
use crate::{
    check::{CheckAlarm, CheckAlarmChange, JobFindings},
    cluster::Cluster,
    fleet::Fleet,
    record::Record,
    task::Task,
};

/// The lifetime of an alarm whose check has no schedule. Such a check may never run again.
const UNSCHEDULED_LIFETIME_MS: u64 = 7 * 24 * 3_600_000;

fn record(cluster: &Cluster, alarm: CheckAlarm, change: CheckAlarmChange) -> Record {
    Record::CheckAlarm { cluster: cluster.name.clone(), alarm: Box::new(alarm), change }
}

impl Fleet {
    /// Returns the records for a task whose run has ended. Unless its result `is_complete`, a lack
    /// of findings proves nothing.
    pub(crate) fn check_alarm_records(
        &self,
        task: &Task,
        findings: Option<JobFindings>,
        is_complete: bool,
        now: u64,
    ) -> Vec<Record> {
        let Some(cluster) = self.clusters.get(&task.cluster) else { return Vec::new() };
        let (check, mut alarms) = (task.request.to_check(), cluster.check_alarms.iter());
        // An older task that is continued may have read its nodes long ago.
        let is_newer = |alarm: &CheckAlarm| alarm.task_number > task.number;
        let Some(findings) = findings else {
            return alarms
                .filter(|alarm| is_complete && !is_newer(alarm) && check.covers_check(&alarm.check))
                .map(|alarm| record(cluster, alarm.clone(), CheckAlarmChange::Cleared))
                .collect();
        };
        let change = match alarms.find(|alarm| alarm.check == check) {
            Some(alarm) if is_newer(alarm) => return Vec::new(),
            Some(alarm) if alarm.findings == findings => CheckAlarmChange::Repeated,
            Some(_) | None => CheckAlarmChange::Raised,
        };
        let (task, task_number) = (task.id.clone(), task.number);
        let alarm = CheckAlarm { check, task, task_number, reported_at: now, findings };
        vec![record(cluster, alarm, change)]
    }

    /// Returns the records that end the old alarms of checks without a schedule.
    pub(crate) fn expired_check_records(&self, now: u64) -> Vec<Record> {
        let mut records = Vec::new();
        for cluster in self.clusters.values() {
            for alarm in &cluster.check_alarms {
                let mut specs = self.schedules.values().map(|schedule| &schedule.spec);
                if now >= alarm.reported_at + UNSCHEDULED_LIFETIME_MS
                    && !specs.any(|spec| {
                        spec.cluster == cluster.name && spec.request.to_check() == alarm.check
                    })
                {
                    records.push(record(cluster, alarm.clone(), CheckAlarmChange::Expired));
                }
            }
        }
        records
    }
}
