//! The command `remove-node`: removes a dead node, whose ranges the other replicas stream.
//! `docs/how-to/remove-node.md` describes the procedure.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod remove;
mod stages;
#[cfg(test)]
mod tests;

pub use stages::{manifest, plan, run};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [
        beans::FAILURE_DETECTOR,
        beans::INDEX_TABLES,
        beans::KEYSPACE_SIZES,
        beans::STORAGE_SERVICE,
        beans::THREAD_POOLS,
    ],
    optional_jmx_change: beans::REPAIR_OPERATIONS,
);
