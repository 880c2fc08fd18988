//! The command `advise`: checks rules that predict a loss of data or service.
//!
//! Each node first checks its own settings, machine and tables. One run then checks the schema and
//! the ring, and reports all faults.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod machine_rules;
mod node_checks;
#[cfg(test)]
mod node_tests;
mod report;
mod ring_rules;
mod rule;
mod schema_rules;
#[cfg(test)]
mod schema_tests;
mod setting_rules;
mod stages;
mod table_rules;
mod verdicts;
mod waivers;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
