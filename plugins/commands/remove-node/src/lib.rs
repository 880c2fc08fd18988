//! The command `remove-node`: removes a dead node, whose ranges the other replicas stream.
//! `docs/how-to/remove-node.md` describes the procedure.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod remove;
mod stages;
#[cfg(test)]
mod tests;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
