//! The command `upgrade`: takes a cluster to another release of Cassandra, or back.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod back;
mod data;
mod findings;
mod finish;
mod forward;
mod install;
mod java;
mod matrix;
mod options;
mod prepare;
mod record;
mod report;
mod server;
mod stages;
mod trial;
mod yaml;

pub use server::Access;
pub use stages::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
