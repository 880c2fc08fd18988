//! The command `restart`: restarts one node as part of a rolling restart.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;
mod pending;

pub use logic::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
