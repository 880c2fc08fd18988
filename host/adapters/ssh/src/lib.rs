//! An OpenSSH-compatible client: runs a command on a host and exchanges bytes with it.
//!
//! [`SshConnectionPool`] keeps one [`SshConnection`] per host, with many [`ExecChannel`]s. It
//! checks host keys against `known_hosts`, logs in by agent, key file or password, and honours
//! `~/.ssh/config`, including jump hosts. The caller decides what runs at the other end: quorate's
//! scripts, marks and directories do not belong here.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backoff;
mod bounded_read;
mod channel;
mod config;
mod connection;
mod detached;
mod dial;
mod establish;
mod fault;
#[doc(hidden)]
pub mod fuzzing;
mod guarded_stream;
mod handler;
mod handshake_errors;
mod host_certificate;
mod key_candidates;
mod key_file;
mod keyring;
mod known_hosts;
mod known_hosts_parser;
mod login;
mod login_attempts;
mod options;
mod pool;
mod proxy_streams;
mod revoked_keys;
mod routes;
mod session;
mod sign;

pub use backoff::Backoff;
pub use channel::{ChannelOutput, ExecChannel};
pub use config::matters as directive_matters;
pub use config::{glob, list_matches_with_case};
pub use connection::{ChannelLifetime, SshConnection, TunnelError};
pub use fault::{TransportFault, one_line};
pub use options::{MessageSink, SecretPrompt, SshOptions, local_user};
pub use pool::SshConnectionPool;
pub use routes::check_jump_hosts;
