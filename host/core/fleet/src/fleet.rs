//! The state of a server: a fold over its records.
use crate::{
    check_in::record::CheckIns,
    clock::ClockHistory,
    cluster::{Cluster, ClusterNode, ring_identity},
    healing::state::Healing,
    lifecycle::state::Template,
    login::Logins,
    people::People,
    pool_state::{DEFAULT_POOL, Instance, Leader, LeaderEnd, Pool},
    record::Record,
    refusal::Refusal,
    restoration_state::Restoration,
    schedule::Schedule,
    task::{Phase, Task, TaskChange, TaskResult},
    token::Token,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The limits of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The process, which works only in the pools that it leads; `None` for a server on SQLite.
    pub instance: Option<Instance>,
    /// The maximum number of running tasks in all its pools together.
    pub max_running: usize,
    /// The time for which a node must be unhealthy before an alarm, in milliseconds.
    pub alarm_delay_ms: u64,
}

/// Gives out the numbers of new tasks. They follow the clock, and never repeat if it goes back.
#[derive(Debug)]
pub(crate) struct TaskNumbers(u64);

impl TaskNumbers {
    pub(crate) fn next(&mut self, now: u64) -> u64 {
        self.0 = now.max(self.0 + 1);
        self.0
    }
}

/// Clusters, unfinished tasks, schedules and tokens. Ended tasks are only in the store.
///
/// [`Record::Archived`] stores its JSON for good, so each new member needs a default, and a value
/// in a golden sample. The test of that sees only members that are always serialized.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fleet {
    /// The clusters, by name.
    pub clusters: BTreeMap<String, Cluster>,
    /// The tasks that have not ended, by id.
    pub tasks: BTreeMap<String, Task>,
    /// The schedules of single clusters, by name. Those by label have their members here.
    pub schedules: BTreeMap<String, Schedule>,
    /// The schedules by label, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub label_schedules: BTreeMap<String, Schedule>,
    /// The tokens, by name.
    pub tokens: BTreeMap<String, Token>,
    #[serde(default)]
    logins: Logins,
    /// The people who use single sign-on, and their logins.
    #[serde(default)]
    pub people: People,
    /// The pools that have had a leader or have been blind, by name.
    #[serde(default)]
    pub pools: BTreeMap<String, Pool>,
    /// The servers that are to lead no pool until their next start.
    #[serde(default)]
    pub drained: BTreeSet<String>,
    /// The home directories of all servers so far. A job's paths are in one of them.
    #[serde(default)]
    pub homes: BTreeSet<String>,
    /// The time at which the database was last found to have lost records.
    #[serde(default)]
    pub rolled_back_at: Option<u64>,
    #[serde(default)]
    pub(crate) restoration: Option<Restoration>,
    /// The time of the first start since the state was created or restored. It names the series of
    /// the server's backups, so a trial restore never deletes those of the real server.
    #[serde(default)]
    pub first_started_at: Option<u64>,
    /// The time of the latest start of a server.
    #[serde(default)]
    pub(crate) started_at: u64,
    /// The findings, budgets and breaker of self-healing.
    #[serde(default)]
    pub healing: Healing,
    /// The join tokens, and the machines that have checked in.
    #[serde(default)]
    pub check_ins: CheckIns,
    /// The templates for new clusters, by name.
    #[serde(default)]
    pub templates: BTreeMap<String, Template>,
    /// The names and settings of the clusters that tasks have deleted.
    #[serde(default)]
    pub deleted_clusters: BTreeMap<String, Cluster>,
    /// The latest time of a record, and the clock's jumps.
    #[serde(default)]
    pub clock: ClockHistory,
    /// The suspensions that ran out while no server saw it, by cluster. The clock may be ahead.
    #[serde(default)]
    pub(crate) lapsed_suspensions: BTreeMap<String, crate::cluster::Suspension>,
    /// The number of the last archived entry of the journal; 0 if there is none.
    #[serde(default)]
    pub archived_until: u64,
    last_task_number: u64,
    pub(crate) last_version: u64,
}

impl Fleet {
    /// Restores what a snapshot leaves out. Call it after deserializing one.
    pub fn restore(&mut self) {
        let all = self.schedules.values_mut().chain(self.label_schedules.values_mut());
        all.for_each(|it| it.set_handled_until(it.handled_until));
        self.people.restore_memberships();
    }

    /// Returns `true` if this state comes from a backup, whether or not an admin has reviewed it.
    pub fn was_restored(&self) -> bool {
        self.restoration.is_some()
    }

    /// Returns the restore that suspends the server; `None` if there is none, or it was reviewed.
    pub fn unreviewed_restore(&self) -> Option<&Restoration> {
        self.restoration.as_ref().filter(|restore| !restore.is_reviewed)
    }

    pub(crate) fn task_numbers(&self) -> TaskNumbers {
        TaskNumbers(self.last_task_number)
    }

    /// Returns `true` if the caller may see the tasks and events of a cluster. A token without
    /// labels also sees those of removed clusters.
    pub fn may_see_cluster(&self, caller: &Token, name: &str) -> bool {
        caller.labels.is_empty()
            || self
                .clusters
                .get(name)
                .or(self.deleted_clusters.get(name))
                .is_some_and(|cluster| caller.may_see(cluster))
    }

    /// Returns the clusters of a token with labels; `None` if it sees all, even removed ones.
    pub fn scope_of(&self, caller: &Token) -> Option<Vec<String>> {
        let visible = self.clusters.values().filter(|cluster| caller.may_see(cluster));
        let visible = visible.chain(self.deleted_in_scope(caller));
        (!caller.labels.is_empty()).then(|| visible.map(|it| it.name.clone()).collect())
    }

    /// Returns the token of the dashboard's login with this digest; `None` if the login has ended.
    pub fn token_of_login(&self, digest: &str, now: u64) -> Option<&Token> {
        let token = self.tokens.get(&self.logins.find(digest, now)?.token);
        token.filter(|token| self.is_usable(token, now))
    }

    /// Returns the version for a changed cluster or schedule. No other object has had it.
    pub fn next_version(&self) -> u64 {
        self.last_version + 1
    }

    /// Returns a cluster in the caller's scope.
    ///
    /// # Errors
    /// There is none. The error does not tell whether it exists outside the scope.
    pub fn cluster_for(&self, caller: &Token, name: &str) -> Result<&Cluster, Refusal> {
        let found = self.clusters.get(name).filter(|cluster| caller.may_see(cluster));
        found.ok_or_else(|| Refusal {
            at: Some(name.escape_debug().to_string().into()),
            ..Refusal::not_found("unknown-cluster", name, "quorate cluster list")
        })
    }

    /// Checks that no other cluster is this ring: two queues must not share a ring.
    ///
    /// # Errors
    /// One is.
    pub fn check_ring_is_new(
        &self,
        name: &str,
        cassandra_name: Option<&str>,
        nodes: &[ClusterNode],
    ) -> Result<(), Refusal> {
        let ring = ring_identity(cassandra_name, nodes);
        let shares = |other: &&Cluster| ring.compare(&other.identity()).shared_member().is_some();
        let Some(other) = self.clusters.values().filter(|it| it.name != name).find(shares) else {
            return Ok(());
        };
        let message = format!("the seeds of {name} lead to the cluster saved as {}", other.name);
        Err(Refusal::conflict("same-ring", message, "check seed-host, or use the other name"))
    }

    /// Returns the record that removes a cluster.
    ///
    /// # Errors
    /// The cluster has unfinished tasks, or schedules.
    pub fn remove_cluster(&self, name: &str) -> Result<Record, Refusal> {
        let in_use = |what: String, hint: String| {
            Err(Refusal::conflict("cluster-in-use", format!("cluster {name} has {what}"), &hint))
        };
        self.check_is_in_no_runbook(name)?;
        if let Some(Task { id, .. }) = self.tasks.values().find(|task| task.cluster == name) {
            let hint = format!("wait for its end, or run `quorate cancel {id}`");
            return in_use(format!("the unfinished task {id}"), hint);
        }
        if let Some(it) = self.saved_schedules().find(|it| it.spec.cluster == name) {
            let hint = format!("first run `quorate schedule remove {}`", it.name);
            return in_use(format!("the schedule {}", it.name), hint);
        }
        Ok(Record::ClusterRemoved { cluster: name.into() })
    }

    /// Returns the records that the time alone causes: slots, deadlines, alarms and the ends of
    /// suspensions.
    pub fn tick(&self, now: u64, limits: &Limits) -> Vec<Record> {
        let mut records = self.schedule_records(now);
        let has_expired = |it: &&Cluster| it.suspension.as_ref().is_some_and(|it| it.until <= now);
        let expired = self.clusters.values().filter(has_expired);
        records.extend(expired.map(|it| Record::SuspensionEnded { cluster: it.name.clone() }));
        records.extend(self.alarm_records(now, limits));
        records.extend(self.healing_records());
        records.extend(self.approval_records(now));
        records.retain(|it| it.cluster().is_none_or(|it| self.leads_cluster(limits.instance, it)));
        records
    }

    /// Returns the records with which a server on SQLite begins: no task is running any more.
    pub fn recover(&self) -> Vec<Record> {
        let running = self.tasks.values().filter(|task| task.phase == Phase::Running);
        running.map(|task| Record::task(task, TaskChange::Interrupted)).collect()
    }

    /// Returns the tasks that `records` change, as they will be after them.
    pub fn tasks_after(&self, records: &[Record], at: u64) -> BTreeMap<String, Task> {
        let mut changed = BTreeMap::new();
        for record in records {
            if let Record::TaskQueued(task) = record {
                changed.insert(task.id.clone(), (**task).clone());
            }
            if let Record::TaskChanged { task: id, change, .. } = record
                && let Some(mut task) = changed.remove(id).or_else(|| self.tasks.get(id).cloned())
            {
                task.apply(change, at);
                changed.insert(id.clone(), task);
                if let TaskChange::Ended { result: TaskResult::Done, .. } = change {
                    for follower in self.tasks.values().filter(|it| it.canary.as_ref() == Some(id))
                    {
                        let entry = changed.entry(follower.id.clone());
                        entry.or_insert_with(|| follower.clone()).canary = None;
                    }
                }
            }
        }
        changed
    }

    /// Applies a record that was written at a time. A record about an object that no longer exists
    /// changes nothing.
    pub fn apply(&mut self, record: &Record, at: u64) {
        match record {
            Record::ClusterSaved { cluster: name, spec, version } => {
                let cluster = self.clusters.entry(name.clone()).or_default();
                (cluster.name, cluster.spec, cluster.version) =
                    (name.clone(), spec.clone(), *version);
                self.last_version = self.last_version.max(*version);
                self.follow_cluster(name, at);
            }
            Record::ClusterRemoved { cluster } => {
                self.clusters.remove(cluster);
                self.follow_cluster(cluster, at);
                self.deleted_clusters.remove(cluster);
                self.lapsed_suspensions.remove(cluster);
                self.healing.remove_cluster(cluster);
                self.check_ins.remove_cluster(cluster);
            }
            Record::Healing(record) => self.healing.apply(record, at),
            Record::Lifecycle(record) => self.apply_lifecycle(record),
            Record::CheckIn(record) => {
                if let Some(cluster) = self.clusters.get(record.cluster()) {
                    self.check_ins.apply(cluster, record);
                }
            }
            Record::RingSeen { cluster, cassandra_name, nodes } => {
                self.check_ins.note_ring(cluster, nodes);
                self.change_cluster(cluster, |cluster| {
                    let addresses: BTreeSet<&String> = nodes.iter().map(|it| &it.address).collect();
                    cluster.health.retain(|address, _| addresses.contains(address));
                    (cluster.cassandra_name, cluster.nodes) =
                        (cassandra_name.clone(), nodes.clone());
                });
            }
            Record::Suspended { cluster, suspension } => {
                self.lapsed_suspensions.remove(cluster);
                self.change_cluster(cluster, |it| it.suspension = Some(suspension.clone()));
            }
            Record::SuspensionEnded { cluster } => self.end_suspension(cluster, at),
            Record::HealthChanged { cluster, node, health } => {
                if let Some(cluster) = self.clusters.get(cluster) {
                    self.healing.note_health(cluster, node, health, at);
                }
                self.change_cluster(cluster, |it| {
                    drop(it.health.insert(node.clone(), health.clone()))
                });
            }
            Record::Alarm { cluster, nodes } => {
                self.change_cluster(cluster, |it| it.alarm.clone_from(nodes));
            }
            Record::RepairAlarm { cluster, alarm } => {
                self.change_cluster(cluster, |it| it.repair_alarm.clone_from(alarm));
            }
            Record::DrillAlarm { cluster, is_overdue } => {
                self.change_cluster(cluster, |cluster| cluster.is_drill_overdue = *is_overdue);
            }
            Record::BackupAlarm { cluster, is_overdue } => {
                self.change_cluster(cluster, |it| it.is_backup_overdue = *is_overdue);
            }
            Record::DutyChanged { cluster, change } => {
                self.change_cluster(cluster, |cluster| cluster.duties.apply(change));
            }
            Record::CheckAlarm { cluster, alarm, change } => {
                self.change_cluster(cluster, |cluster| {
                    cluster.check_alarms.retain(|other| other.check != alarm.check);
                    cluster.check_alarms.extend(change.is_active().then(|| (**alarm).clone()));
                });
            }
            Record::Blind { is_blind, pool } => {
                let pool = pool.as_deref().unwrap_or(DEFAULT_POOL);
                let pool = self.pools.entry(pool.into()).or_default();
                (pool.is_blind, pool.sighted_since) = (*is_blind, at);
            }
            Record::ServerStarted { server, home, .. } => {
                self.started_at = at;
                self.first_started_at.get_or_insert(at);
                if let Some(gap) = self.clock.note_start(at) {
                    self.extend_lapsed_suspensions(gap);
                }
                self.drained.retain(|name| Some(name) != server.as_ref());
                self.homes.extend(home.clone());
            }
            Record::ServerDrained { server, is_drained: true } => {
                self.drained.insert(server.clone());
            }
            Record::ServerDrained { server, is_drained: false } => {
                self.drained.remove(server);
            }
            Record::LeaderElected { pool, leader, term } => {
                self.set_leader(pool, Some(leader), at).term = *term;
            }
            Record::LeaderEnded { pool, server, reason } => {
                let pool = self.set_leader(pool, None, at);
                if *reason == LeaderEnd::Blind {
                    pool.blind_handover = Some((server.clone(), at));
                }
            }
            Record::ClockJumped(jump) => {
                if jump.is_back() {
                    // They would last longer by the size of the jump.
                    self.logins = Logins::default();
                }
                // The record has a time from before the jump.
                return self.correct_times(*jump);
            }
            Record::Restored { copied_at, reviewer } => {
                self.logins = Logins::default();
                self.first_started_at = None;
                // The clock of the new machine may be ahead.
                self.clock.note_start(at);
                let creations = self.clusters.values().flat_map(|cluster| &cluster.life.creation);
                self.restoration = Some(Restoration {
                    creations: creations.map(|creation| creation.task.clone()).collect(),
                    copied_at: *copied_at,
                    restored_at: at,
                    tasks: self.tasks.keys().cloned().collect(),
                    reviewer: reviewer.clone(),
                    last_task_number: self.last_task_number,
                    is_reviewed: false,
                });
            }
            Record::RestoreReviewed { .. } => {
                self.restoration.iter_mut().for_each(|restore| restore.is_reviewed = true);
                // A pool without a leader has not skipped its slots yet.
                self.schedules.values_mut().for_each(|schedule| schedule.unknown_until = at);
            }
            Record::RolledBack { .. } => {
                self.rolled_back_at = Some(at);
                // Their slots up to now may have run.
                for schedule in self.schedules.values_mut() {
                    schedule.unknown_until = at;
                }
            }
            Record::TaskQueued(task) => {
                self.last_task_number = self.last_task_number.max(task.number);
                self.tasks.insert(task.id.clone(), (**task).clone());
            }
            Record::TaskChanged { task, change, .. } => self.change_task(task, change, at),
            Record::ScheduleSaved(schedule) => {
                let mut schedule = (**schedule).clone();
                schedule.set_handled_until(schedule.handled_until);
                self.last_version = self.last_version.max(schedule.version);
                self.store_schedule(schedule, at);
            }
            Record::ScheduleRemoved { schedule, .. } => self.remove_schedule(schedule),
            Record::Member(record) => self.apply_member(record),
            Record::Slots { schedule, last, count, outcome, .. } => {
                if let Some(schedule) = self.schedules.get_mut(schedule) {
                    schedule.set_handled_until(*last);
                    let total = schedule.slot_counts.entry(outcome.parts().0.into()).or_default();
                    *total += u64::from(*count);
                }
            }
            Record::Overdue { schedule, is_overdue, .. } => {
                self.schedules
                    .get_mut(schedule)
                    .into_iter()
                    .for_each(|it| it.is_overdue = *is_overdue);
            }
            Record::TokenCreated(token) => {
                self.logins.end_all_of(&token.name);
                self.tokens.insert(token.name.clone(), (**token).clone());
            }
            Record::TokenRevoked { token } => {
                self.logins.end_all_of(token);
                self.tokens.remove(token);
            }
            Record::Person(record) => self.people.apply(record, at),
            Record::LoggedIn(login) => self.logins.add(login, at),
            Record::Archived { until, .. } => self.archived_until = *until,
            Record::LoggedOut { digest } => self.logins.end(digest),
            Record::BlobStored { .. }
            | Record::BackupUnscheduled { .. }
            | Record::RefusedAgain { .. }
            | Record::CqlRequested { .. }
            | Record::StressRequested { .. }
            | Record::StressStopped { .. }
            | Record::Refused { .. } => {}
        }
        self.clock.note_record(at);
    }

    fn set_leader(&mut self, pool: &str, leader: Option<&Leader>, at: u64) -> &mut Pool {
        let pool = self.pools.entry(pool.into()).or_default();
        (pool.leader, pool.since) = (leader.cloned(), at);
        pool
    }

    fn change_cluster(&mut self, name: &str, change: impl FnOnce(&mut Cluster)) {
        if let Some(cluster) = self.clusters.get_mut(name) {
            change(cluster);
        }
    }

    fn change_task(&mut self, id: &str, change: &TaskChange, at: u64) {
        let Some(task) = self.tasks.get_mut(id) else { return };
        let earlier_result = task.result;
        task.apply(change, at);
        if let TaskChange::StillDone(_) | TaskChange::StepClosed(_) = change {
            // Neither is the end of a run, so neither counts for a cluster or a schedule.
            if task.phase == Phase::Ended {
                self.tasks.remove(id);
            }
            return;
        }
        if let Some(cluster) = self.clusters.get(&task.cluster) {
            self.healing.note_task(cluster, task, change, at);
        }
        let TaskChange::Ended { result, is_partial, has_skipped_nodes, has_findings, .. } = change
        else {
            return;
        };
        let schedule = task.schedule.as_ref().and_then(|name| self.schedules.get_mut(name));
        if let Some(schedule) = schedule.filter(|it| it.owns(task)) {
            schedule.last_task = Some((task.id.clone(), *result));
            schedule.is_last_partial = *is_partial;
            schedule.last_has_findings = *has_findings;
            // A request for one data center or for some tables is partial in every run. Such a
            // schedule must not be overdue for ever.
            if *result == TaskResult::Done && !has_skipped_nodes {
                schedule.last_success = Some(at);
            }
        }
        // A task that is blocked after its cancellation is cancelled a second time.
        if earlier_result != Some(*result)
            && let Some(cluster) = self.clusters.get_mut(&task.cluster)
        {
            *cluster.ended_tasks.entry(result.as_str().into()).or_default() += 1;
        }
        if task.phase == Phase::Ended {
            self.tasks.remove(id);
        }
        if *result == TaskResult::Done {
            self.tasks.values_mut().for_each(|it| drop(it.canary.take_if(|canary| canary == id)));
        }
    }
}
