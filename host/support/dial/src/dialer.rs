//! Opens byte streams to the ports of a node.
use std::{io::ErrorKind, pin::Pin, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};

/// A bidirectional byte stream.
pub trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> ByteStream for T {}

/// The reason why no stream was opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DialError {
    /// The SSH connection ended or could not be made. Nothing is known about the port.
    #[error("{message}")]
    SshLost {
        /// The failure of SSH.
        message: String,
        /// Advice for the operator, or an empty string.
        hint: String,
        /// `true` if the host key or the login was refused, so that waiting will not help.
        is_refused: bool,
    },
    /// The node's sshd does not allow this tunnel.
    #[error("sshd refuses the tunnel")]
    Prohibited,
    /// The connection was refused. Only this variant shows that nothing listens on the port.
    #[error("connection refused")]
    Refused,
    /// The connection failed for another or an unknown reason.
    #[error("{0}")]
    Failed(String),
    /// No answer came in time.
    #[error("connection timed out")]
    TimedOut,
}

/// The future of a [`Dialer`]'s method.
pub type DialFuture<'a, T = Box<dyn ByteStream>> =
    Pin<Box<dyn Future<Output = Result<T, DialError>> + Send + 'a>>;

/// A way to open streams to the ports of a node.
pub trait Dialer: Send + Sync {
    /// Makes the connection that streams for `host` run through, if any, under its own time limits.
    /// Otherwise `open` does so.
    fn reach<'a>(&'a self, _host: &'a str) -> DialFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Opens a stream to the host and port `to`, for the node that is reached at `host`. Errors
    /// don't name the host.
    fn open<'a>(
        &'a self,
        host: &'a str,
        to: (&'a str, u16),
        time_limit: Duration,
    ) -> DialFuture<'a>;

    /// Returns the names or addresses at which the node's port may listen, the likeliest first.
    /// `advertised` holds those that the cluster reports. With `may_guess`, the result may include
    /// some that neither the cluster nor the operator named.
    fn candidate_hosts(&self, host: &str, advertised: Vec<String>, may_guess: bool) -> Vec<String>;

    /// Returns `true` if streams start on this machine, and not on the node.
    fn is_direct(&self) -> bool {
        false
    }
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
    ) -> DialFuture<'a> {
        Box::pin(async move {
            let connected = timeout(time_limit, TcpStream::connect((name, port))).await;
            let connected = connected.unwrap_or_else(|late| Err(late.into()));
            match connected.and_then(|stream| stream.set_nodelay(true).map(|()| stream)) {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn ByteStream>),
                Err(cause) => Err(match cause.kind() {
                    ErrorKind::ConnectionRefused => DialError::Refused,
                    ErrorKind::TimedOut => DialError::TimedOut,
                    _ => DialError::Failed(cause.to_string()),
                }),
            }
        })
    }

    fn is_direct(&self) -> bool {
        true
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
