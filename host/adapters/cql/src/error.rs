//! Constructors for CQL errors.
use quorate_ports::{CqlError, CqlErrorKind};
use quorate_ring::parse::is_unprintable;
use std::fmt::Display;

pub(crate) fn cql_error(kind: CqlErrorKind, message: impl Into<String>, hint: &str) -> CqlError {
    CqlError { kind, message: message.into(), hint: hint.into() }
}

/// Returns the error for a response that violates the protocol or the table's schema.
pub(crate) fn unreadable(what: impl Display) -> CqlError {
    let message = format!("invalid CQL response: {}", sanitize(&what.to_string()));
    cql_error(CqlErrorKind::Refused, message, "check that --cql-port is Cassandra's CQL port")
}

/// Prefixes the error's message with the host.
pub(crate) fn with_host(host: &str, error: CqlError) -> CqlError {
    CqlError { message: format!("{host}: {}", error.message), ..error }
}

/// Makes text from a node safe and short enough for one line of a terminal.
pub(crate) fn sanitize(text: &str) -> String {
    sanitize_long(text).chars().take(200).collect()
}

/// Makes text from a node safe for a terminal, and keeps a few lines of it.
pub(crate) fn sanitize_long(text: &str) -> String {
    text.chars().take(2_000).map(|c| if is_unprintable(c) { ' ' } else { c }).collect()
}
