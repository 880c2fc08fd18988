//! What `backup`, `restore` and `flatten` share: whose data a node holds, the manifest of a backup,
//! and scripts that work in data directories.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod identity;
mod manifest;
mod steps;
#[cfg(feature = "testing")]
pub mod testing;
mod transfer;
mod views;

pub use identity::{Identity, is_counter_host_id};
pub use manifest::{
    BackupManifest, FileList, Origin, STORE_FORMAT, part_name, place, predecessors,
};
pub use steps::{CHECK_SSTABLES_SCRIPT, answer, step};
pub use transfer::Transfer;
pub use views::query_views;
