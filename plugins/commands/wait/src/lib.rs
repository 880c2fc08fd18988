//! The command `wait`: waits for a time or for the operator, while the saved health checks run.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;

pub use logic::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
