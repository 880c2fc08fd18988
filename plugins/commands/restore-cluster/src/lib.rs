//! The command `restore-cluster`: each empty host gets the tokens and the files of one node of a
//! backup. No node serves clients until all have started, and damaged tables are repaired.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod default_role;
mod incomplete;
mod logins;
mod lost_tokens;
mod pairing;
mod repair;
mod run;
mod stages;

pub use run::run;
pub use stages::{manifest, plan};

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
