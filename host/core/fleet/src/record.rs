//! The records of the server's journal, which is also its event stream and its audit log.
use crate::{
    check::{CheckAlarm, CheckAlarmChange},
    check_in::record::CheckInRecord,
    clock::ClockJump,
    cluster::{ClusterNode, RepairAlarm, Suspension},
    duty::DutyChange,
    healing::finding::HealingRecord,
    health::NodeHealth,
    lifecycle::state::LifecycleRecord,
    login::Login,
    member::MemberRecord,
    people::PersonRecord,
    pool_state::{Leader, LeaderEnd},
    schedule::Schedule,
    task::{Task, TaskChange},
    token::Token,
};
use quorate_spec::ClusterSpec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// What became of a slot. The texts are ids of tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SlotOutcome {
    /// It made this task.
    Queued(String),
    /// This earlier task had not begun yet, and stands in for it.
    Coalesced(String),
    /// It was skipped, because this earlier task had not ended.
    Overlapped(String),
    /// It was skipped, because the server did not run in time.
    Missed,
    /// It was skipped, because the cluster was suspended.
    Suspended,
    /// It was skipped, because the schedule was paused.
    Paused,
    /// It was skipped, because a schedule by label may not run on this cluster.
    Held,
}

impl SlotOutcome {
    /// Returns the outcome's name, and the task that it concerns.
    pub fn parts(&self) -> (&'static str, Option<&str>) {
        match self {
            Self::Queued(task) => ("queued", Some(task)),
            Self::Coalesced(task) => ("coalesced", Some(task)),
            Self::Overlapped(task) => ("overlapped", Some(task)),
            Self::Missed => ("missed", None),
            Self::Suspended => ("suspended", None),
            Self::Paused => ("paused", None),
            Self::Held => ("held", None),
        }
    }
}

/// One change of the fleet. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "most fields are names of the objects concerned")]
pub enum Record {
    /// A server process has started. Only servers that share a database have a name.
    ServerStarted {
        version: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        server: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        home: Option<String>,
    },
    /// A server is to give up its pools and take none, or may lead again.
    ServerDrained { server: String, is_drained: bool },
    /// A server leads a pool from now on.
    LeaderElected { pool: String, leader: Leader, term: u64 },
    /// A pool has lost its leader.
    LeaderEnded { pool: String, server: String, reason: LeaderEnd },
    /// The database has gone back to an older copy. The records up to number `lost` are missing.
    /// It is 0 if only jobs have lost records.
    RolledBack { lost: u64 },
    /// The server was restored from its backup. Only the token `reviewer` works until the review.
    Restored { copied_at: u64, reviewer: String },
    /// An admin has reviewed the restored server, which works again.
    RestoreReviewed { copied_at: u64 },
    /// The clock has jumped, so the stored times are corrected.
    ClockJumped(ClockJump),
    /// A cluster was added or changed.
    ClusterSaved { cluster: String, spec: ClusterSpec, version: u64 },
    /// A cluster was removed.
    ClusterRemoved { cluster: String },
    /// A cluster's nodes were read, or forgotten.
    RingSeen { cluster: String, cassandra_name: Option<String>, nodes: Vec<ClusterNode> },
    /// A cluster was suspended.
    Suspended { cluster: String, suspension: Suspension },
    /// A suspension has expired, or an operator ended it.
    SuspensionEnded { cluster: String },
    /// A task entered its queue: a new one, or one that an operator continues.
    TaskQueued(Box<Task>),
    /// A task has changed.
    TaskChanged { task: String, cluster: String, change: TaskChange },
    /// A schedule was added or changed.
    ScheduleSaved(Box<Schedule>),
    /// A schedule was removed. Its tasks and slots stay.
    ScheduleRemoved { schedule: String, cluster: String },
    /// A schedule by label was checked on one cluster, or has got consent there.
    Member(MemberRecord),
    /// The `count` slots from `first` to `last` were handled. Only missed slots share a record.
    Slots {
        schedule: String,
        cluster: String,
        first: u64,
        last: u64,
        count: u32,
        outcome: SlotOutcome,
    },
    /// A schedule's deadline has passed, or is met again.
    Overdue { schedule: String, cluster: String, is_overdue: bool },
    /// A node's state has changed.
    HealthChanged { cluster: String, node: String, health: NodeHealth },
    /// These nodes of a cluster are unhealthy without a known reason. None ends the alarm.
    Alarm { cluster: String, nodes: BTreeSet<String> },
    /// These keyspaces of a cluster need a repair. None ends the alarm.
    RepairAlarm { cluster: String, alarm: RepairAlarm },
    /// A cluster's last complete backup has become too old, or no longer is.
    BackupAlarm { cluster: String, is_overdue: bool },
    /// A cluster's restore drill has failed or become too old, or that has ended.
    DrillAlarm { cluster: String, is_overdue: bool },
    /// A cluster has lost its last schedule of complete backups, and with it their alarm.
    BackupUnscheduled { cluster: String, schedule: String },
    /// A cluster's backup or repair is on record or no longer is, or a waiver has changed.
    DutyChanged { cluster: String, change: DutyChange },
    /// A check has reported findings, or its alarm has ended.
    CheckAlarm { cluster: String, alarm: Box<CheckAlarm>, change: CheckAlarmChange },
    /// Most clusters of a pool have stopped answering, or answer again. `None` is the default pool.
    Blind {
        is_blind: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pool: Option<String>,
    },
    /// A finding or the breaker has changed.
    Healing(HealingRecord),
    /// A template has changed, or a cluster is created or deleted.
    Lifecycle(LifecycleRecord),
    /// A join token or a machine has changed.
    CheckIn(CheckInRecord),
    /// A token was created.
    TokenCreated(Box<Token>),
    /// A token was revoked.
    TokenRevoked { token: String },
    /// A browser has logged in to the dashboard.
    LoggedIn(Login),
    /// A browser has logged out. `digest` is its login's.
    LoggedOut { digest: String },
    /// A person has logged in or out by single sign-on.
    Person(PersonRecord),
    /// The entries up to number `until`, which has this hash, have left the journal. `state` is
    /// the fleet after them, as JSON. A fold begins with it.
    Archived { until: u64, hash: String, state: String },
    /// Further requests were refused for one cause. `examples` names the first different ones.
    RefusedAgain { code: String, count: u64, since: u64, examples: Vec<String> },
    /// A file was uploaded.
    BlobStored { digest: String, bytes: u64 },
    /// CQL statements are about to run. They are stored without their passwords.
    CqlRequested { cluster: String, keyspace: Option<String>, statements: Vec<String> },
    /// A stress is about to run, or to `remove` its keyspace.
    StressRequested { cluster: String, rate: u32, duration_ms: u64, remove: bool },
    /// An operator has ended a stress early.
    StressStopped { cluster: String },
    /// A request was refused. `route` is the path's pattern, since a path could hold a secret.
    Refused { method: String, route: String, status: u16, code: String, peer: String },
}

impl Record {
    /// Returns the record for a change of a task.
    pub fn task(task: &Task, change: TaskChange) -> Self {
        Self::TaskChanged { task: task.id.clone(), cluster: task.cluster.clone(), change }
    }

    /// Returns the name of the cluster that the record concerns.
    pub fn cluster(&self) -> Option<&str> {
        match self {
            Self::ClusterSaved { cluster, .. }
            | Self::ClusterRemoved { cluster }
            | Self::RingSeen { cluster, .. }
            | Self::Suspended { cluster, .. }
            | Self::SuspensionEnded { cluster }
            | Self::TaskChanged { cluster, .. }
            | Self::ScheduleRemoved { cluster, .. }
            | Self::Slots { cluster, .. }
            | Self::Overdue { cluster, .. }
            | Self::HealthChanged { cluster, .. }
            | Self::CqlRequested { cluster, .. }
            | Self::StressRequested { cluster, .. }
            | Self::StressStopped { cluster }
            | Self::RepairAlarm { cluster, .. }
            | Self::BackupAlarm { cluster, .. }
            | Self::DrillAlarm { cluster, .. }
            | Self::DutyChanged { cluster, .. }
            | Self::CheckAlarm { cluster, .. }
            | Self::BackupUnscheduled { cluster, .. }
            | Self::Alarm { cluster, .. } => Some(cluster),
            Self::Healing(record) => record.cluster(),
            Self::Lifecycle(record) => record.cluster(),
            Self::CheckIn(record) => Some(record.cluster()),
            Self::TaskQueued(task) => Some(&task.cluster),
            Self::Member(record) => Some(&record.cluster),
            Self::ScheduleSaved(schedule) => Some(&schedule.spec.cluster),
            Self::ServerStarted { .. }
            | Self::ServerDrained { .. }
            | Self::LeaderElected { .. }
            | Self::LeaderEnded { .. }
            | Self::RolledBack { .. }
            | Self::Restored { .. }
            | Self::RestoreReviewed { .. }
            | Self::ClockJumped(_)
            | Self::Blind { .. }
            | Self::TokenCreated(_)
            | Self::TokenRevoked { .. }
            | Self::LoggedIn(_)
            | Self::Person(_)
            | Self::LoggedOut { .. }
            | Self::Archived { .. }
            | Self::RefusedAgain { .. }
            | Self::BlobStored { .. }
            | Self::Refused { .. } => None,
        }
    }
}
