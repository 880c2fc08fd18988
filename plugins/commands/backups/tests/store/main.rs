//! Differential backups with their scripts and a real rclone, on a node in a temporary directory.
//! The tests are ignored, so that `cargo test` needs no rclone; `.ci/run` runs them.
#![allow(clippy::unwrap_used)]

mod commands;
mod downloads;
mod interleaving;
mod last_good;
mod released;
mod restores;
mod site;
