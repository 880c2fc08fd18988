//! One connection to a host, and what is opened over it, each in its turn.
use crate::{
    channel::Channel,
    detached::detached,
    fault::{Fault, TIMED_OUT, one_line},
    proxied::Through,
    session::Session,
};
use quorate_ports::FaultKind;
use russh::ChannelOpenFailure;
use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{sleep, timeout},
};

/// Channels at a time: sshd's `MaxSessions` is 10 unless set.
const CHANNELS: usize = 8;
/// A server that opens fewer is waited for while others of these are open, for so long.
const OTHERS: Duration = Duration::from_secs(60);
/// Of these, channels that stay for long: the others are left to those that don't.
const LONG: usize = 6;

/// A connection to a host, logged in. It ends when it is dropped, with the last channel that was
/// opened over it.
pub struct Connection {
    session: Arc<Session>,
    channels: Arc<Semaphore>,
    long: Arc<Semaphore>,
    /// Never used up: its permits that are taken are the channels that are open.
    open: Arc<Semaphore>,
}

/// How long a channel will be needed, which decides how many there may be of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stay {
    /// For a moment: eight channels at a time, whatever their kind.
    Brief,
    /// For hours, perhaps: six of these eight.
    Long,
}

/// Why a host opened no tunnel.
#[derive(Debug)]
pub enum NotForwarded {
    /// Its sshd forbids that; in the server's words.
    Prohibited(String),
    /// The host couldn't connect; in the server's words.
    Failed(String),
    /// The host gave no answer in time.
    TimedOut,
    /// The connection to the host ended.
    Broken(Fault),
}

impl Connection {
    /// Over a session that nobody else has.
    pub(crate) fn new(session: Session) -> Self {
        Self {
            session: Arc::new(session),
            channels: Arc::new(Semaphore::new(CHANNELS)),
            long: Arc::new(Semaphore::new(LONG)),
            open: Arc::new(Semaphore::new(2 * CHANNELS)),
        }
    }

    /// The host's name in errors: `user@name:port`.
    pub(crate) fn name(&self) -> String {
        self.session.name()
    }

    /// Whether more can be opened over it.
    pub(crate) fn is_usable(&self) -> bool {
        !self.session.handle.is_closed() && !self.session.given_up.load(Ordering::Acquire)
    }

    /// Opens a channel and gives it this command for the host's login shell, waiting for the
    /// channel's turn.
    ///
    /// # Errors
    /// The connection ended, or the server opens no channel.
    pub async fn exec(&self, command: &str, stay: Stay) -> Result<Channel, Fault> {
        let mut turns: Vec<OwnedSemaphorePermit> = Vec::with_capacity(2);
        if stay == Stay::Long {
            turns.extend(self.long.clone().acquire_owned().await.ok());
        }
        turns.extend(self.channels.clone().acquire_owned().await.ok());
        let (began, mut refusals) = (Instant::now(), 0);
        loop {
            // It may have been given up while this waited.
            if !self.is_usable() {
                return Err(self.session.broken());
            }
            let open = open(self.session.clone(), command.to_owned(), turns, self.open.clone());
            let reason = match detached(open).await? {
                Ok(channel) => return Ok(channel),
                Err(refused) => {
                    turns = refused.turns;
                    refused.reason
                }
            };
            // A channel that was just closed here may still count there (MaxSessions), and the
            // server may open no more than are open already.
            let others = self.open.available_permits() < 2 * CHANNELS;
            let waits = refusals < 5 || others && began.elapsed() < OTHERS;
            if !waits || !transient(&reason) {
                return Err(refused(&self.session, &reason));
            }
            refusals += 1;
            sleep(Duration::from_millis(50 << refusals.min(5))).await;
        }
    }

    /// A stream from this host to a port; `within` is for the whole of it. sshd's `MaxSessions`
    /// doesn't count these, so that none waits for its turn.
    ///
    /// # Errors
    /// The host doesn't forward, or can't connect.
    pub async fn tunnel(
        &self,
        host: &str,
        port: u16,
        within: Duration,
    ) -> Result<impl AsyncRead + AsyncWrite + Unpin + Send + use<>, NotForwarded> {
        let (session, name) = (self.session.clone(), host.to_owned());
        // As with a channel for a command: a stream that comes too late has to be closed.
        let open = detached(async move {
            let handle = &session.handle;
            let channel =
                handle.channel_open_direct_tcpip(name, port.into(), "127.0.0.1", 0).await?;
            Ok(Through::new(channel, session))
        });
        let opened = timeout(within, open).await.map_err(|_| NotForwarded::TimedOut)?;
        opened.map_err(|error| match error {
            russh::Error::ChannelOpenFailure(
                reason @ ChannelOpenFailure::AdministrativelyProhibited,
            ) => NotForwarded::Prohibited(reason.description().into()),
            russh::Error::ChannelOpenFailure(reason) => {
                NotForwarded::Failed(one_line(reason.description()))
            }
            _ => NotForwarded::Broken(self.session.broken()),
        })
    }

    /// A [tunnel](Self::tunnel) from this host, a jump host, to another one.
    ///
    /// # Errors
    /// The jump host doesn't forward, or can't connect to the other one.
    pub async fn forward(
        &self,
        host: &str,
        port: u16,
        within: Duration,
    ) -> Result<impl AsyncRead + AsyncWrite + Unpin + Send + use<>, Fault> {
        let unreachable = |message| Fault::new(FaultKind::Unreachable, message);
        let jump = self.name();
        self.tunnel(host, port, within).await.map_err(|refused| match refused {
            NotForwarded::Prohibited(why) => Fault::new(
                FaultKind::Configuration,
                format!("the jump host {jump} does not forward to {host}:{port}: {why}"),
            )
            .hint("its sshd needs AllowTcpForwarding yes, and PermitOpen must allow the node"),
            NotForwarded::Failed(why) => unreachable(format!(
                "the jump host {jump} can't connect to {host}:{port}: {why}"
            ))
            .hint("the name is looked up by the jump host, and its firewall counts: try ssh there"),
            NotForwarded::Broken(fault) => fault,
            NotForwarded::TimedOut => unreachable(format!(
                "{TIMED_OUT} through the jump host {jump} from {host}:{port} within {} s",
                within.as_secs()
            ))
            .hint("is the host up, and does a firewall between the two let the port through?"),
        })
    }

    /// How many channels the server opens at a time, counted up to as many as are used.
    ///
    /// # Errors
    /// The connection ended.
    pub async fn sessions(&self) -> Result<u32, Fault> {
        let session = self.session.clone();
        detached(async move {
            let (mut open, mut refused) = (Vec::new(), false);
            let counted = loop {
                if open.len() == CHANNELS {
                    break Ok(());
                }
                match session.open().await {
                    Ok(Ok(channel)) => open.push(channel),
                    // A channel that was just closed here may still count there.
                    Ok(Err(_)) if !refused => {
                        refused = true;
                        sleep(Duration::from_millis(100)).await;
                    }
                    Ok(Err(_)) => break Ok(()),
                    Err(fault) => break Err(fault),
                }
            };
            let count = open.len() as u32;
            for channel in open {
                // An error means that the session has ended, and the channel with it.
                let _ = channel.close().await;
            }
            counted.map(|()| count)
        })
        .await
    }
}

/// A channel that the server didn't open, and the turns that it had.
struct Refused {
    reason: ChannelOpenFailure,
    turns: Vec<OwnedSemaphorePermit>,
}

/// Opens a channel that has its turns, once. Like [`Session::open`], this has to come to its end.
async fn open(
    session: Arc<Session>,
    command: String,
    mut turns: Vec<OwnedSemaphorePermit>,
    opened: Arc<Semaphore>,
) -> Result<Result<Channel, Refused>, Fault> {
    Ok(match session.open().await? {
        Ok(channel) => {
            turns.extend(opened.try_acquire_owned());
            Ok(Channel::new(channel, &command, session, turns))
        }
        Err(reason) => Err(Refused { reason, turns }),
    })
}

fn refused(session: &Session, reason: &ChannelOpenFailure) -> Fault {
    Fault::new(
        FaultKind::Node,
        format!(
            "the SSH server opens no session for {}: {}",
            session.user(),
            reason.description()
        ),
    )
    .hint("sshd's MaxSessions should be 10 (its default) or more, and the account must be allowed to run commands")
}

fn transient(reason: &ChannelOpenFailure) -> bool {
    matches!(
        reason,
        ChannelOpenFailure::ConnectFailed
            | ChannelOpenFailure::ResourceShortage
            | ChannelOpenFailure::AdministrativelyProhibited
    )
}
