//! The command `change-compaction`: gives tables other compaction options on one node after the
//! other, before the schema has them.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;
mod request;
#[cfg(test)]
mod tests;

pub use logic::run;
pub use request::{manifest, plan};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
