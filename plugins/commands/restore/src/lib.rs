//! The command `restore`: tables of a backup, verified and loaded into running nodes.

mod compatibility;
mod formats;
mod logic;
mod stages;

pub use logic::run;
pub use stages::{manifest, plan};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
