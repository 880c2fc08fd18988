//! Raises an alarm for the findings of a job, and ends it after a clean run of the same check.
//!
//! Time alone ends no alarm, because a monitor would take that for a clean result.
use crate::{
    check::{CheckAlarm, CheckAlarmChange, JobFindings},
    cluster::Cluster,
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    task::Task,
    token::Token,
};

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

    /// Returns the record that ends the alarm whose latest findings are those of `task`. So nobody
    /// dismisses newer findings than they have read.
    ///
    /// # Errors
    /// There is no such alarm, or the caller may not run its command.
    pub fn dismiss_check_alarm(&self, caller: &Token, task: &Task) -> Result<Record, Refusal> {
        let cluster = self.cluster_for(caller, &task.cluster)?;
        caller.check_command(&task.request.command)?;
        let Some(alarm) = cluster.check_alarms.iter().find(|alarm| alarm.task == task.id) else {
            let message = format!("task {} has no alarm, or a later task has it now", task.id);
            let hint = format!("see `quorate findings -c {}`", cluster.name);
            return Err(Refusal::conflict("wrong-state", message, &hint));
        };
        Ok(record(cluster, alarm.clone(), CheckAlarmChange::Dismissed))
    }
}
