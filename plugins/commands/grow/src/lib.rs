//! The command `grow`: adds nodes to a cluster, one at a time.

mod earlier_joins;
mod order;
mod restarted;
mod stages;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
