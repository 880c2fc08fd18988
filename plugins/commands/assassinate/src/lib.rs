//! The command `assassinate`: forces an endpoint out of gossip, without streaming.
//! `docs/how-to/remove-node.md` describes the procedure.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod stages;
mod steps;
#[cfg(test)]
mod tests;

pub use stages::{manifest, plan, run};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::FAILURE_DETECTOR, beans::INDEX_TABLES, beans::STORAGE_SERVICE],
);
