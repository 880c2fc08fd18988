//! CQL and JMX through channels of the node's own SSH connection, so that no port needs opening.
use quorate_actions::SshTransport;
use quorate_dial::{ByteStream, DialError, DialFuture, Dialer};
use quorate_ports::{LoginTransport, TransportErrorKind};
use quorate_ssh::{TransportFault, TunnelError};
use std::{sync::Arc, time::Duration};

/// Returns the dialer that reaches each port through its node's SSH connection.
pub(crate) fn tunnel_dialer(ssh: &Arc<SshTransport>) -> Arc<dyn Dialer> {
    Arc::new(SshDialer(ssh.clone()))
}

struct SshDialer(Arc<SshTransport>);

impl Dialer for SshDialer {
    fn reach<'a>(&'a self, host: &'a str) -> DialFuture<'a, ()> {
        Box::pin(async move { self.0.connection(host).await.map(drop).map_err(ssh_lost) })
    }

    fn open<'a>(
        &'a self,
        host: &'a str,
        (name, port): (&'a str, u16),
        time_limit: Duration,
    ) -> DialFuture<'a> {
        Box::pin(async move {
            let connection = self.0.connection(host).await.map_err(ssh_lost)?;
            match connection.tunnel(name, port, time_limit).await {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn ByteStream>),
                Err(TunnelError::Disconnected(fault)) => Err(ssh_lost(fault)),
                Err(TunnelError::Prohibited(_)) => Err(DialError::Prohibited),
                Err(TunnelError::Refused) => Err(DialError::Refused),
                Err(TunnelError::Failed(reason)) => Err(DialError::Failed(reason)),
                Err(TunnelError::TimedOut) => Err(DialError::TimedOut),
            }
        })
    }

    fn candidate_hosts(
        &self,
        host: &str,
        mut candidates: Vec<String>,
        may_guess: bool,
    ) -> Vec<String> {
        candidates.extend(self.0.host_name(host));
        // Cassandra's stock `rpc_address`.
        candidates.extend(may_guess.then(|| "127.0.0.1".into()));
        candidates
    }
}

fn ssh_lost(fault: TransportFault) -> DialError {
    let is_refused =
        matches!(fault.kind, TransportErrorKind::HostKey | TransportErrorKind::Authentication);
    DialError::SshLost { message: fault.message, hint: fault.hint, is_refused }
}
