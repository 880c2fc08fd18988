//! Decides who leads each pool of clusters.
//!
//! Servers that share a database share one fleet. A pool decides which of them runs a cluster's
//! tasks. A change of the leader is a record, so every decision knows who leads at its moment.
use crate::{
    cluster::Cluster,
    fleet::Fleet,
    pool_state::{Instance, Leader, LeaderEnd, pool_of},
    queue::is_active,
    record::Record,
    refusal::Refusal,
    task::{Phase, Task, TaskChange},
};
use quorate_spec::ClusterSpec;

/// The minimum time between two handovers of a blind pool. The standby may be blind too.
const BLIND_HANDOVER_INTERVAL_MS: u64 = 600_000;

impl Fleet {
    /// Returns a pool's leader; `None` if it has none, or the server runs on SQLite.
    pub fn leader(&self, pool: &str) -> Option<&Leader> {
        self.pools.get(pool)?.leader.as_ref()
    }

    /// Returns `true` if this process leads the pool. `None` stands for a server on SQLite.
    pub fn leads(&self, instance: Option<Instance>, pool: &str) -> bool {
        instance.is_none() || self.leader(pool).map(|it| it.instance) == instance
    }

    /// Like [`leads`](Self::leads), for the pool of a cluster. A removed cluster has no leader.
    pub fn leads_cluster(&self, instance: Option<Instance>, cluster: &str) -> bool {
        instance.is_none()
            || self.clusters.get(cluster).is_some_and(|it| self.leads(instance, &it.pool()))
    }

    /// Returns `true` if most clusters of the pool do not answer its leader.
    pub fn is_blind(&self, pool: &str) -> bool {
        self.pools.get(pool).is_some_and(|it| it.is_blind)
    }

    /// Returns the time at which the process that leads the pool began to.
    pub fn leader_since(&self, pool: &str) -> u64 {
        self.pools.get(pool).filter(|it| it.term > 0).map_or(self.started_at, |it| it.since)
    }

    /// Returns `true` if the pool's leader is blind, and should let a standby try.
    pub fn wants_other_leader(&self, pool: &str, now: u64) -> bool {
        let is_due = |(_, at): &(String, u64)| now >= at + BLIND_HANDOVER_INTERVAL_MS;
        let blind = self.pools.get(pool).filter(|pool| pool.is_blind);
        blind.is_some_and(|pool| pool.blind_handover.as_ref().is_none_or(is_due))
    }

    /// Returns the time of the pool's last handover for blindness, if this server made it.
    pub fn blind_handover(&self, pool: &str, server: &str) -> Option<u64> {
        let (by, at) = self.pools.get(pool)?.blind_handover.as_ref()?;
        (by == server).then_some(*at)
    }

    fn tasks_of_pool<'a>(&'a self, pool: &'a str) -> impl Iterator<Item = &'a Task> {
        let is_in_pool = move |cluster: &Cluster| cluster.pool() == pool;
        self.tasks.values().filter(move |it| self.clusters.get(&it.cluster).is_some_and(is_in_pool))
    }

    /// Returns the records that leave a pool without a leader, and its tasks without a process.
    pub fn end_leadership(&self, pool: &str, reason: LeaderEnd) -> Vec<Record> {
        let server = self.leader(pool).map(|it| it.server.clone());
        let ended = server.map(|server| Record::LeaderEnded { pool: pool.into(), server, reason });
        let running = self.tasks_of_pool(pool).filter(|task| task.phase == Phase::Running);
        let interrupted = running.map(|task| Record::task(task, TaskChange::Interrupted));
        ended.into_iter().chain(interrupted).collect()
    }

    /// Returns the records that give a pool to a server. Any earlier leader counts as lost.
    pub fn elect(&self, pool: &str, leader: Leader) -> Vec<Record> {
        let term = self.pools.get(pool).map_or(0, |it| it.term) + 1;
        let mut records = self.end_leadership(pool, LeaderEnd::Lost);
        records.push(Record::LeaderElected { pool: pool.into(), leader, term });
        records
    }

    /// Checks that a cluster may get these settings, which may name another pool.
    ///
    /// # Errors
    /// The pool changes while a task runs.
    pub fn check_move(&self, name: &str, spec: &ClusterSpec) -> Result<(), Refusal> {
        let moves = self.clusters.get(name).is_some_and(|it| it.pool() != pool_of(spec));
        let mut active = self.tasks.values().filter(|it| it.cluster == name && is_active(it));
        let Some(task) = active.next().filter(|_| moves) else { return Ok(()) };
        let message = format!("cannot move {name} to another pool: task {} is running", task.id);
        let hint = format!("wait for its end, or park it with `quorate suspend -c {name}`");
        Err(Refusal::conflict("cluster-in-use", message, &hint))
    }
}
