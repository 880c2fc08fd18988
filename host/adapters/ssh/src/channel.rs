//! A channel of a session: a command runs at its other end; bytes go in, and bytes come out.
use crate::{
    fault::{Fault, one_line},
    session::Session,
};
use bytes::Bytes;
use quorate_ports::{BoxFuture, Exit, FaultKind};
use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Sig, client::Msg};
use std::{
    future::Future,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{sync::OwnedSemaphorePermit, time::timeout};

/// Bytes that are sent at a time: a packet of sshd's.
const PART: usize = 32 * 1024;

/// A command whose channel is closed has so long to end by itself.
const ENDS: Duration = Duration::from_secs(1);

/// A command that runs on a host. Dropping this closes its channel, which ends what listens to it
/// there.
pub struct Channel {
    /// None once the other end has closed the channel.
    reader: Option<ChannelReadHalf>,
    writer: Arc<ChannelWriteHalf<Msg>>,
    sending: Option<BoxFuture<'static, Result<(), russh::Error>>>,
    taken: Arc<AtomicU64>,
    turns: Vec<OwnedSemaphorePermit>,
    session: Arc<Session>,
}

/// What comes out of a channel.
#[derive(Debug, PartialEq, Eq)]
pub enum Output {
    /// Bytes of standard output.
    Stdout(Bytes),
    /// Bytes of standard error.
    Stderr(Bytes),
    /// The command has ended. Output may still follow.
    Exit(Exit),
    /// Nothing follows: the other end closed the channel.
    Closed,
}

impl Channel {
    /// Over what russh opened. The turns are given back when the channel is closed.
    pub(crate) fn new(
        channel: russh::Channel<Msg>,
        command: &str,
        session: Arc<Session>,
        turns: Vec<OwnedSemaphorePermit>,
    ) -> Self {
        let (reader, writer) = channel.split();
        let writer = Arc::new(writer);
        let mut channel = Self {
            reader: Some(reader),
            writer: writer.clone(),
            sending: None,
            taken: Arc::default(),
            turns,
            session,
        };
        let command = command.to_owned();
        channel.queue(async move { writer.exec(true, command).await });
        channel
    }

    /// Sends this, behind what is being sent.
    fn queue(&mut self, next: impl Future<Output = Result<(), russh::Error>> + Send + 'static) {
        let before = self.sending.take();
        self.sending = Some(Box::pin(async move {
            if let Some(before) = before {
                before.await?;
            }
            next.await
        }));
    }

    /// Sends bytes to the command's standard input. Nothing is awaited here: sending goes on while
    /// [`Channel::next`] or [`Channel::sent`] is awaited.
    pub fn write(&mut self, mut bytes: Bytes) {
        let (writer, taken) = (self.writer.clone(), self.taken.clone());
        self.queue(async move {
            while !bytes.is_empty() {
                let part = bytes.split_to(bytes.len().min(PART));
                let length = part.len() as u64;
                writer.data_bytes(part).await?;
                taken.fetch_add(length, Ordering::Relaxed);
            }
            Ok(())
        });
    }

    /// Ends the command's standard input, behind what is being sent.
    pub fn end(&mut self) {
        let writer = self.writer.clone();
        self.queue(async move { writer.eof().await });
    }

    /// Waits until everything was sent. Nothing is lost when this is dropped before it is ready.
    ///
    /// # Errors
    /// Nobody takes it any more.
    pub async fn sent(&mut self) -> Result<(), Fault> {
        let Some(sending) = &mut self.sending else { return Ok(()) };
        let sent = sending.await;
        self.sending = None;
        sent.map_err(|_| self.broken())
    }

    /// Whether not everything was sent yet.
    pub fn is_sending(&self) -> bool {
        self.sending.is_some()
    }

    /// Bytes of the standard input that the other end had room for so far.
    pub fn taken(&self) -> u64 {
        self.taken.load(Ordering::Relaxed)
    }

    /// The next output. Nothing is lost when this is dropped before it is ready.
    ///
    /// # Errors
    /// The connection ended, the server refused to run anything, or it told what can't be
    /// understood.
    pub async fn next(&mut self) -> Result<Output, Fault> {
        loop {
            let Some(reader) = &mut self.reader else { return Err(self.broken()) };
            let message = match &mut self.sending {
                Some(sending) => tokio::select! {
                    biased;
                    message = reader.wait() => message,
                    // A failure shows in the reader as well, with what there was to read before it.
                    _ = sending => {
                        self.sending = None;
                        continue;
                    }
                },
                None => reader.wait().await,
            };
            let Some(message) = message else {
                self.reader = None;
                return Err(self.broken());
            };
            return Ok(match message {
                ChannelMsg::Data { data } => Output::Stdout(data),
                ChannelMsg::ExtendedData { data, ext: 1 } => Output::Stderr(data),
                ChannelMsg::ExitStatus { exit_status } => {
                    Output::Exit(Exit::Code(i32::try_from(exit_status).unwrap_or(i32::MAX)))
                }
                ChannelMsg::ExitSignal { signal_name, .. } => {
                    Output::Exit(Exit::Signal(number(&signal_name)?))
                }
                ChannelMsg::Close => {
                    self.reader = None;
                    Output::Closed
                }
                ChannelMsg::Failure => {
                    return Err(Fault::new(
                        FaultKind::Node,
                        format!("the SSH server refuses to run commands for {}", self.session.user()),
                    )
                    .hint("look for ForceCommand, a restricted key in authorized_keys, or a no-command account"));
                }
                _ => continue,
            });
        }
    }

    /// Whether somebody may be waiting for its place among the channels of the connection.
    pub fn is_awaited(&self) -> bool {
        self.turns.iter().any(|turn| turn.semaphore().available_permits() == 0)
    }

    /// The fault of a channel that ended too early: that of the connection.
    pub fn broken(&self) -> Fault {
        self.session.broken()
    }

    /// The user that is logged in.
    pub fn user(&self) -> &str {
        self.session.user()
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        let Some(mut reader) = self.reader.take() else { return };
        let writer = self.writer.clone();
        let turns = std::mem::take(&mut self.turns);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            // Ends with the session at the latest, which its tether ends.
            runtime.spawn(async move {
                // russh keeps what it has of a channel that this end closed first, for as long as
                // the session lasts. Most commands end with their input. An error means that the
                // session has ended, and the channel with it.
                let ends = async {
                    let _ = writer.eof().await;
                    while !matches!(reader.wait().await, None | Some(ChannelMsg::Close)) {}
                };
                if timeout(ENDS, ends).await.is_err() {
                    // russh's loop may wait for it, and what is sent for that loop.
                    drop(reader);
                    let _ = writer.close().await;
                }
                drop(turns);
            });
        }
    }
}

/// The number of a signal's name (RFC 4254, 6.10, and Linux).
fn number(signal: &Sig) -> Result<i32, Fault> {
    Ok(match signal {
        Sig::HUP => 1,
        Sig::INT => 2,
        Sig::QUIT => 3,
        Sig::ILL => 4,
        Sig::ABRT => 6,
        Sig::FPE => 8,
        Sig::KILL => 9,
        Sig::USR1 => 10,
        Sig::SEGV => 11,
        Sig::PIPE => 13,
        Sig::ALRM => 14,
        Sig::TERM => 15,
        Sig::Custom(name) => match name.split('@').next().unwrap_or_default() {
            "TRAP" => 5,
            "BUS" => 7,
            "USR2" => 12,
            "XCPU" => 24,
            "XFSZ" => 25,
            "SYS" => 31,
            _ => {
                return Err(Fault::new(
                    FaultKind::Node,
                    format!("ended by a signal that is not known: {}", one_line(name)),
                ));
            }
        },
    })
}
