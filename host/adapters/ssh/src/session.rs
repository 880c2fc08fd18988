//! A session with a server: logged in, with nothing on it yet. Whatever is opened over a session
//! keeps it.
use crate::{
    client::{Client, Farewell},
    config::{HostConfig, name_of},
    fault::Fault,
    tether::Tether,
};
use quorate_ports::FaultKind;
use russh::{
    Channel, ChannelOpenFailure,
    client::{Handle, Msg},
};
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tokio::time::timeout;

/// A server that answers nothing for this long to a request for a channel is as good as gone.
const OPENS: Duration = Duration::from_secs(30);

/// A session that is logged in. It ends when it is dropped.
pub(crate) struct Session {
    /// russh's.
    pub(crate) handle: Handle<Client>,
    /// How the server was reached.
    pub(crate) config: HostConfig,
    /// Why it ended, when it has.
    pub(crate) farewell: Farewell,
    /// Set when it answers nothing: nobody takes it up again, and those who have it see it end.
    pub(crate) given_up: AtomicBool,
    /// Ends the session's task when dropped.
    pub(crate) _tether: Tether,
}

impl Session {
    /// The server's name in errors.
    pub(crate) fn name(&self) -> String {
        name_of(&self.config)
    }

    /// The user that is logged in.
    pub(crate) fn user(&self) -> &str {
        &self.config.user
    }

    /// Opens a channel for a command, or gives the server's reason not to. A server that answers
    /// nothing is given up. Whoever asks has to wait for the end: russh doesn't close what it opens
    /// for nobody, and the server counts it for as long as the session lasts.
    ///
    /// # Errors
    /// The session ended, or is given up.
    pub(crate) async fn open(&self) -> Result<Result<Channel<Msg>, ChannelOpenFailure>, Fault> {
        match timeout(OPENS, self.handle.channel_open_session()).await {
            Ok(Ok(channel)) => Ok(Ok(channel)),
            Ok(Err(russh::Error::ChannelOpenFailure(reason))) => Ok(Err(reason)),
            Ok(Err(_)) => Err(self.broken()),
            Err(_) => {
                self.given_up.store(true, Ordering::Release);
                Err(Fault::new(
                    FaultKind::Disconnected,
                    format!("the SSH server opened no session in {} s", OPENS.as_secs()),
                ))
            }
        }
    }

    /// The fault of a session that ended.
    pub(crate) fn broken(&self) -> Fault {
        let said = self.farewell.text();
        let why = if said.is_empty() { String::new() } else { format!(": {said}") };
        Fault::new(FaultKind::Disconnected, format!("the connection as {} ended{why}", self.user()))
    }
}
