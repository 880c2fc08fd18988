//! Finds a node's JMX server through its registry, and logs in.
use super::{
    call::Call,
    channel::Channel,
    error::SessionError,
    reply::Outcome,
    stub::{SocketFactory, Stub},
};
use crate::serial::{Item, ProtocolError};
use quorate_dial::{ByteStream, ClientTls, Dialer};
use quorate_ports::Secret;
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};
use zeroize::Zeroizing;

/// The further time for the greeting on a slow link or a busy node, as a multiple of the time in
/// which the connection opened.
const GREETING_ROUND_TRIPS: u32 = 4;

/// A JMX user and its password.
#[derive(Clone, Debug)]
pub struct Login {
    /// The user or role.
    pub user: String,
    /// Its password, in UTF-8.
    pub password: Secret,
}

/// A JMX port, and the way to reach it.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) dialer: Arc<dyn Dialer>,
    /// The host at which the dialer reaches the node.
    pub(crate) host: String,
    /// The address of every connection, as the node sees it.
    pub(crate) address: String,
    /// The registry's port.
    pub(crate) port: u16,
    /// The time for the registry's first answer. Another program on the port may never give one.
    pub(crate) greeting_timeout: Duration,
    /// If set, everything but the registry must be encrypted.
    pub(crate) tls: Option<ClientTls>,
    /// The names that are accepted in the node's certificate.
    pub(crate) tls_names: Vec<String>,
    pub(crate) login: Option<Login>,
}

impl Endpoint {
    /// Logs in with one attempt. Returns the server's connection object, and a channel to it if
    /// one is still open.
    pub(super) async fn log_in(
        &self,
        limit: Duration,
    ) -> Result<(Stub, Option<Channel>), SessionError> {
        // The JVM's agent leaves the registry plain by default, while Cassandra's own server
        // encrypts it. The lookup holds no secret.
        let (registry, is_encrypted) = match self.open_registry(None, limit).await {
            Err(SessionError::NeedsTls | SessionError::Closed) if self.tls.is_some() => {
                (self.open_registry(self.tls.as_ref(), limit).await?, true)
            }
            plain => (plain?, false),
        };
        let (server, mut registry) = call_for_stub(registry, Call::lookup()).await?;
        let shared =
            registry.take_if(|_| server.port == self.port && is_encrypted == self.tls.is_some());
        if let Some(registry) = registry {
            registry.close().await;
        }
        let channel = match (server.socket_factory, &self.tls, shared) {
            (SocketFactory::Plain, Some(_), _) => return Err(SessionError::NotEncrypted),
            (SocketFactory::Tls, None, _) => return Err(SessionError::NeedsTls),
            (_, _, Some(shared)) => shared,
            (_, _, None) => self.open_channel(server.port, limit).await?,
        };
        let login = self.login.as_ref().map(|Login { user, password }| {
            (user, Zeroizing::new(String::from_utf8_lossy(password.expose()).into_owned()))
        });
        let login = login.as_ref().map(|(user, password)| [user.as_str(), password]);
        let (connection, channel) =
            call_for_stub(channel, Call::new_client(&server.id, login)).await?;
        Ok((connection, channel.filter(|_| connection.port == server.port)))
    }

    /// Opens a channel to a stub's port. Only the settings decide about TLS, never the stub.
    pub(super) async fn open_channel(
        &self,
        port: u16,
        limit: Duration,
    ) -> Result<Channel, SessionError> {
        let stream = self.dialer.open(&self.host, (&self.address, port), limit).await;
        let stream = stream.map_err(|cause| SessionError::Server { port, cause })?;
        self.start_channel(stream, self.tls.as_ref()).await
    }

    async fn open_registry(
        &self,
        tls: Option<&ClientTls>,
        limit: Duration,
    ) -> Result<Channel, SessionError> {
        let dialed_at = Instant::now();
        let stream = self.dialer.open(&self.host, (&self.address, self.port), limit).await;
        let greeting_timeout = self.greeting_timeout + dialed_at.elapsed() * GREETING_ROUND_TRIPS;
        let start = self.start_channel(stream.map_err(SessionError::Registry)?, tls);
        // TLS is tried only after the port has reacted to a plain greeting.
        let limit = if tls.is_some() { limit } else { greeting_timeout };
        timeout(limit, start).await.map_err(|_| SessionError::TimedOut)?
    }

    async fn start_channel(
        &self,
        mut stream: Box<dyn ByteStream>,
        tls: Option<&ClientTls>,
    ) -> Result<Channel, SessionError> {
        if let Some(tls) = tls {
            // Boxed, because the state of TLS would make the future of every read large.
            stream = Box::pin(tls.wrap(stream, &self.tls_names)).await?;
        }
        Channel::handshake(stream).await
    }
}

/// Makes a call that returns a remote object, and never repeats it.
async fn call_for_stub(
    channel: Channel,
    call: Call,
) -> Result<(Stub, Option<Channel>), SessionError> {
    let no_stub = ProtocolError::Malformed("expected a remote object");
    let mut outcomes = Vec::new();
    let mut channel = channel.exchange(&[call], &mut outcomes).await?;
    match outcomes.pop().ok_or(SessionError::Closed)? {
        // Cassandra's registry listens before its server exists.
        Outcome::Returned { root: Item::Null, .. } => Err(SessionError::NotReady),
        Outcome::Returned { graph, root, id } => {
            if let Some(channel) = &mut channel {
                channel.acknowledge(&id);
            }
            Ok((Stub::read(&graph, root).ok_or(no_stub)?, channel))
        }
        // A port is open a moment before its object is exported.
        outcome if outcome.is_unknown_object() => Err(SessionError::NotReady),
        Outcome::Thrown(exception) if exception.has_class("java.rmi.NotBoundException") => {
            Err(SessionError::NotReady)
        }
        Outcome::Thrown(exception) if exception.is_denial() => {
            Err(SessionError::LoginRefused(exception))
        }
        Outcome::Thrown(exception) => Err(SessionError::LoginFailed(exception)),
        Outcome::Aborted => Err(no_stub.into()),
    }
}
