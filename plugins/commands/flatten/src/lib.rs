//! The command `flatten`: a node's several data directories become one.

mod layout;
mod logic;
mod stages;

pub use logic::run;
pub use stages::{manifest, plan};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::STORAGE_SERVICE],
);
