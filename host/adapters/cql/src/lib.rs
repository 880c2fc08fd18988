//! Implements the `Cql` and `Cluster` ports with a small client of the native protocol, version 4,
//! over any byte stream. It reads only system tables.
//!
//! The layers, from the bottom: `frame` and `rows` decode, `wire` matches responses to requests,
//! `dial` and `tls` open a wire, `login` turns it into a `session`, `tables` and `gauges` query,
//! `topology` builds a topology, and `pool` keeps one `connection` for each node.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod client_addresses;
mod cluster;
mod connection;
mod dial;
mod error;
mod events;
mod frame;
#[doc(hidden)]
pub mod fuzzing;
mod gauges;
mod login;
mod options;
mod ping;
mod pool;
mod rows;
mod session;
mod tables;
mod tls;
mod topology;
mod wire;
#[cfg(test)]
mod wire_tests;

pub use cluster::CqlFirstCluster;
pub use dial::{ByteStream, Dialer, TcpDialer};
pub use options::{CqlCredentials, CqlOptions};
pub use tls::{ClientTls, TlsFiles};
