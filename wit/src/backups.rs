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

/// A drill that has passed, or has found damage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "kebab-case")]
pub struct DrillResult {
    /// The time of the result, in milliseconds since 1970.
    pub at: u64,
    /// The `tag` of its report, if it has made one.
    #[serde(skip_serializing_if = "is_default")]
    pub tag: Option<String>,
    /// The `node` of its report, if it has made one.
    #[serde(skip_serializing_if = "is_default")]
    pub node: Option<String>,
    /// The `created-ms` of the backups that it has reported as damaged. Empty if it has passed.
    #[serde(skip_serializing_if = "is_default")]
    pub damaged: Vec<u64>,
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
    /// The last drills of the job's store that have passed or found damage, oldest first. The store
    /// may not know of that damage yet.
    #[serde(skip_serializing_if = "is_default")]
    pub drills: Vec<DrillResult>,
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
        /// The `created-ms` of the job that made the backup. With it, a pass does not end the alarm
        /// for a newer backup.
        #[serde(default, skip_serializing_if = "is_default")]
        backup: Option<u64>,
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
    /// The job's store has these backups now. The dashboard reads this report from a dry run, and
    /// the history ignores it.
    Listed {
        /// The backups, in any order. Several reports add up.
        backups: Vec<ListedBackup>,
    },
}

/// A backup in a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct ListedBackup {
    /// Its name.
    pub tag: String,
    /// The `created-ms` of the job that made it; 0 if that is unknown.
    pub created_ms: u64,
    /// Its state.
    pub state: ListedState,
    /// Its size on all nodes, if that is known.
    #[serde(skip_serializing_if = "is_default")]
    pub bytes: Option<u64>,
    /// Its content, each as `KEYSPACE` or `KEYSPACE.TABLE`. Empty for all tables.
    #[serde(skip_serializing_if = "is_default")]
    pub tables: Vec<String>,
    /// No purge removes it.
    #[serde(skip_serializing_if = "is_default")]
    pub pinned: bool,
    /// It is not of the job's ring.
    #[serde(skip_serializing_if = "is_default")]
    pub other_ring: bool,
}

/// The state of a [`ListedBackup`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ListedState {
    /// It has every node of its ring.
    Complete,
    /// It is finished, but lacks nodes.
    Partial,
    /// Its job still runs, or has failed.
    Incomplete,
    /// A file is missing or damaged.
    Damaged,
    /// Its records cannot be read.
    #[default]
    Unreadable,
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
    /// This job reads all of the backup. That counts once its last stage is done on all its nodes.
    Verified,
}
