//! A shell on the operator's machine, driven over pipes. The local counterpart of an SSH channel.
use crate::remote::LOADER;
use bytes::{Bytes, BytesMut};
use quorate_ports::{BoxFuture, Exit, TransportErrorKind};
use quorate_ssh::{ChannelOutput, TransportFault};
use std::{
    os::unix::process::ExitStatusExt,
    path::Path,
    process::{ExitStatus, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWriteExt},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command},
};

/// Bytes that are read or written at a time: what a pipe holds on Linux.
const CHUNK_BYTES: usize = 64 * 1024;

/// A shell and its pipes. Dropping it closes them, which ends only the processes that wait on them.
pub(super) struct LocalShell {
    child: Child,
    stdin: Option<ChildStdin>,
    /// The pending write. It returns the input if that must stay open.
    sending: Option<BoxFuture<'static, Option<ChildStdin>>>,
    bytes_sent: Arc<AtomicU64>,
    stdout: Option<ChildStdout>,
    stderr: Option<ChildStderr>,
    exited: bool,
}

impl LocalShell {
    /// Starts a shell that waits for a script, in `directory`, with `environment` added to this
    /// process's own.
    ///
    /// # Errors
    /// The shell cannot be started.
    pub(super) fn spawn(
        directory: &Path,
        environment: &[(String, String)],
    ) -> Result<Self, TransportFault> {
        let spawned = Command::new("sh")
            .env_remove(quorate_ports::CQL_PASSWORD_VARIABLE)
            .arg("-c")
            .arg(LOADER)
            .envs(environment.iter().map(|(name, value)| (name, value)))
            .current_dir(directory)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // Ctrl-C on the terminal is for quorate, which decides what it means.
            .process_group(0)
            .spawn();
        let mut child = spawned.map_err(|error| {
            let message = format!("cannot start sh in {}: {error}", directory.display());
            TransportFault::new(TransportErrorKind::Node, message)
        })?;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let bytes_sent = Arc::default();
        Ok(Self { child, stdin, sending: None, bytes_sent, stdout, stderr, exited: false })
    }

    /// Queues an operation on the standard input. `next` returns the input if it stays open.
    fn queue<F>(&mut self, next: impl FnOnce(ChildStdin) -> F + Send + 'static)
    where
        F: Future<Output = Option<ChildStdin>> + Send,
    {
        let (before, stdin) = (self.sending.take(), self.stdin.take());
        self.sending = Some(Box::pin(async move {
            let stdin = match before {
                Some(before) => before.await?,
                None => stdin?,
            };
            next(stdin).await
        }));
    }

    /// Queues bytes. A shell that accepts no more has ended, which its output shows.
    pub(super) fn write(&mut self, bytes: Bytes) {
        let taken = self.bytes_sent.clone();
        self.queue(async move |mut stdin| {
            for part in bytes.chunks(CHUNK_BYTES) {
                stdin.write_all(part).await.ok()?;
                taken.fetch_add(part.len() as u64, Ordering::Relaxed);
            }
            Some(stdin)
        });
    }

    /// Closes the standard input.
    pub(super) fn close_input(&mut self) {
        self.queue(async |_| None);
    }

    /// Waits until everything was sent.
    ///
    /// # Errors
    /// The input is closed.
    pub(super) async fn flush(&mut self) -> Result<(), TransportFault> {
        if let Some(sending) = &mut self.sending {
            self.stdin = sending.await;
            self.sending = None;
        }
        if self.stdin.is_some() { Ok(()) } else { Err(disconnect_fault()) }
    }

    pub(super) fn is_sending(&self) -> bool {
        self.sending.is_some()
    }

    pub(super) fn bytes_sent(&self) -> u64 {
        self.bytes_sent.load(Ordering::Relaxed)
    }

    /// Returns the next output. Cancel-safe.
    ///
    /// # Errors
    /// The shell's exit status cannot be read.
    pub(super) async fn next(&mut self) -> Result<ChannelOutput, TransportFault> {
        loop {
            tokio::select! {
                biased;
                bytes = read_chunk(&mut self.stdout), if self.stdout.is_some() => match bytes {
                    Some(bytes) => return Ok(ChannelOutput::Stdout(bytes)),
                    None => self.stdout = None,
                },
                bytes = read_chunk(&mut self.stderr), if self.stderr.is_some() => match bytes {
                    Some(bytes) => return Ok(ChannelOutput::Stderr(bytes)),
                    None => self.stderr = None,
                },
                stdin = sent(&mut self.sending), if self.sending.is_some() => {
                    self.sending = None;
                    self.stdin = stdin;
                }
                status = self.child.wait(), if !self.exited => {
                    self.exited = true;
                    return match status {
                        Ok(status) => Ok(ChannelOutput::Exit(to_exit(status))),
                        Err(_) => Err(disconnect_fault()),
                    };
                }
                else => return Ok(ChannelOutput::Closed),
            }
        }
    }
}

/// Returns the fault of a shell that ended too early.
pub(super) fn disconnect_fault() -> TransportFault {
    TransportFault::new(
        TransportErrorKind::Disconnected,
        "the shell on this machine ended without any output",
    )
}

/// Reads the next bytes of a pipe; `None` at its end. Never completes for an absent pipe.
async fn read_chunk(pipe: &mut Option<impl AsyncRead + Unpin>) -> Option<Bytes> {
    let Some(pipe) = pipe else { return std::future::pending().await };
    let mut buffer = BytesMut::with_capacity(CHUNK_BYTES);
    match pipe.read_buf(&mut buffer).await {
        Ok(read) if read > 0 => Some(buffer.freeze()),
        _ => None,
    }
}

async fn sent(sending: &mut Option<BoxFuture<'static, Option<ChildStdin>>>) -> Option<ChildStdin> {
    match sending {
        Some(sending) => sending.await,
        None => std::future::pending().await,
    }
}

fn to_exit(status: ExitStatus) -> Exit {
    match (status.code(), status.signal()) {
        (Some(code), _) => Exit::Code(code),
        (None, signal) => Exit::Signal(signal.unwrap_or_default()),
    }
}
