//! Opens and encrypts byte streams to the ports of a node, for the CQL and JMX clients.
mod dialer;
mod tls;

pub use dialer::{ByteStream, DialError, DialFuture, Dialer, TcpDialer};
pub use tls::{ClientTls, TlsError, TlsFiles, TlsSetupError};
