//! Making errors.
use quorate_ports::{CqlError, CqlFault};
use quorate_ring::parse::is_unprintable;
use std::fmt::Display;

pub(crate) fn error(fault: CqlFault, message: impl Into<String>, hint: &str) -> CqlError {
    CqlError { fault, message: message.into(), hint: hint.into() }
}

/// An answer that isn't what the protocol or the table promises.
pub(crate) fn unreadable(what: impl Display) -> CqlError {
    let message = format!("the answer over CQL can't be read: {}", shown(&what.to_string()));
    error(CqlFault::Refused, message, "is that Cassandra's port (--cql-port)?")
}

/// Names the host in an error.
pub(crate) fn at(host: &str, error: CqlError) -> CqlError {
    CqlError { message: format!("{host}: {}", error.message), ..error }
}

/// A node's text, fit for one line of a terminal.
pub(crate) fn shown(text: &str) -> String {
    text.chars().take(200).map(|c| if is_unprintable(c) { ' ' } else { c }).collect()
}
