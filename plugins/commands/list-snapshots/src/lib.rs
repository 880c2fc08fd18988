//! The command `list-snapshots`: one table of the snapshots on all nodes.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod listing;
mod stages;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
