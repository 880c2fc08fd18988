//! The command `move-dc`: moves a data center to new nodes.

pub use quorate_datacenter::relocate::{full_manifest as manifest, plan, run};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [
        beans::AUTO_REPAIR,
        beans::FAILURE_DETECTOR,
        beans::KEYSPACE_SIZES,
        beans::SNITCH,
        beans::STORAGE_SERVICE,
        beans::SYSTEM_TABLES,
        beans::THREAD_POOLS,
    ],
    optional_jmx_change: beans::REPAIR_OPERATIONS,
);
