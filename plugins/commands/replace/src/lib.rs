//! The command `replace`: gives the tokens of a dead node, or of each node in turn, to a host
//! without data.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod all_nodes;
mod command;
mod dead_node;
mod join;
mod old_machine;

pub use command::{manifest, plan, run};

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
