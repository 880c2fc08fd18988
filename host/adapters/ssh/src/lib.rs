//! An OpenSSH-compatible client: runs a command on a host and exchanges bytes with it.
//!
//! [`SshConnectionPool`] keeps one [`SshConnection`] per host, with many [`ExecChannel`]s. It
//! checks host keys against `known_hosts`, logs in by agent, key file or password, and honours
//! `~/.ssh/config`, including jump hosts. The caller decides what runs at the other end: quorate's
//! scripts, marks and directories do not belong here.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod backoff;
mod bounded_read;
mod config;
mod config_loader;
mod connection;
mod connection_pool;
mod exec_channel;
#[doc(hidden)]
pub mod fuzzing;
mod guarded_stream;
mod handshake_errors;
mod handshake_limit;
mod host_certificate;
mod host_key_verifier;
mod key_candidates;
mod key_file;
mod key_passphrases;
mod key_signer;
mod known_hosts_index;
mod known_hosts_parser;
mod login;
mod login_failure_report;
mod open_failures;
mod open_stream;
mod options;
mod proxy_streams;
mod retry_budget;
mod revoked_keys;
mod rsa_signature;
mod russh_handler;
mod session_handle;
mod session_setup;
mod transport_fault;
mod uncancellable;

pub use backoff::Backoff;
pub use config::matters as directive_matters;
pub use config::{glob, list_matches_with_case};
pub use config_loader::check_jump_hosts;
pub use connection::{ChannelLifetime, SshConnection, TunnelError};
pub use connection_pool::SshConnectionPool;
pub use exec_channel::{ChannelOutput, ExecChannel};
pub use handshake_limit::SharedHandshakeLimit;
pub use options::{
    MessageSink, ReportedKeySource, ReportedKeys, SecretPrompt, SshOptions, local_user,
};
pub use transport_fault::{TransportFault, one_line};
