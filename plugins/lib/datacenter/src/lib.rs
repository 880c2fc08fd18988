//! The commands that add, remove and move whole data centers.
//!
//! Two rules shape their plans. A new data center accepts no client until all of its ranges are
//! repaired. A leaving one accepts no client from before its last repair.

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod add;
mod cluster;
mod factors;
#[cfg(test)]
mod plan_tests;
mod planning;
mod rebuild;
mod record;
pub mod relocate;
pub mod remove;
mod repair;
pub mod replication;

pub use cluster::DataCenterHost;

quorate_sdk::instantiate![add::run::<Real>, remove::run::<Real>,];
