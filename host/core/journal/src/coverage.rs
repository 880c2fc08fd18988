//! When a cluster's tables were last repaired, and when it was last backed up: a fold over the
//! records of all its jobs.
//!
//! 1. [`KeyspaceRepairs`] holds the time of each token range's newest repair. It is as large as the
//!    ring, and is needed only to add records.
//! 2. [`ClusterHistory`] holds a summary of that, the cluster's tables, and its last backup.
//! 3. [`ClusterHistory::table_statuses`] compares each table with its `gc_grace_seconds`.
//!
//! Records may be added in any order, and more than once. Times are milliseconds since 1970.
mod backup;
mod backup_rings;
mod cluster_history;
mod drills;
mod job_stores;
mod keyspace_repairs;
mod known_backups;
mod repair_cycles;
mod repair_times;
mod table_status;

pub use backup::{BackupReports, ChangedBackups, CompleteBackup};
pub use backup_rings::{backup_context, group_rings, replication_maps, ring_record};
pub use cluster_history::{ClusterHistory, TableSchema, identity_keys};
pub use drills::{Drill, DrillReader, Drills};
pub use job_stores::JobStores;
pub use keyspace_repairs::KeyspaceRepairs;
pub use known_backups::StoreListing;
pub use quorate_contract::ListedBackup;
pub use repair_cycles::{RepairCycle, RepairCycles, SlowRepair};
pub use table_status::{IgnoreReason, RepairState, TableStatus};
