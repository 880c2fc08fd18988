//! The command `restore`: tables of a backup, verified and loaded into running nodes.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod compatibility;
mod formats;
mod logic;
mod preview;
mod schema;
mod schema_differences;
mod schema_report;
mod stages;
mod stream;
mod stream_options;
mod table_schema;

pub use logic::run;
pub use stages::{manifest, plan};

use quorate_lifecycle::beans;

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [beans::STORAGE_PROXY, beans::STORAGE_SERVICE],
);
