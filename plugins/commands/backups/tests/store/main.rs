//! Differential backups with their scripts and a real rclone, on a node in a temporary directory.
//! The tests are ignored, so that `cargo test` needs no rclone; `.ci/run` runs them.
#![allow(clippy::unwrap_used)]

mod commands;
mod data_centers;
mod downloads;
mod drills;
mod encrypted;
mod interleaving;
mod large_rings;
mod last_good;
mod pins;
mod race;
mod released;
mod remains;
mod restores;
mod retention;
mod roll_backs;
mod sequences;
mod site;
mod stored_files;
mod sweep;
mod unusable_files;
