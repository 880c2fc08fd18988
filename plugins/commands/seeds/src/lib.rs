//! The command `seeds`: sets the seed lists of all nodes, without a restart.
//! `docs/how-to/seeds.md` describes the procedure.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod stages;
#[cfg(test)]
mod tests;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
