//! The steps that make a host a node, shared by `grow`, `replace` and `scrub --mode replace`.
//!
//! [`prepare`] has the stages before the first start, which check the host, install Cassandra and
//! copy the configuration of a healthy member, the *donor*. [`Join`] starts the node, and recovers
//! from an earlier attempt. Data is only ever renamed.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod config_edits;
mod config_files;
mod donor;
mod installation;
mod join;
mod preflight;
pub mod prepare;
#[cfg(all(test, target_os = "linux"))]
mod script_tests;
mod scripts;
pub mod temporary_seed;
mod watch;

pub use installation::Installation;
pub use join::{Join, JoinKind, keep_out_on_retry};
pub use scripts::BootstrapHost;
