//! The command `restore-node`: one stopped member gets all files of its own backup.

mod logic;
mod stages;

pub use logic::run;
pub use stages::{manifest, plan};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
