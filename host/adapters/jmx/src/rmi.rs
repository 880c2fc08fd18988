//! JMX over Java RMI, as in JSR 160 and chapter 10 of the RMI specification.
//!
//! `call` encodes a `request`, and `reply` and `stub` decode the answer. A `channel` exchanges them
//! over one stream. `endpoint` opens channels and logs in, and a `session` keeps that login.
mod call;
mod channel;
mod endpoint;
mod error;
pub(crate) mod reply;
mod request;
#[cfg(test)]
mod sample_tests;
mod session;
#[cfg(test)]
mod session_tests;
pub(crate) mod stub;
#[cfg(test)]
pub(crate) mod test_server;
#[cfg(test)]
mod tls_tests;

pub(crate) use crate::serial::ReadError;
pub(crate) use endpoint::Endpoint;
pub use endpoint::Login;
pub(crate) use error::SessionError;
pub(crate) use request::{Operation, Reply, Request};
pub(crate) use session::{Session, SingleCall};
