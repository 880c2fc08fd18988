//! The command `remove-dc`: removes a data center.

pub use quorate_datacenter::remove::{full_manifest as manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
