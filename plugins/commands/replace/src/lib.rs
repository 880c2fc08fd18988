//! The command `replace`: gives a dead node's tokens to a host without data.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod stages;

pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
