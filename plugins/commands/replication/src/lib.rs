//! The command `replication set`: changes a keyspace's replication factor, one replica at a time.
//!
//! A new replica answers reads at once, without data. But the replicas of factor N + 1 contain
//! those of factor N, in any layout of racks, and a quorum of the one meets every quorum of the
//! other. So a single step keeps quorum reads right, and a full repair must separate two steps.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod baseline;
mod change;
mod checks;
mod disk;
mod host;
mod options;
mod plan;
mod run;
mod stage_names;
#[cfg(test)]
mod tests;

pub use options::manifest;
pub use plan::plan;
pub use run::run;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [
        quorate_lifecycle::beans::AUTO_REPAIR,
        quorate_lifecycle::beans::FAILURE_DETECTOR,
        quorate_lifecycle::beans::INDEX_TABLES,
        quorate_lifecycle::beans::KEYSPACE_SIZES,
        quorate_lifecycle::beans::THREAD_POOLS,
    ],
    optional_jmx_change: quorate_lifecycle::beans::REPAIR_OPERATIONS,
);
