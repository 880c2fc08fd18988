//! The command `grow`: adds nodes to a cluster, one at a time.

mod earlier_joins;
mod order;
mod restarted;
mod stages;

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
        beans::THREAD_POOLS,
    ],
    optional_jmx_change: beans::REPAIR_OPERATIONS,
);
