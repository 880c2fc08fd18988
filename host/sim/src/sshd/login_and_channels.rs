//! One SSH connection: who may log in, and what its channels may ask for.
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use russh::keys::PublicKey;
use russh::server::{
    Auth, ChannelOpenHandle, Handler, Msg, PublicKeyOffer, Session, VerifiedPublicKey,
};
use russh::{Channel, ChannelId, ChannelOpenFailure};

use super::channel_state::{PendingChannel, SessionSlot};
use super::{SshdShared, shell_exec};
use crate::cql::PORT;
use crate::jmx::{JmxFault, REGISTRY_PORT};

pub(super) struct SessionHandler {
    shared: Arc<SshdShared>,
    node: usize,
    session_count: Arc<AtomicUsize>,
    pending_channels: HashMap<ChannelId, PendingChannel>,
}

impl SessionHandler {
    pub(super) fn new(shared: Arc<SshdShared>, node: usize) -> Self {
        Self { shared, node, session_count: Arc::default(), pending_channels: HashMap::new() }
    }

    fn check_key(&self, user: &str, key: &PublicKey) -> Auth {
        if user == self.shared.world.spec.ssh_user
            && key.key_data() == self.shared.client_key.key_data()
        {
            Auth::Accept
        } else {
            Auth::reject()
        }
    }

    /// Returns the injected failure of a tunnel to this port.
    fn tunnel_failure(&self, port: u32) -> Option<ChannelOpenFailure> {
        let prohibited = Some(ChannelOpenFailure::AdministrativelyProhibited);
        self.shared.world.with_access(self.node, |access| match access.jmx.fault {
            _ if access.refuses_tunnels => prohibited,
            _ if port == u32::from(PORT) => None,
            Some(JmxFault::SecondPortProhibited) if port != u32::from(REGISTRY_PORT) => prohibited,
            Some(JmxFault::TunnelsFail) => Some(connect_failure("Too many open files")),
            _ => None,
        })
    }

    async fn run(
        &mut self,
        id: ChannelId,
        command: Option<&[u8]>,
        session: &mut Session,
    ) -> Result<(), russh::Error> {
        let Some(opened) = self.pending_channels.remove(&id) else {
            return session.channel_failure(id);
        };
        let shown = command.map_or_else(
            || "(shell)".to_owned(),
            |command| String::from_utf8_lossy(command).into_owned(),
        );
        self.shared.world.with_access(self.node, |desk| desk.record_command(shown));
        let environment = opened.environment.clone();
        match shell_exec::spawn(&self.shared, self.node, command, environment).await {
            Ok(child) => {
                session.channel_success(id)?;
                tokio::spawn(shell_exec::serve(child, opened, session.handle()));
                Ok(())
            }
            Err(_) => session.channel_failure(id),
        }
    }
}

/// Returns `SSH_OPEN_CONNECT_FAILED` with the system's reason, as OpenSSH sends it.
fn connect_failure(reason: &str) -> ChannelOpenFailure {
    ChannelOpenFailure::Other { code: 2, reason: reason.to_owned() }
}

impl Handler for SessionHandler {
    type Error = russh::Error;

    async fn auth_publickey_offered(
        &mut self,
        user: &str,
        offer: PublicKeyOffer<'_>,
    ) -> Result<Auth, Self::Error> {
        Ok(self.check_key(user, offer.public_key))
    }

    async fn auth_publickey(
        &mut self,
        user: &str,
        key: VerifiedPublicKey<'_>,
    ) -> Result<Auth, Self::Error> {
        Ok(self.check_key(user, key.public_key))
    }

    async fn auth_password(&mut self, user: &str, password: &str) -> Result<Auth, Self::Error> {
        let spec = &self.shared.world.spec;
        let right = user == spec.ssh_user && spec.ssh_password.as_deref() == Some(password);
        Ok(if right { Auth::Accept } else { Auth::reject() })
    }

    async fn channel_open_session(
        &mut self,
        channel: Channel<Msg>,
        reply: ChannelOpenHandle,
        _session: &mut Session,
    ) -> Result<(), Self::Error> {
        let slot = SessionSlot(Arc::clone(&self.session_count));
        if self.session_count.fetch_add(1, Ordering::Relaxed) >= self.shared.world.spec.max_sessions
        {
            // What sshd answers beyond MaxSessions.
            reply.reject(ChannelOpenFailure::ConnectFailed).await;
            return Ok(());
        }
        self.pending_channels
            .insert(channel.id(), PendingChannel { channel, environment: Vec::new(), slot });
        reply.accept().await;
        Ok(())
    }

    async fn channel_open_direct_tcpip(
        &mut self,
        channel: Channel<Msg>,
        host: &str,
        port: u32,
        _originator_address: &str,
        _originator_port: u32,
        reply: ChannelOpenHandle,
        _session: &mut Session,
    ) -> Result<(), Self::Error> {
        // As with sshd, a tunnel doesn't count towards MaxSessions.
        if let Some(failure) = self.tunnel_failure(port) {
            reply.reject(failure).await;
        } else if port == u32::from(PORT)
            && let Some(connection) = self.shared.cql.connect_from(self.node, host)
        {
            reply.accept().await;
            tokio::spawn(connection.serve(channel.into_stream()));
        } else if let Some((connection, ended)) =
            self.shared.jmx.connect_from(self.node, host, port)
        {
            reply.accept().await;
            tokio::spawn(connection.serve(channel.into_stream(), ended));
        } else {
            reply.reject(connect_failure("Connection refused")).await;
        }
        Ok(())
    }

    async fn channel_close(
        &mut self,
        channel: ChannelId,
        _session: &mut Session,
    ) -> Result<(), Self::Error> {
        self.pending_channels.remove(&channel);
        Ok(())
    }

    async fn env_request(
        &mut self,
        channel: ChannelId,
        name: &str,
        value: &str,
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        // The usual AcceptEnv.
        let accepted = name == "LANG" || name.starts_with("LC_");
        match self.pending_channels.get_mut(&channel) {
            Some(opened) if accepted => {
                opened.environment.push((name.to_owned(), value.to_owned()));
                session.channel_success(channel)
            }
            _ => session.channel_failure(channel),
        }
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        data: &[u8],
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        self.run(channel, Some(data), session).await
    }

    async fn shell_request(
        &mut self,
        channel: ChannelId,
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        self.run(channel, None, session).await
    }

    async fn pty_request(
        &mut self,
        channel: ChannelId,
        _term: &str,
        _columns: u32,
        _rows: u32,
        _width: u32,
        _height: u32,
        _modes: &[(russh::Pty, u32)],
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        session.channel_failure(channel)
    }

    async fn subsystem_request(
        &mut self,
        channel: ChannelId,
        _name: &str,
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        session.channel_failure(channel)
    }
}
