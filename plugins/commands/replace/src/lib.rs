//! The command `replace`: gives the tokens of a dead node, or of each node in turn, to a host
//! without data.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod all_nodes;
mod command;
mod dead_node;
mod join;
mod old_machine;

pub use command::{manifest, plan, run};

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
