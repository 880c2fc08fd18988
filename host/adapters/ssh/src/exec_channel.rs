//! An SSH channel that runs one command: writes its standard input, and reads its output and exit
//! status.
use crate::{
    session_handle::SshSession,
    transport_fault::{TransportFault, one_line},
};
use bytes::Bytes;
use quorate_ports::{BoxFuture, Exit, TransportErrorKind};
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
const PACKET_BYTES: usize = 32 * 1024;

/// Time for a command to end by itself after its channel is dropped.
const CLOSE_GRACE: Duration = Duration::from_secs(1);

/// A command that runs on a host. Dropping this closes the channel, which ends the processes that
/// listen to it there.
pub struct ExecChannel {
    /// None once the other end has closed the channel.
    reader: Option<ChannelReadHalf>,
    writer: Arc<ChannelWriteHalf<Msg>>,
    sending: Option<BoxFuture<'static, Result<(), russh::Error>>>,
    bytes_sent: Arc<AtomicU64>,
    permits: Vec<OwnedSemaphorePermit>,
    session: Arc<SshSession>,
}

/// An event read from a channel.
#[derive(Debug, PartialEq, Eq)]
pub enum ChannelOutput {
    /// Bytes of standard output.
    Stdout(Bytes),
    /// Bytes of standard error.
    Stderr(Bytes),
    /// The command has ended. Output may still follow.
    Exit(Exit),
    /// Nothing follows: the other end closed the channel.
    Closed,
}

impl ExecChannel {
    /// Wraps a channel that russh opened and requests `command`. The permits are released when the
    /// channel is closed.
    pub(crate) fn new(
        channel: russh::Channel<Msg>,
        command: &str,
        session: Arc<SshSession>,
        permits: Vec<OwnedSemaphorePermit>,
    ) -> Self {
        let (reader, writer) = channel.split();
        let writer = Arc::new(writer);
        let mut channel = Self {
            reader: Some(reader),
            writer: writer.clone(),
            sending: None,
            bytes_sent: Arc::default(),
            permits,
            session,
        };
        let command = command.to_owned();
        channel.queue(async move { writer.exec(true, command).await });
        channel
    }

    /// Queues an operation after the pending ones.
    fn queue(&mut self, next: impl Future<Output = Result<(), russh::Error>> + Send + 'static) {
        let before = self.sending.take();
        self.sending = Some(Box::pin(async move {
            if let Some(before) = before {
                before.await?;
            }
            next.await
        }));
    }

    /// Queues bytes for the command's standard input, without waiting. They are sent while
    /// [`ExecChannel::next`] or [`ExecChannel::flush`] is awaited.
    pub fn write(&mut self, mut bytes: Bytes) {
        let (writer, taken) = (self.writer.clone(), self.bytes_sent.clone());
        self.queue(async move {
            while !bytes.is_empty() {
                let part = bytes.split_to(bytes.len().min(PACKET_BYTES));
                let length = part.len() as u64;
                writer.data_bytes(part).await?;
                taken.fetch_add(length, Ordering::Relaxed);
            }
            Ok(())
        });
    }

    /// Closes the command's standard input after the queued bytes.
    pub fn close_input(&mut self) {
        let writer = self.writer.clone();
        self.queue(async move { writer.eof().await });
    }

    /// Waits until everything was sent. Cancel-safe.
    ///
    /// # Errors
    /// The channel is closed.
    pub async fn flush(&mut self) -> Result<(), TransportFault> {
        let Some(sending) = &mut self.sending else { return Ok(()) };
        let sent = sending.await;
        self.sending = None;
        sent.map_err(|_| self.disconnect_fault())
    }

    /// Whether something is still queued for sending.
    pub fn is_sending(&self) -> bool {
        self.sending.is_some()
    }

    /// Returns the bytes of standard input that the other end has accepted so far.
    pub fn bytes_sent(&self) -> u64 {
        self.bytes_sent.load(Ordering::Relaxed)
    }

    /// Returns the next output. Cancel-safe.
    ///
    /// # Errors
    /// The connection ended, the server refused to run anything, or it reported an unknown signal.
    pub async fn next(&mut self) -> Result<ChannelOutput, TransportFault> {
        loop {
            let Some(reader) = &mut self.reader else { return Err(self.disconnect_fault()) };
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
                return Err(self.disconnect_fault());
            };
            return Ok(match message {
                ChannelMsg::Data { data } => ChannelOutput::Stdout(data),
                ChannelMsg::ExtendedData { data, ext: 1 } => ChannelOutput::Stderr(data),
                ChannelMsg::ExitStatus { exit_status } => {
                    ChannelOutput::Exit(Exit::Code(i32::try_from(exit_status).unwrap_or(i32::MAX)))
                }
                ChannelMsg::ExitSignal { signal_name, .. } => {
                    ChannelOutput::Exit(Exit::Signal(signal_number(&signal_name)?))
                }
                ChannelMsg::Close => {
                    self.reader = None;
                    ChannelOutput::Closed
                }
                ChannelMsg::Failure => {
                    return Err(TransportFault::new(
                        TransportErrorKind::Node,
                        format!(
                            "the SSH server refuses to run commands for {}",
                            self.session.user()
                        ),
                    )
                    .hint(
                        "check sshd_config for ForceCommand, authorized_keys for a restricted \
                         key, and that the account may run commands",
                    ));
                }
                _ => continue,
            });
        }
    }

    /// Whether the connection has no free permit, so that somebody may be waiting for this
    /// channel's.
    pub fn is_contended(&self) -> bool {
        self.permits.iter().any(|permit| permit.semaphore().available_permits() == 0)
    }

    /// Returns the fault of a channel that ended too early, which is that of its connection.
    pub fn disconnect_fault(&self) -> TransportFault {
        self.session.disconnect_fault()
    }

    /// The user that is logged in.
    pub fn user(&self) -> &str {
        self.session.user()
    }
}

impl Drop for ExecChannel {
    fn drop(&mut self) {
        let Some(mut reader) = self.reader.take() else { return };
        let writer = self.writer.clone();
        let permits = std::mem::take(&mut self.permits);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            // The task ends with the session at the latest, and the session ends with its
            // `StreamGuard`.
            runtime.spawn(async move {
                // If this end closes a channel first, russh keeps its state for the rest of the
                // session. So wait for the other end: most commands end with their input. An error
                // means that the session has ended, and the channel with it.
                let ends = async {
                    let _ = writer.eof().await;
                    while !matches!(reader.wait().await, None | Some(ChannelMsg::Close)) {}
                };
                if timeout(CLOSE_GRACE, ends).await.is_err() {
                    // russh's loop may be blocked on the reader, and sending waits for that loop.
                    drop(reader);
                    let _ = writer.close().await;
                }
                drop(permits);
            });
        }
    }
}

/// The number of a signal's name (RFC 4254, 6.10, and Linux).
fn signal_number(signal: &Sig) -> Result<i32, TransportFault> {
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
                return Err(TransportFault::new(
                    TransportErrorKind::Node,
                    format!(
                        "the remote command was killed by an unknown signal: {}",
                        one_line(name)
                    ),
                ));
            }
        },
    })
}
