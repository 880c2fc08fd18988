//! The command `repair`. Its logic is a library, because other commands repair too.

pub use quorate_repair::{full_manifest as manifest, plan, run};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::AUTO_REPAIR, beans::KEYSPACE_SIZES],
);
