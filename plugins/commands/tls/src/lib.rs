//! The command `tls`: shows the nodes' certificates, replaces them, and turns TLS on.
//!
//! Keys and passwords stay on the nodes. A small Java program reads and writes the stores there,
//! and makes the handshakes, with the same libraries as Cassandra.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod clients;
mod enable;
mod endpoint;
mod options;
mod prepare;
mod prepared;
mod ring_checks;
mod rotate;
mod site;
mod stage_names;
mod stages;
mod status;
mod tool;

pub use options::manifest;
pub use stages::{plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
