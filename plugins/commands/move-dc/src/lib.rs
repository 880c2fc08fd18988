//! The command `move-dc`: moves a data center to new nodes.

pub use quorate_datacenter::relocate::{full_manifest as manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
