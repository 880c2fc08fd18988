//! The strategy `longest-first`: the nodes that took longest last time start first.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod logic;

pub use logic::{manifest, propose};

quorate_sdk::export_strategy!(manifest: manifest, propose: propose);
