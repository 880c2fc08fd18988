//! The command `assassinate`: forces an endpoint out of gossip, without streaming.
//! `docs/how-to/assassinate.md` describes the procedure.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod stages;
mod steps;
#[cfg(test)]
mod tests;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
