//! A shell on the operator's own machine, behind pipes: what a channel is to a node's.
use crate::remote::LOADER;
use bytes::{Bytes, BytesMut};
use quorate_ports::{BoxFuture, Exit, FaultKind};
use quorate_ssh::{Fault, Output};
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
const CHUNK: usize = 64 * 1024;

/// A shell and its pipes. Dropping it closes them, which ends what listens to nobody any more, and
/// only that.
pub(super) struct Process {
    child: Child,
    stdin: Option<ChildStdin>,
    /// Gives the input back where it has to stay open.
    sending: Option<BoxFuture<'static, Option<ChildStdin>>>,
    taken: Arc<AtomicU64>,
    stdout: Option<ChildStdout>,
    stderr: Option<ChildStderr>,
    exited: bool,
}

impl Process {
    /// A shell that waits for a script, in this directory, with these variables beside this
    /// process's own.
    ///
    /// # Errors
    /// It can't be started.
    pub(super) fn spawn(directory: &Path, environment: &[(String, String)]) -> Result<Self, Fault> {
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
            let message = format!("sh can't be started in {}: {error}", directory.display());
            Fault::new(FaultKind::Node, message)
        })?;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let taken = Arc::default();
        Ok(Self { child, stdin, sending: None, taken, stdout, stderr, exited: false })
    }

    /// Does this with the standard input, behind what is being sent; gives the input back where it
    /// stays open.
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

    /// Sends bytes. A shell that takes no more has ended, which shows in its outputs.
    pub(super) fn write(&mut self, bytes: Bytes) {
        let taken = self.taken.clone();
        self.queue(async move |mut stdin| {
            for part in bytes.chunks(CHUNK) {
                stdin.write_all(part).await.ok()?;
                taken.fetch_add(part.len() as u64, Ordering::Relaxed);
            }
            Some(stdin)
        });
    }

    /// Ends the standard input.
    pub(super) fn end(&mut self) {
        self.queue(async |_| None);
    }

    /// Waits until everything was sent.
    ///
    /// # Errors
    /// Nobody takes it any more.
    pub(super) async fn sent(&mut self) -> Result<(), Fault> {
        if let Some(sending) = &mut self.sending {
            self.stdin = sending.await;
            self.sending = None;
        }
        if self.stdin.is_some() { Ok(()) } else { Err(broken()) }
    }

    pub(super) fn is_sending(&self) -> bool {
        self.sending.is_some()
    }

    pub(super) fn taken(&self) -> u64 {
        self.taken.load(Ordering::Relaxed)
    }

    /// The next output. Nothing is lost when this is dropped before it is ready.
    ///
    /// # Errors
    /// Nobody knows how the shell ended.
    pub(super) async fn next(&mut self) -> Result<Output, Fault> {
        loop {
            tokio::select! {
                biased;
                bytes = read(&mut self.stdout), if self.stdout.is_some() => match bytes {
                    Some(bytes) => return Ok(Output::Stdout(bytes)),
                    None => self.stdout = None,
                },
                bytes = read(&mut self.stderr), if self.stderr.is_some() => match bytes {
                    Some(bytes) => return Ok(Output::Stderr(bytes)),
                    None => self.stderr = None,
                },
                kept = sent(&mut self.sending), if self.sending.is_some() => {
                    self.sending = None;
                    self.stdin = kept;
                }
                status = self.child.wait(), if !self.exited => {
                    self.exited = true;
                    return match status {
                        Ok(status) => Ok(Output::Exit(exit(status))),
                        Err(_) => Err(broken()),
                    };
                }
                else => return Ok(Output::Closed),
            }
        }
    }
}

/// The fault of a shell that ended too early.
pub(super) fn broken() -> Fault {
    Fault::new(FaultKind::Disconnected, "the shell on this machine ended without a word")
}

/// The next bytes of a pipe; `None` where it ended. Nothing is ready of one that isn't there.
async fn read(pipe: &mut Option<impl AsyncRead + Unpin>) -> Option<Bytes> {
    let Some(pipe) = pipe else { return std::future::pending().await };
    let mut buffer = BytesMut::with_capacity(CHUNK);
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

fn exit(status: ExitStatus) -> Exit {
    match (status.code(), status.signal()) {
        (Some(code), _) => Exit::Code(code),
        (None, signal) => Exit::Signal(signal.unwrap_or_default()),
    }
}
