//! One `OPTIONS` request on a new connection. A connection that stays open would hide a full accept
//! queue. A probe runs in its caller's task; only a login starts another.
use crate::{
    CqlOptions,
    connect_errors::tls_error,
    error::cql_error,
    password_auth::{Authenticator, NO_RETRY_SUFFIX},
    request_stream::CqlWire,
    response_frame::{Frame, TLS_HINT, stream_error},
};
use quorate_dial::ByteStream;
use quorate_ports::{CqlError, CqlErrorKind};
use scylla_cql::frame::response::ResponseOpcode;
use std::{
    io::{self, ErrorKind},
    net::SocketAddr,
    time::Duration,
};
use tokio::{
    io::{AsyncWriteExt, BufReader},
    net::{TcpStream, lookup_host},
    time::{Instant, timeout, timeout_at},
};

/// The time limit for connect, TLS and answer together.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

const DNS_TIMEOUT: Duration = Duration::from_secs(5);

/// Version 4, no flags, stream 0, opcode `OPTIONS`, empty body.
const OPTIONS_FRAME: [u8; 9] = [0x04, 0, 0, 0, 0x05, 0, 0, 0, 0];

/// Enough for Cassandra's answer to `OPTIONS`.
const READ_BUFFER_BYTES: usize = 256;

/// A connection whose port has answered `OPTIONS`. Dropping it closes the connection.
pub struct AnsweredPort {
    stream: Box<dyn ByteStream>,
    /// The time for connect, TLS and answer.
    pub latency: Duration,
}

impl AnsweredPort {
    /// Sends `OPTIONS` over a new stream, whose connect began at `started`. `tls_names` are the
    /// names that are accepted in the node's certificate.
    ///
    /// # Errors
    /// `Closed` if the port closes the connection, `Unresponsive` after [`PROBE_TIMEOUT`], and
    /// another kind if TLS or the protocol fails.
    pub async fn probe(
        options: &CqlOptions,
        stream: Box<dyn ByteStream>,
        tls_names: &[String],
        started: Instant,
    ) -> Result<Self, CqlError> {
        let exchange = async {
            let mut stream = match &options.tls {
                // Boxed, because the state of TLS would make every probe's future large.
                Some(tls) => Box::pin(tls.wrap(stream, tls_names)).await.map_err(tls_error)?,
                None => stream,
            };
            stream.write_all(&OPTIONS_FRAME).await.map_err(stream_error)?;
            stream.flush().await.map_err(stream_error)?;
            let mut reader = BufReader::with_capacity(READ_BUFFER_BYTES, stream);
            Frame::read(&mut reader).await?.expect_body(ResponseOpcode::Supported)?;
            Ok::<_, CqlError>(Self { stream: reader.into_inner(), latency: started.elapsed() })
        };
        match timeout_at(started + PROBE_TIMEOUT, exchange).await {
            // 5.0 just closes the connection if it requires TLS.
            Ok(Err(error)) if error.kind == CqlErrorKind::Closed && options.tls.is_none() => {
                Err(cql_error(error.kind, "the CQL port closed the connection", TLS_HINT))
            }
            Ok(answer) => answer,
            Err(_) => {
                let limit_ms = PROBE_TIMEOUT.as_millis();
                let message = format!("the CQL port did not respond within {limit_ms} ms");
                Err(cql_error(CqlErrorKind::Unresponsive, message, ""))
            }
        }
    }

    /// Connects from this machine and sends `OPTIONS`. The DNS lookup does not count as latency.
    ///
    /// # Errors
    /// As [`probe`](Self::probe). A connect that times out is `Unresponsive`, and a host that the
    /// network reports as absent is `Closed`: clients fail in the same way. A failure of this
    /// machine, of its routes or of DNS is `Unreachable`.
    pub async fn probe_directly(
        options: &CqlOptions,
        (name, port): (&str, u16),
        tls_names: &[String],
    ) -> Result<Self, CqlError> {
        let found = timeout(DNS_TIMEOUT, lookup_host((name, port))).await;
        let found = found.unwrap_or_else(|late| Err(late.into())).map_err(|cause| {
            let message = format!("cannot resolve {name}: {cause}");
            cql_error(CqlErrorKind::Unreachable, message, "check DNS and the host map")
        });
        let addresses: Vec<SocketAddr> = found?.collect();
        let started = Instant::now();
        let connected = timeout(PROBE_TIMEOUT, TcpStream::connect(&addresses[..])).await;
        let stream = connected
            .unwrap_or_else(|late| Err(late.into()))
            .and_then(|stream| stream.set_nodelay(true).map(|()| stream))
            .map_err(|cause| connect_error(name, port, &cause))?;
        Self::probe(options, Box::new(stream), tls_names, started).await
    }

    /// Logs in if the node requires it, with one attempt, and closes the connection.
    ///
    /// # Errors
    /// `Unauthorised` if the node accepts no login of ours. Any other kind means no verdict.
    pub async fn log_in(self, options: &CqlOptions) -> Result<(), CqlError> {
        let wire = CqlWire::new(self.stream, options.timeout);
        let session = Authenticator::new(options.credentials.clone()).open_session(wire).await;
        // A later probe does try again.
        session.map(drop).map_err(|error| CqlError {
            message: error.message.trim_end_matches(NO_RETRY_SUFFIX).into(),
            ..error
        })
    }
}

fn connect_error(name: &str, port: u16, cause: &io::Error) -> CqlError {
    let (kind, hint) = match cause.kind() {
        ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset | ErrorKind::HostUnreachable => {
            (CqlErrorKind::Closed, "")
        }
        ErrorKind::TimedOut => (CqlErrorKind::Unresponsive, ""),
        _ => (CqlErrorKind::Unreachable, "check this machine's routes and its limit of open files"),
    };
    cql_error(kind, format!("cannot connect to the CQL port {name}:{port}: {cause}"), hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_connect_failures_do_not_blame_the_node() {
        let kind = |cause: io::Error| connect_error("n1", 9042, &cause).kind;
        assert_eq!(kind(ErrorKind::ConnectionRefused.into()), CqlErrorKind::Closed);
        assert_eq!(kind(ErrorKind::HostUnreachable.into()), CqlErrorKind::Closed);
        assert_eq!(kind(ErrorKind::TimedOut.into()), CqlErrorKind::Unresponsive);
        assert_eq!(kind(ErrorKind::NetworkUnreachable.into()), CqlErrorKind::Unreachable);
        let too_many_open_files = io::Error::from_raw_os_error(24);
        assert_eq!(kind(too_many_open_files), CqlErrorKind::Unreachable);
    }
}
