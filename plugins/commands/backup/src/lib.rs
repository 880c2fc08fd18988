//! The command `backup`: a snapshot of each node, sent to the operator's store with a manifest.

mod by_command;
mod differential;
mod list;
mod logic;
mod medusa;
mod preview;
mod purge;
mod ring;
mod snapshot;
mod stages;
mod views;

pub use logic::run;
pub use stages::{manifest, plan};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::FAILURE_DETECTOR, beans::STORAGE_PROXY, beans::STORAGE_SERVICE],
);
