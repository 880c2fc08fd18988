//! An authenticated session with a server. Every channel opened over a session keeps it alive.
use crate::{
    config::{HostConfig, host_label},
    guarded_stream::StreamGuard,
    open_failures::OpenFailures,
    russh_handler::{ClientHandler, CloseReason},
    transport_fault::TransportFault,
};
use quorate_ports::TransportErrorKind;
use russh::{
    Channel, ChannelOpenFailure,
    client::{Handle, Msg},
};
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tokio::time::timeout;

/// A server that does not answer a channel request within this time counts as gone.
const CHANNEL_OPEN_TIMEOUT: Duration = Duration::from_secs(30);

/// A session that is logged in. It ends when it is dropped.
pub(crate) struct SshSession {
    /// The russh handle.
    pub(crate) handle: Handle<ClientHandler>,
    /// How the server was reached.
    pub(crate) config: HostConfig,
    /// Why it ended, when it has.
    pub(crate) close_reason: CloseReason,
    /// The server's reasons for failed connects.
    pub(crate) open_failures: OpenFailures,
    /// Set when the server stops answering. The session is not reused, and its users see it end.
    pub(crate) unresponsive: AtomicBool,
    /// Ends the session's task when dropped.
    pub(crate) _stream_guard: StreamGuard,
}

impl SshSession {
    /// The server's name in errors.
    pub(crate) fn name(&self) -> String {
        host_label(&self.config)
    }

    /// The user that is logged in.
    pub(crate) fn user(&self) -> &str {
        &self.config.user
    }

    /// Opens a channel for a command, or returns the server's reason for refusing. A server that
    /// does not answer is marked unresponsive. The caller must not cancel this: russh does not
    /// close a channel that nobody receives, and the server counts it for the rest of the session.
    ///
    /// # Errors
    /// The session ended, or the server is unresponsive.
    pub(crate) async fn open(
        &self,
    ) -> Result<Result<Channel<Msg>, ChannelOpenFailure>, TransportFault> {
        match timeout(CHANNEL_OPEN_TIMEOUT, self.handle.channel_open_session()).await {
            Ok(Ok(channel)) => Ok(Ok(channel)),
            Ok(Err(russh::Error::ChannelOpenFailure(reason))) => Ok(Err(reason)),
            Ok(Err(_)) => Err(self.disconnect_fault()),
            Err(_) => {
                self.unresponsive.store(true, Ordering::Release);
                Err(TransportFault::new(
                    TransportErrorKind::Disconnected,
                    format!(
                        "the SSH server did not open a session within {} s",
                        CHANNEL_OPEN_TIMEOUT.as_secs()
                    ),
                ))
            }
        }
    }

    /// Returns the server's reason for a connect that has just failed, if it is certain.
    /// `failures_before` is the count of failures when the attempt began.
    pub(crate) async fn connect_failure(&self, failures_before: u64) -> Option<String> {
        // russh wakes the opener before it calls the handler. A ping is answered after both.
        self.handle.send_ping().await.ok()?;
        self.open_failures.common_text_after(failures_before).filter(|text| !text.is_empty())
    }

    /// The fault of a session that ended.
    pub(crate) fn disconnect_fault(&self) -> TransportFault {
        let reason = self.close_reason.text();
        let why = if reason.is_empty() { String::new() } else { format!(": {reason}") };
        TransportFault::new(
            TransportErrorKind::Disconnected,
            format!("the SSH connection (user {}) ended{why}", self.user()),
        )
    }
}
