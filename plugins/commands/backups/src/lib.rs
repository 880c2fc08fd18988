//! The command `backups`: lists, shows, verifies, pins and purges the backups of a store.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod drill;
mod options;
mod purge;
mod report;
mod stages;
mod unfinished;
mod verify;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
