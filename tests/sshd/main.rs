//! The SSH transport against OpenSSH's own server: `cargo test --workspace --test sshd`.
//!
//! Every test has an sshd, an agent where it needs one, and home directories of its own, all on the
//! loopback.
#![allow(clippy::unwrap_used)]

mod action_cost;
mod actions;
mod certificates;
mod compatibility;
mod connections;
mod disconnects;
mod errors;
mod host_keys;
mod jmx_driver;
mod jumps;
mod logins;
mod passwords;
mod preflight;
mod queries;
mod server;
mod sudo;
