//! The command `create`: makes a cluster of hosts that have never run Cassandra.
//!
//! No node serves CQL on the network until every replica shows that the default role is locked.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logins;
mod plan;
mod run;
mod system_keyspaces;

pub use plan::{manifest, plan};
pub use run::run;

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::FAILURE_DETECTOR, beans::SNITCH],
);
