//! Actions at most once: scripts that run on nodes, or here in their stead, and what is said with
//! them.
//!
//! [`Ssh`] and [`Here`] are the port [`Transport`](quorate_ports::Transport). An action's claim is
//! a directory that the supervisor makes which then runs the action; everything here (redelivery,
//! re-attachment, removal) leans on that. The scripts are `remote/*.sh`. They are spoken to over a
//! channel of `quorate-ssh` or over pipes to a local `sh`, by the same code. How a host is reached
//! and logged in to doesn't belong here, nor any decision about what runs where, or whether to run
//! it again.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod act;
mod fenced;
mod frames;
#[doc(hidden)]
pub mod fuzzing;
mod here;
mod leases;
mod linger;
mod options;
mod place;
mod probe;
mod query;
mod quote;
mod remote;
mod removal;
mod shell;
mod ssh;
mod sudo;

pub use here::Here;
pub use options::ActionOptions;
pub use remote::{check_lease_dir, check_remote_dir};
pub use ssh::Ssh;
pub use sudo::Sudo;
