//! The ports `Cql` and `Cluster`, answered over the CQL ports of nodes: a small client of the
//! native protocol, version 4, over any stream of bytes. It reads system tables and nothing else.
//!
//! From the bytes upwards: `frame` and `rows` decode, `wire` matches answers to requests, `dial`
//! and `tls` open a wire, `login` makes a `session` of it, `tables` and `gauges` ask, `map` makes a
//! topology, and `pool` keeps one `connection` for each node.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod cluster;
mod connection;
mod dial;
mod error;
mod events;
mod frame;
#[doc(hidden)]
pub mod fuzzing;
mod gauges;
mod held;
mod login;
mod map;
mod natives;
mod options;
mod pool;
mod rows;
mod session;
mod tables;
mod tls;
mod wire;
#[cfg(test)]
mod wire_tests;

pub use cluster::CqlFirst;
pub use dial::{Dial, Direct, Stream};
pub use options::{CqlOptions, Credentials};
pub use tls::{Tls, TlsFiles};
