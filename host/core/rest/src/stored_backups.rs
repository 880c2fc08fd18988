//! The backups in a cluster's store.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

/// The backups in a cluster's saved store.
#[derive(Serialize, JsonSchema)]
pub struct StoredBackups {
    /// The time at which the store was read.
    pub read: Timestamp,
    /// Newest first.
    pub backups: Vec<StoredBackup>,
}

/// A backup of a cluster.
#[derive(Serialize, JsonSchema)]
pub struct StoredBackup {
    pub tag: String,
    pub began: Option<Timestamp>,
    #[schemars(extend("enum" = ["complete", "partial", "incomplete", "damaged", "unreadable"]))]
    pub state: String,
    pub bytes: Option<u64>,
    /// Each is KEYSPACE or KEYSPACE.TABLE. Empty for all tables.
    pub tables: Vec<String>,
    pub pinned: bool,
    /// It is of another ring with the same cluster_name.
    pub other_ring: bool,
    /// The start of the server's last job that read all of it, and found no damage.
    pub verified: Option<Timestamp>,
}
