//! The store of differential backups, which nodes reach through rclone.
//!
//! `docs/reference/backup-store.md` has the layout, and the rules by which backups and purges run
//! side by side without a lock.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod catalog;
mod inventory;
mod node_files;
mod node_source;
mod old_snapshots;
mod records;
mod schema;
mod store;
mod url;

pub use catalog::{Backup, BackupState};
pub use inventory::{Inventory, OWN_RING};
pub use node_files::NodeFiles;
pub use node_source::NodeSource;
pub use old_snapshots::{OldSnapshots, job_of_tag};
pub use records::{Coverage, FinishRecord, NodeRecord, Part, SHA256_PLACEHOLDER, StartRecord};
pub use schema::SchemaObject;
pub use store::{DOWNLOAD_SCRIPT, Store, StoreOptions, to_json_line};

quorate_sdk::instantiate![
    NodeFiles::<Real>::download,
    NodeSource::read::<Real>,
    OldSnapshots::<Real>::clear_abandoned,
    Store::<Real>::backups,
    Store::<Real>::describe_empty,
    Store::<Real>::find,
    Store::<Real>::inventory,
    Store::<Real>::manifest,
    Store::<Real>::members,
    Store::<Real>::parts,
    Store::<Real>::report_damage,
    Store::<Real>::schema,
];
