//! Reports about backups, and the rings that backups belong to.
use crate::is_default;
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// The facts by which the ring of a backup is recognised. A command stores them with the backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "kebab-case")]
pub struct RingRecord {
    /// A name that the command has given the ring. Records with the same id are of one ring, even
    /// if they share no node.
    #[serde(skip_serializing_if = "is_default")]
    pub id: Option<String>,
    /// Cassandra's `cluster_name`.
    pub cluster: String,
    /// Some of the ring's nodes. Empty for a job that has read no ring.
    pub members: Vec<RingRecordMember>,
}

/// A node of a [`RingRecord`].
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct RingRecordMember {
    /// The node's host id.
    pub host_id: String,
    /// The node's address in gossip.
    pub address: String,
    /// One of the node's tokens, preferably the lowest.
    #[serde(default, skip_serializing_if = "is_default")]
    pub token: Option<String>,
}

/// The answer of `backups.context`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "kebab-case")]
pub struct BackupContext {
    /// The job's ring, without an id.
    pub ring: RingRecord,
    /// A server runs the job. The command should then remove a ring's last complete backup only if
    /// an argument with `needs-approval` allows that.
    pub has_approvals: bool,
    /// The `node` of the last drill that passed, so that the next can take another.
    #[serde(skip_serializing_if = "is_default")]
    pub last_drilled: Option<String>,
    /// The `created-ms` of the newest damaged backup, as reported by the last drill that found
    /// damage. The store may not know of it, so a purge should keep the backups up to that one.
    #[serde(skip_serializing_if = "is_default")]
    pub damaged_in_drill: Option<u64>,
    /// The `tag` of the last drill that passed, unless a drill has found damage since.
    #[serde(skip_serializing_if = "is_default")]
    pub passed_in_drill: Option<String>,
    /// The `replication` map of each keyspace that is not local to a node, as in CQL.
    #[serde(skip_serializing_if = "is_default")]
    pub replication:
        alloc::collections::BTreeMap<String, alloc::collections::BTreeMap<String, String>>,
}

/// The state of another job, which shows whether that job may still need its snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    /// The job runs, or can be continued.
    Open,
    /// The job is done or cancelled. If it was interrupted, its last commands may still run.
    Closed,
    /// quorate has no such job on this cluster.
    #[serde(other)]
    Unknown,
}

/// A fact for the history of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, tag = "event", rename_all = "kebab-case")]
pub enum BackupReport {
    /// This job makes a backup. It counts once the job is done on all nodes of the ring.
    Made {
        /// `false` if the backup lacks keyspaces, tables or nodes, and so never counts.
        complete: bool,
    },
    /// Tables get old data, so the repairs that began before this report no longer count.
    Restored {
        /// Each is `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
        #[serde(default, skip_serializing_if = "is_default")]
        tables: Vec<String>,
    },
    /// This job, which has the role `drill`, begins to restore a node's part of a backup. The drill
    /// has passed once the job is done.
    Drill {
        /// The name of the backup.
        tag: String,
        /// The address of the node whose part it is.
        node: String,
    },
    /// The state of earlier backups has changed.
    Changed {
        /// The `created-ms` of the jobs that made the backups.
        backups: Vec<u64>,
        /// The ring of the backups; `None` for the job's ring.
        #[serde(default, skip_serializing_if = "is_default")]
        ring: Option<RingRecord>,
        /// The new state.
        to: BackupChange,
    },
}

/// The new state of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum BackupChange {
    /// A file is missing or damaged.
    Damaged,
    /// The damage that was known before this job is gone.
    Intact,
    /// The backup was deleted.
    Removed,
}
