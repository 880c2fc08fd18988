//! Moves a cluster from state to state, and says what each state allows.
use super::state::{ClusterLife, LifecycleRecord};
use crate::{
    cluster::{Cluster, ClusterNode},
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    run_outcome::RunOutcome,
    task::{Task, TaskChange, TaskResult},
    token::Token,
};
use quorate_spec::{ClusterSpec, SettingValue};

/// The result of a task's try for its whole cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterOutcome {
    /// The cluster keeps its state.
    Unchanged,
    /// The job has created this ring.
    Created {
        /// The seed hosts to save.
        seeds: Vec<String>,
        /// Its `cluster_name`.
        cassandra_name: String,
        /// Its nodes.
        nodes: Vec<ClusterNode>,
    },
    /// A deletion has stopped no node.
    Intact,
    /// The job has deleted the cluster.
    Deleted,
}

impl Cluster {
    pub(super) fn change_life(&self, change: impl FnOnce(&mut ClusterLife)) -> Record {
        let mut life = self.life.clone();
        change(&mut life);
        Record::Lifecycle(LifecycleRecord::StateChanged { cluster: self.name.clone(), life })
    }

    /// Returns its settings, with those that wait for the end of its creation.
    pub fn spec_when_ready(&self) -> ClusterSpec {
        let mut spec = self.spec.clone();
        for (key, value) in self.life.creation.iter().flat_map(|own| own.later_settings.clone()) {
            spec.settings.entry(key).or_insert(value);
        }
        spec
    }

    /// Checks that the cluster has a ring to work on.
    ///
    /// # Errors
    /// It is being created or deleted.
    pub fn check_is_ready(&self) -> Result<(), Refusal> {
        let Some(task) = self.life.task() else { return Ok(()) };
        let verb = if self.life.deletion.is_some() { "deleted" } else { "created" };
        let message = format!("cluster {} is being {verb} by task {task}", self.name);
        Err(Refusal::conflict("not-ready", message, &format!("see `quorate show {task}`")))
    }

    /// Checks that the cluster's state lets a task begin or continue.
    ///
    /// # Errors
    /// Another task creates or deletes the cluster.
    pub fn check_admits(&self, task: &Task) -> Result<(), Refusal> {
        match task.deletes_cluster || self.life.task() == Some(task.id.as_str()) {
            true => Ok(()),
            false => self.check_is_ready(),
        }
    }

    /// Returns the record for a half-created cluster whose ring an admin has shown to work.
    pub fn accept_as_created(&self) -> Record {
        self.change_life(|life| (life.creation, life.deletion) = (None, None))
    }

    /// Returns the record that must precede a try of a deletion, so that it raises no alarm.
    pub fn begin_deletion(&self, task: &Task) -> Option<Record> {
        let is_first = self.life.deletion.is_none();
        is_first.then(|| self.change_life(|life| life.deletion = Some(task.id.clone())))
    }
}

impl Fleet {
    /// Returns the records for the end of a try, for the task and its cluster together. `outcome`
    /// is `None` if the task is done without a job.
    pub fn finish_cluster_try(
        &self,
        task: &Task,
        (outcome, change): (Option<RunOutcome>, ClusterOutcome),
        now: u64,
    ) -> Vec<Record> {
        let mut records = match outcome {
            Some(outcome) => self.finish_try(&task.id, outcome, now),
            None => vec![Record::task(task, TaskChange::ended(TaskResult::Done, None))],
        };
        let Some(cluster) = self.clusters.get(&task.cluster) else { return records };
        let (name, is_own) = (&cluster.name, cluster.life.task() == Some(task.id.as_str()));
        match change {
            ClusterOutcome::Created { seeds, cassandra_name, nodes } if is_own => {
                let (mut spec, cassandra_name) = (cluster.spec_when_ready(), Some(cassandra_name));
                spec.settings.insert("seed-host".into(), SettingValue::List(seeds));
                let version = self.next_version();
                records.push(Record::ClusterSaved { cluster: name.clone(), spec, version });
                records.push(Record::RingSeen { cluster: name.clone(), cassandra_name, nodes });
                records.push(cluster.change_life(|life| life.creation = None));
            }
            ClusterOutcome::Intact if is_own => {
                records.push(cluster.change_life(|life| life.deletion = None));
            }
            ClusterOutcome::Deleted if task.deletes_cluster => {
                records.extend(self.removal_records(cluster, task));
            }
            ClusterOutcome::Unchanged
            | ClusterOutcome::Created { .. }
            | ClusterOutcome::Intact
            | ClusterOutcome::Deleted => {}
        }
        records
    }

    /// Returns the record for a cluster whose ring answers again after its deletion was given up.
    pub fn undo_deletion(&self, name: &str) -> Option<Record> {
        let cluster = self.clusters.get(name)?;
        let is_given_up = !self.tasks.contains_key(cluster.life.deletion.as_ref()?);
        is_given_up.then(|| cluster.change_life(|life| life.deletion = None))
    }

    /// Returns `true` if a job from this time may have done more than a restored server knows.
    pub fn is_before_restore(&self, created_at: u64) -> bool {
        self.restoration.as_ref().is_some_and(|restore| created_at <= restore.restored_at)
    }

    /// Checks that an ended task still fits its cluster, which may have a deleted one's name.
    pub(crate) fn check_fits_cluster(&self, task: &Task) -> Result<(), Refusal> {
        let Task { id, cluster: name, .. } = task;
        if self.deleted_clusters.get(name).is_some_and(|old| task.number < old.life.next_task) {
            let message = format!("cannot continue task {id}: its cluster was deleted");
            let hint = format!("{name} is another cluster now; run the command again");
            return Err(Refusal::conflict("wrong-state", message, &hint));
        }
        self.clusters.get(name).map_or(Ok(()), |cluster| cluster.check_admits(task))
    }

    /// Returns the deleted clusters in the caller's scope whose names are free.
    pub(crate) fn deleted_in_scope(&self, caller: &Token) -> impl Iterator<Item = &Cluster> {
        let deleted = self.deleted_clusters.values();
        deleted.filter(|old| caller.may_see(old) && !self.clusters.contains_key(&old.name))
    }

    pub(crate) fn apply_lifecycle(&mut self, record: &LifecycleRecord) {
        match record.clone() {
            LifecycleRecord::TemplateSaved(template) => {
                self.last_version = self.last_version.max(template.version);
                self.templates.insert(template.name.clone(), *template);
            }
            LifecycleRecord::TemplateRemoved { template } => drop(self.templates.remove(&template)),
            LifecycleRecord::StateChanged { cluster, life } => {
                if let Some(cluster) = self.clusters.get_mut(&cluster) {
                    cluster.health.clear();
                    cluster.life = life;
                }
            }
            LifecycleRecord::DeletingMachines { .. } => {}
            LifecycleRecord::Deleted { cluster: name, spec, cassandra_name } => {
                let mut cluster = Cluster { name, spec, cassandra_name, ..Cluster::default() };
                cluster.life.next_task = self.task_numbers().next(0);
                self.deleted_clusters.insert(cluster.name.clone(), cluster);
            }
        }
    }
}
