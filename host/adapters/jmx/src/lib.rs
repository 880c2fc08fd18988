//! Reads Cassandra's MBeans over JMX, without a JVM. Only `operations` can change a node.
//!
//! `serial` reads and writes Java's serialization format and does no I/O. `rmi` logs in and makes
//! calls over any byte stream. Their result is a `value`. `reads` computes nodetool's answers from
//! such values, `access` finds each node's session or falls back, and `cluster` joins the two.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod access;
mod cluster;
#[cfg(test)]
mod cluster_tests;
#[doc(hidden)]
pub mod fuzzing;
mod operations;
mod options;
mod reads;
mod rmi;
mod serial;
mod value;

pub use cluster::JmxFirstCluster;
pub use options::{DEFAULT_PORT, JmxOptions};
pub use rmi::Login;
