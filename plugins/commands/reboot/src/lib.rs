//! The command `reboot`: reboots one machine as part of a rolling reboot.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;
mod machine;

pub use logic::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
