//! Opens byte streams to CQL ports.
use crate::error::cql_error;
use quorate_ports::{CqlErrorKind, CqlFuture};
use std::{io::ErrorKind, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};

/// A bidirectional byte stream.
pub trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> ByteStream for T {}

/// A way to open streams to CQL ports.
pub trait Dialer: Send + Sync {
    /// Opens a stream to the host and port `to`, for the node that is reached at `host`. Errors
    /// don't name the host.
    fn open<'a>(
        &'a self,
        host: &'a str,
        to: (&'a str, u16),
        time_limit: Duration,
    ) -> CqlFuture<'a, Box<dyn ByteStream>>;

    /// Returns the names or addresses at which the node's port may listen, the likeliest first.
    /// `advertised` holds those that the cluster reports. With `may_guess`, the result may include
    /// some that neither the cluster nor the operator named.
    fn candidate_hosts(&self, host: &str, advertised: Vec<String>, may_guess: bool) -> Vec<String>;
}

/// Dialer that uses plain TCP from this machine.
#[derive(Clone, Copy, Debug)]
pub struct TcpDialer;

impl Dialer for TcpDialer {
    fn open<'a>(
        &'a self,
        _host: &'a str,
        (name, port): (&'a str, u16),
        time_limit: Duration,
    ) -> CqlFuture<'a, Box<dyn ByteStream>> {
        Box::pin(async move {
            let connected = timeout(time_limit, TcpStream::connect((name, port))).await;
            let connected = connected.unwrap_or_else(|late| Err(late.into()));
            match connected.and_then(|stream| stream.set_nodelay(true).map(|()| stream)) {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn ByteStream>),
                Err(cause) if cause.kind() == ErrorKind::ConnectionRefused => {
                    let message = format!("the CQL port {name}:{port} is closed");
                    Err(cql_error(
                        CqlErrorKind::Closed,
                        message,
                        "if Cassandra uses another port, set --cql-port",
                    ))
                }
                Err(cause) => {
                    let message = format!("cannot reach the CQL port {name}:{port}: {cause}");
                    Err(cql_error(
                        CqlErrorKind::Unreachable,
                        message,
                        "remove --cql-direct to connect through SSH",
                    ))
                }
            }
        })
    }

    /// If a node is reached at another host, its internal addresses may belong to other machines
    /// here.
    fn candidate_hosts(
        &self,
        host: &str,
        advertised: Vec<String>,
        _may_guess: bool,
    ) -> Vec<String> {
        if advertised.iter().any(|address| address == host) {
            advertised
        } else {
            vec![host.into()]
        }
    }
}
