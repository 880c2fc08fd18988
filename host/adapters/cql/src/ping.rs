//! The wire that stays open to a node, to see whether the node still serves clients.
//!
//! From 4.0 on, a node that closes its CQL port closes only the connections that have sent
//! `STARTUP`; the others go on answering `OPTIONS`. So this wire sends `STARTUP`. It never logs in.
use crate::{
    password_auth::startup_options, request_stream::CqlWire, response_frame::PROTOCOL_ERROR,
};
use quorate_ports::CqlError;
use scylla_cql::frame::{
    request::{Options, Startup},
    response::ResponseOpcode,
};
use std::time::Duration;

pub(crate) struct PingWire {
    pub(crate) wire: CqlWire,
    /// The node has answered `STARTUP` with `AUTHENTICATE`.
    awaits_login: bool,
}

impl PingWire {
    pub(crate) async fn start(wire: CqlWire) -> Result<Self, CqlError> {
        let answer = wire.request(&Startup { options: startup_options() }).await?;
        let awaits_login = answer.opcode == ResponseOpcode::Authenticate;
        if !awaits_login {
            answer.expect_body(ResponseOpcode::Ready)?;
        }
        Ok(Self { wire, awaits_login })
    }

    /// Sends `OPTIONS`, and returns how long the answer took.
    pub(crate) async fn ping(&self) -> Result<Duration, CqlError> {
        let (answer, took) = self.wire.timed_request(&Options).await?;
        // A node that waits for a login answers with a protocol error. It keeps the connection and
        // logs nothing. Any other error, such as "Server is shutting down", fails the ping.
        let is_protocol_error = matches!(answer.as_error(), Some((PROTOCOL_ERROR, _)));
        if !(self.awaits_login && is_protocol_error) {
            answer.expect_body(ResponseOpcode::Supported)?;
        }
        Ok(took)
    }
}
