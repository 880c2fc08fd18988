//! An OpenSSH-compatible client: a command runs on a host, bytes go to it and come back.
//!
//! [`Connections`] keeps one [`Connection`] per host, with many [`Channel`]s: host keys are checked
//! against `known_hosts`, logins made by agent, key files and password, `~/.ssh/config` is
//! honoured, jump hosts included. What runs at the other end is the caller's affair: no script, no
//! mark and no directory of quorate's belongs here.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod attempts;
mod backoff;
mod channel;
mod client;
mod config;
mod connect;
mod connection;
mod connections;
mod detached;
mod dial;
mod fault;
#[doc(hidden)]
pub mod fuzzing;
mod handshake;
mod host_certificate;
mod identity;
mod key_file;
mod keyring;
mod known_hosts;
mod known_lines;
mod login;
mod options;
mod proxied;
mod revoked_keys;
mod session;
mod sign;
mod source;
mod tether;
mod ways;

pub use backoff::Backoff;
pub use channel::{Channel, Output};
pub use config::matters as directive_matters;
pub use config::{glob, list_matches_with_case};
pub use connection::{Connection, NotForwarded, Stay};
pub use connections::Connections;
pub use fault::{Fault, one_line};
pub use options::{Ask, Notice, SshOptions, local_user};
pub use ways::check_jump;
