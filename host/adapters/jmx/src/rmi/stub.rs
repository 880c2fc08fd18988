//! Reads a reference to a remote object.
use crate::serial::{Graph, Item};

/// The identity of a remote object. It is random, so no other JVM accepts it.
pub(super) type ObjectId = [u8; 22];

/// The way to connect that a stub announces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SocketFactory {
    Plain,
    Tls,
    /// A class of the server's own, which may or may not use TLS.
    Custom,
}

/// A reference to a remote object. Its host is not kept: that name is often wrong, and a node must
/// not direct quorate and its password to another machine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stub {
    pub(super) port: u16,
    pub(super) id: ObjectId,
    pub(super) socket_factory: SocketFactory,
}

impl Stub {
    /// Reads a `java.rmi.server.RemoteObject`, or a proxy whose handler is one.
    pub(crate) fn read(graph: &Graph, item: Item) -> Option<Self> {
        let remote = graph.object(graph.field(graph.object(item)?, "h").unwrap_or(item))?;
        let endpoint = match split_text(&remote.bytes)? {
            (b"UnicastRef", rest) | (b"UnicastRef2", [_, rest @ ..]) => rest,
            _ => return None,
        };
        let (_host, rest) = split_text(endpoint)?;
        let (port, rest) = rest.split_first_chunk()?;
        let factory = remote.items.first().and_then(|factory| graph.object(*factory));
        Some(Self {
            port: u32::from_be_bytes(*port).try_into().ok().filter(|port| *port != 0)?,
            id: *rest.first_chunk()?,
            socket_factory: match factory.map(|factory| graph.class_name(factory)) {
                None => SocketFactory::Plain,
                Some("javax.rmi.ssl.SslRMIClientSocketFactory") => SocketFactory::Tls,
                Some(_) => SocketFactory::Custom,
            },
        })
    }
}

fn split_text(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u16::from_be_bytes(*length).into())
}
