//! The command `add-dc`: adds a data center.

pub use quorate_datacenter::add::{full_manifest as manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
