//! The store of differential backups, which nodes reach through rclone.
//!
//! `docs/reference/backup-store.md` has the layout, and the rules by which backups and purges run
//! side by side without a lock.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod acceptance;
mod catalog;
mod chosen_parts;
mod drill_damage;
mod index;
mod inventory;
mod judge;
mod latest;
mod node_files;
mod node_source;
mod old_snapshots;
mod pieces;
mod pins;
mod placement;
mod purge;
mod purge_choice;
mod purge_pieces;
mod records;
mod remains;
mod remedy;
mod restore_jobs;
mod retention;
mod schema;
mod shares;
mod since_backup;
mod stale_rows;
mod store;
mod table_sizes;
mod unfinished_restores;
mod url;

pub use acceptance::Acceptance;
pub use catalog::{Backup, BackupState};
pub use drill_damage::DrillDamage;
pub use index::{PinState, StartAdditions};
pub use inventory::{Inventory, OWN_RING};
pub use judge::Loss;
pub use latest::{
    LATEST_STAGE, LATEST_TAG, chosen_tag, latest_stage, plan_latest, with_chosen_tag,
};
pub use node_files::NodeFiles;
pub use node_source::NodeSource;
pub use old_snapshots::{OldSnapshots, job_of_tag};
pub use placement::PLACEMENT_SCRIPT;
pub use purge::{Purge, PurgeResult};
pub use purge_choice::{KeepReasons, PurgeTarget};
pub use records::{Coverage, FinishRecord, NodeRecord, Part, SHA256_PLACEHOLDER, StartRecord};
pub use remains::{Damage, few_names, first_few, keyspace_of, needs_replicas};
pub use remedy::with_argument_remedy;
pub use restore_jobs::{check_restores, find_open_restore};
pub use retention::Retention;
pub use schema::SchemaObject;
pub use since_backup::{LocalRecords, ReplicationChange};
pub use stale_rows::SavedReplication;
pub use store::{DOWNLOAD_SCRIPT, Store, StoreOptions, to_json_line};
pub use unfinished_restores::{RestoreState, UnfinishedRestore, safety_snapshot, undo_command};

quorate_sdk::instantiate![
    NodeFiles::<Real>::download,
    NodeFiles::<Real>::download_remains,
    Store::<Real>::judge,
    NodeSource::read::<Real>,
    OldSnapshots::<Real>::clear_abandoned,
    Store::<Real>::backups,
    Store::<Real>::choose_latest,
    Store::<Real>::describe_empty,
    Store::<Real>::expire,
    Store::<Real>::find,
    Store::<Real>::inventory,
    Store::<Real>::manifest,
    Store::<Real>::members,
    Store::<Real>::parts,
    Store::<Real>::report_damage,
    Store::<Real>::schema,
    check_restores::<Real>,
    find_open_restore::<Real>,
];
