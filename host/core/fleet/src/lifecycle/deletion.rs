//! Decides about requests to delete a cluster, and removes the cluster in the end.
use super::state::LifecycleRecord;
use crate::{
    cluster::Cluster,
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    request::ArgumentInput,
    task::{Phase, Task, TaskChange, TaskError, TaskResult},
    token::Token,
};
use quorate_contract::{ArgumentRole, Manifest};
use quorate_spec::CommandRoles;

/// Checks that a command may be scheduled, or be given for all clusters with a label.
///
/// # Errors
/// It creates or deletes a cluster.
pub fn check_keeps_cluster(command: &Manifest) -> Result<(), Refusal> {
    if command.cluster_change.is_none() {
        return Ok(());
    }
    let why = format!("`{}` cannot be scheduled or given by label", command.name);
    Err(Refusal::invalid("command", why).with_hint("run it once, with the name of one cluster"))
}

impl Fleet {
    /// Makes a submitted task the deletion of its cluster, which a second person must approve.
    ///
    /// # Errors
    /// The request lacks the cluster's name, or does not fit a half-created cluster.
    pub fn request_deletion(
        &self,
        caller: &Token,
        task: &mut Task,
        command: &Manifest,
    ) -> Result<(), Refusal> {
        let Cluster { name, life, .. } = self.cluster_for(caller, &task.cluster)?;
        let roles = CommandRoles::of(command);
        let given = |role| roles.value(role, &task.request.arguments);
        if given(ArgumentRole::Confirmation).is_none_or(|typed| typed.texts() != [name.as_str()]) {
            let flag = roles.flag(ArgumentRole::Confirmation);
            return Err(Refusal::invalid(&flag, format!("this would delete the cluster {name}"))
                .with_hint(format!("if you mean that, add {flag} with the cluster's name")));
        }
        self.check_is_in_no_runbook(name)?;
        if let Some(creation) = &life.creation {
            let id = &creation.task;
            if self.tasks.contains_key(id) {
                let message = format!("task {id} is still creating the cluster {name}");
                let hint = format!("first run `quorate cancel {id}`");
                return Err(Refusal::conflict("cluster-in-use", message, &hint));
            }
            if given(ArgumentRole::DeletesMachines) != Some(&ArgumentInput::Flag(true)) {
                let flag = roles.flag(ArgumentRole::DeletesMachines);
                let why = format!("{name} is half created, and can only go with its machines");
                return Err(Refusal::invalid(&flag, why).with_hint(format!("add {flag}")));
            }
        }
        (task.deletes_cluster, task.needs.is_disruptive) = (true, true);
        task.approvals.add_risks(self.restored_creation_risk(name));
        task.require_second_person(caller, "deleting the cluster");
        Ok(())
    }

    /// Returns the records that remove a deleted cluster, its schedules and its other tasks.
    pub(super) fn removal_records(&self, cluster: &Cluster, deletion: &Task) -> Vec<Record> {
        let (name, mut records) = (&cluster.name, Vec::new());
        for task in self.tasks.values().filter(|own| own.cluster == *name && own.id != deletion.id)
        {
            let text = format!("task {} has deleted the cluster", deletion.id);
            let error = TaskError { text, exit_code: 4, ..TaskError::default() };
            // A task that is cancelled while it runs could stay in the queue as blocked.
            let lost = (task.phase == Phase::Running).then_some(TaskChange::Interrupted);
            let end = TaskChange::ended(TaskResult::Cancelled, Some(error));
            records.extend(self.with_canary_effects(task, lost.into_iter().chain([end]).collect()));
        }
        // A runbook that was started after the request must not go on without this cluster.
        let steps = self.tasks.values().filter(|task| task.cluster == *name);
        let runbooks = steps.filter_map(|task| Some((&task.open_step()?.runbook, task)));
        for task in std::collections::BTreeMap::from_iter(runbooks).into_values() {
            records.extend(self.cancel_runbook_of(task));
        }
        for schedule in self.schedules.values().filter(|own| own.spec.cluster == *name) {
            let (schedule, cluster) = (schedule.name.clone(), name.clone());
            records.push(Record::ScheduleRemoved { schedule, cluster });
        }
        // After a failed restore under the old name, the old backups must stay restorable.
        let earlier = self.deleted_clusters.get(name).filter(|_| cluster.life.creation.is_some());
        let Cluster { spec, cassandra_name, .. } = earlier.unwrap_or(cluster).clone();
        let deleted = LifecycleRecord::Deleted { cluster: name.clone(), spec, cassandra_name };
        records.push(Record::ClusterRemoved { cluster: name.clone() });
        records.push(Record::Lifecycle(deleted));
        records
    }
}
