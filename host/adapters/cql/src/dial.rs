//! Streams of bytes to CQL ports.
use crate::error::error;
use quorate_ports::{CqlAnswer, CqlFault};
use std::{io::ErrorKind, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};

/// Bytes in both directions.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// Opens streams.
pub trait Dial: Send + Sync {
    /// A stream to a name or address and a port, for the node that is reached at `host`. Errors
    /// don't name the host.
    fn open<'a>(
        &'a self,
        host: &'a str,
        to: (&'a str, u16),
        within: Duration,
    ) -> CqlAnswer<'a, Box<dyn Stream>>;

    /// The names or addresses at which the node's port may be, the likeliest first. `told`: those
    /// that the cluster tells. `may_guess`: also such as neither the cluster nor a person named.
    fn places(&self, host: &str, told: Vec<String>, may_guess: bool) -> Vec<String>;
}

/// TCP from this machine.
#[derive(Clone, Copy, Debug)]
pub struct Direct;

impl Dial for Direct {
    fn open<'a>(
        &'a self,
        _host: &'a str,
        (name, port): (&'a str, u16),
        within: Duration,
    ) -> CqlAnswer<'a, Box<dyn Stream>> {
        Box::pin(async move {
            let connected = timeout(within, TcpStream::connect((name, port))).await;
            let connected = connected.unwrap_or_else(|late| Err(late.into()));
            match connected.and_then(|stream| stream.set_nodelay(true).map(|()| stream)) {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn Stream>),
                Err(cause) if cause.kind() == ErrorKind::ConnectionRefused => {
                    let message = format!("the CQL port {name}:{port} is closed");
                    Err(error(CqlFault::Closed, message, "--cql-port names another port"))
                }
                Err(cause) => {
                    let message = format!("the CQL port {name}:{port} isn't reached: {cause}");
                    Err(error(CqlFault::Unreached, message, "without --cql-direct SSH leads there"))
                }
            }
        })
    }

    /// Where a node is reached at another host, its inner addresses may be other machines' here.
    fn places(&self, host: &str, told: Vec<String>, _may_guess: bool) -> Vec<String> {
        if told.iter().any(|address| address == host) { told } else { vec![host.into()] }
    }
}
