//! Implements the `Cql` and `Cluster` ports with a small client of the native protocol, version 4,
//! over any byte stream. Those read only system tables.
//!
//! The layers, from the bottom: `response_frame` and `row_decoder` decode, `request_stream` matches
//! responses to requests, `quorate_dial` opens a wire, `password_auth` turns it into a
//! `query_session`, `system_table_queries` and `gauge_queries` query, `topology_from_tables` builds
//! a topology, and `connection_pool` keeps one `node_connection` for each node. `port_probe` asks
//! a port one question on a connection of its own.
//!
//! `statement_session` runs operators' and plugins' statements, whose results `statement_result`
//! and `value_decoder` read.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod client_addresses;
mod connect_errors;
mod connection_pool;
mod cql_value;
mod error;
#[doc(hidden)]
pub mod fuzzing;
mod gauge_queries;
mod node_connection;
mod nodetool_fallback;
mod options;
mod password_auth;
mod ping;
mod port_probe;
mod query_session;
mod request_stream;
#[cfg(test)]
mod request_stream_tests;
mod response_frame;
mod row_decoder;
mod server_events;
mod statement_error;
mod statement_result;
mod statement_session;
mod system_table_queries;
mod topology_from_tables;
mod value_decoder;
mod value_type;

pub use client_addresses::ClientAddress;
pub use connection_pool::DEFAULT_PORT;
pub use cql_value::CqlValue;
pub use nodetool_fallback::CqlFirstCluster;
pub use options::{CqlCredentials, CqlOptions};
pub use password_auth::is_unchecked_login;
pub use port_probe::{AnsweredPort, PROBE_TIMEOUT};
pub use statement_error::StatementError;
pub use statement_result::{StatementResult, Truncation};
pub use statement_session::{ConsistencyLevel, SessionOpener, Statement, StatementSession};
