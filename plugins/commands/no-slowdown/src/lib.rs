//! The command `no-slowdown`: a health check that compares clients' latency and errors with the
//! time before a job.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod comparison;
mod logic;
mod traffic;

pub use logic::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
