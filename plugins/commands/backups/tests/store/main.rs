//! Differential backups with their scripts and a real rclone, on a node in a temporary directory.
//! The tests are ignored, so that `cargo test` needs no rclone; `.ci/run` runs them.
#![allow(clippy::unwrap_used)]

mod commands;
mod downloads;
mod drills;
mod encrypted;
mod interleaving;
mod last_good;
mod pins;
mod released;
mod remains;
mod restores;
mod retention;
mod site;
mod sweep;
mod unusable_files;
