//! The command `scrub`: rewrites a table's damaged SSTables, or puts them aside and repairs.
//! `docs/how-to/scrub.md` has the reasons.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod delete;
mod options;
mod replace;
mod rewrite;
mod stages;
mod table;
#[cfg(all(test, target_os = "linux"))]
mod table_tests;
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
        beans::KEYSPACE_SIZES,
        beans::SNITCH,
        beans::STORAGE_SERVICE,
        beans::THREAD_POOLS,
    ],
    optional_jmx_change: beans::REPAIR_OPERATIONS,
);
