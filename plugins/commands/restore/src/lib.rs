//! The command `restore`: tables of a backup, verified and loaded into running nodes.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod compatibility;
mod formats;
mod logic;
mod schema;
mod stages;
mod stream;

pub use logic::run;
pub use stages::{manifest, plan};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
