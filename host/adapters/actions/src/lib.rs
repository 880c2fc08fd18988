//! Runs actions at most once, on nodes or on the operator's machine.
//!
//! [`SshTransport`] and [`LocalTransport`] implement the port
//! [`Transport`](quorate_ports::Transport). An action's claim is a directory, and only the
//! supervisor that creates it runs the action. Redelivery, reattachment and removal all rely on
//! that.
//!
//! The scripts are `remote/*.sh`. The same code drives them over a channel of `quorate-ssh` or over
//! pipes to a local `sh`. This crate does not reach or log in to hosts, and does not decide what
//! runs where or whether to run it again.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod conflicts;
mod delivery;
mod frames;
#[doc(hidden)]
pub mod fuzzing;
mod idle_shells;
mod leases;
mod local_transport;
mod options;
mod probe;
mod query;
mod quote;
mod remote;
mod removal;
mod shell;
mod site;
mod ssh_transport;
mod sudo;

pub use local_transport::LocalTransport;
pub use options::ActionOptions;
pub use remote::{check_lease_dir, check_remote_dir};
pub use ssh_transport::SshTransport;
pub use sudo::SudoOptions;
