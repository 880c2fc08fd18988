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

mod delivery;
mod delivery_faults;
#[doc(hidden)]
pub mod fuzzing;
mod idle_shells;
mod job_conflict_faults;
mod local_transport;
mod node_cleanup;
mod node_probe;
mod options;
mod output_frames;
mod query_shells;
mod read_only_query;
mod remote;
mod script_output;
mod script_shell;
mod script_site;
mod shell_quote;
mod ssh_leases;
mod ssh_transport;
mod sudo;

pub use local_transport::LocalTransport;
pub use options::ActionOptions;
pub use remote::{check_lease_dir, check_remote_dir};
pub use ssh_transport::SshTransport;
pub use sudo::SudoOptions;
