//! A shell that runs our scripts: on a node over an SSH channel, or locally over pipes. Sends
//! scripts and returns their output without the login's noise.
mod end_marks;
mod local_shell;

use crate::{
    remote::{GREETING_MARK, QUERY_LIBRARY, Script},
    sudo::SudoOptions,
};
use bytes::Bytes;
use end_marks::EndMarks;
use local_shell::LocalShell;
use quorate_ports::{Exit, TransportErrorKind};
use quorate_ssh::{ChannelOutput, ExecChannel, TransportFault, one_line};
use std::{
    collections::{HashSet, VecDeque},
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::timeout;

/// Limit for output before the mark. Only a login shell's start-up files print there; more than
/// this is something else.
const MAX_NOISE_BYTES: usize = 64 * 1024;
/// A shell that holds so many long texts in its memory is not reused.
const MAX_KEPT_TEXTS: usize = 32;
/// How long the end mark of standard error may follow that of standard output. After that, the
/// shell is ended, which ends the stream too.
const STDERR_MARK_WAIT: Duration = Duration::from_millis(500);

/// A shell that waits for a script, or runs one. Dropping it closes the link, which ends the
/// script.
pub(crate) struct Shell {
    link: ShellLink,
    stdout: MarkFilter,
    stderr: MarkFilter,
    /// Standard error received before the mark, for scripts that do not mark that stream.
    early_stderr: Vec<u8>,
    mark: String,
    /// The shell has received the library of its scripts.
    has_library: bool,
    /// The variables in which it keeps the long parts of earlier scripts.
    kept_texts: HashSet<String>,
    /// Set if the shell stays after its query.
    end_marks: Option<Box<EndMarks>>,
    /// Output that was received and not yet returned.
    pending: VecDeque<ChannelOutput>,
    opened: Instant,
    is_input_closed: bool,
}

/// The link that carries bytes to a shell and back.
enum ShellLink {
    /// A channel to a node, and the sudo settings used there.
    Remote(ExecChannel, Option<Arc<SudoOptions>>),
    /// Pipes to a shell on the operator's machine.
    Local(Box<LocalShell>),
}

/// The standard input that follows a script's own text.
pub(crate) enum ScriptInput {
    /// Nothing, and the stream stays open. Its end tells the script that nobody listens any more.
    Open,
    /// These bytes, whose number the script knows. The stream stays open.
    Counted(Bytes),
    /// These bytes, then the end.
    Bytes(Bytes),
}

/// Holds a stream back until the script's mark, a line of its own, was seen.
#[derive(Debug, Default)]
struct MarkFilter {
    mark: Vec<u8>,
    buffered: Vec<u8>,
    mark_seen: bool,
}

impl MarkFilter {
    fn new(mark: Option<&str>) -> Self {
        let mark = mark.map(|mark| format!("{mark}\n").into_bytes());
        Self { mark_seen: mark.is_none(), mark: mark.unwrap_or_default(), buffered: Vec::new() }
    }

    /// Returns the part of `bytes` that follows the mark.
    fn filter(&mut self, bytes: Bytes) -> Option<Bytes> {
        if self.mark_seen {
            return Some(bytes);
        }
        let from = self.buffered.len().saturating_sub(self.mark.len());
        self.buffered.extend_from_slice(&bytes);
        let found =
            self.buffered[from..].windows(self.mark.len()).position(|window| window == self.mark);
        let end = from + found? + self.mark.len();
        self.mark_seen = true;
        let rest = std::mem::take(&mut self.buffered).split_off(end);
        (!rest.is_empty()).then(|| rest.into())
    }
}

impl Shell {
    /// Wraps a channel whose login shell was given the loader, with or without sudo.
    pub(crate) fn remote(channel: ExecChannel, sudo: Option<Arc<SudoOptions>>) -> Self {
        Self::new(ShellLink::Remote(channel, sudo))
    }

    /// Starts a shell on the operator's machine, in `directory`, with `environment` added to this
    /// process's own.
    ///
    /// # Errors
    /// The shell cannot be started.
    pub(crate) fn local(
        directory: &Path,
        environment: &[(String, String)],
    ) -> Result<Self, TransportFault> {
        Ok(Self::new(ShellLink::Local(Box::new(LocalShell::spawn(directory, environment)?))))
    }

    /// The shell greets first. A script that is started at once skips the greeting.
    fn new(link: ShellLink) -> Self {
        Self {
            link,
            stdout: MarkFilter::new(Some(GREETING_MARK)),
            stderr: MarkFilter::new(None),
            early_stderr: Vec::new(),
            mark: GREETING_MARK.to_owned(),
            has_library: false,
            kept_texts: HashSet::new(),
            end_marks: None,
            pending: VecDeque::new(),
            opened: Instant::now(),
            is_input_closed: false,
        }
    }

    /// Starts a script. Nothing is awaited: sending goes on while output is taken.
    pub(crate) fn start(&mut self, script: Script, input: ScriptInput) {
        self.stdout = MarkFilter::new(Some(&script.mark));
        self.stderr = MarkFilter::new(script.marks_stderr.then_some(script.mark.as_str()));
        self.mark = script.mark;
        if !script.library.is_empty() && !std::mem::replace(&mut self.has_library, true) {
            self.link.write(script.library);
        }
        let short_form =
            script.short_form.filter(|short| !self.kept_texts.insert(short.variable.clone()));
        self.link.write(short_form.map_or(script.text, |short| short.text));
        match input {
            ScriptInput::Open => {}
            ScriptInput::Counted(bytes) => self.link.write(bytes),
            ScriptInput::Bytes(bytes) => {
                self.link.write(bytes);
                self.close_input();
            }
        }
    }

    fn close_input(&mut self) {
        self.is_input_closed = true;
        self.link.close_input();
    }

    /// Starts a query or a lease script so that the shell stays for another. [`Self::next`] reports
    /// the end of the script as if the shell had ended.
    pub(crate) fn start_and_stay(&mut self, script: Script) {
        self.early_stderr.clear();
        self.end_marks = Some(Box::new(EndMarks::new(&script.mark)));
        self.start(Script { library: QUERY_LIBRARY.clone(), ..script }, ScriptInput::Open);
    }

    /// Waits for the start of the script, and keeps its output. Returns `false` if the shell ends
    /// first.
    pub(crate) async fn await_start(&mut self) -> bool {
        while !self.has_started() {
            if self.pending.contains(&ChannelOutput::Closed) || self.receive().await.is_err() {
                return false;
            }
        }
        true
    }

    /// Returns the time since the shell was opened.
    pub(crate) fn age(&self) -> Duration {
        self.opened.elapsed()
    }

    /// Returns the mark of the script, or of the greeting before it. Every message contains it.
    pub(crate) fn mark(&self) -> &str {
        &self.mark
    }

    /// Sends more bytes on an input that was left open.
    ///
    /// # Errors
    /// The input is closed.
    pub(crate) async fn send(&mut self, bytes: &'static [u8]) -> Result<(), TransportFault> {
        self.link.write(Bytes::from_static(bytes));
        match &mut self.link {
            ShellLink::Remote(channel, _) => channel.flush().await,
            ShellLink::Local(process) => process.flush().await,
        }
    }

    /// Whether the script's own output has started. Until then it may not have run at all.
    pub(crate) fn has_started(&self) -> bool {
        self.stdout.mark_seen
    }

    /// Returns the bytes of input accepted so far, or `None` if everything was sent.
    pub(crate) fn send_progress(&self) -> Option<u64> {
        match &self.link {
            ShellLink::Remote(channel, _) => channel.is_sending().then(|| channel.bytes_sent()),
            ShellLink::Local(process) => process.is_sending().then(|| process.bytes_sent()),
        }
    }

    /// Returns the next output. Cancel-safe.
    ///
    /// # Errors
    /// The connection ended, or the server refused to run anything.
    pub(crate) async fn next(&mut self) -> Result<ChannelOutput, TransportFault> {
        loop {
            if let Some(output) = self.pending.pop_front() {
                return Ok(output);
            }
            let awaits_stderr = self.end_marks.as_deref().is_some_and(EndMarks::awaits_only_stderr);
            if awaits_stderr && !self.is_input_closed {
                match timeout(STDERR_MARK_WAIT, self.receive()).await {
                    Ok(received) => received?,
                    Err(_) => self.close_input(),
                }
            } else {
                self.receive().await?;
            }
        }
    }

    /// Waits for one event of the link, and adds the script's part of it to the pending output.
    async fn receive(&mut self) -> Result<(), TransportFault> {
        let output = match &mut self.link {
            ShellLink::Remote(channel, _) => channel.next().await?,
            ShellLink::Local(process) => process.next().await?,
        };
        let output = match output {
            ChannelOutput::Stdout(bytes) => self.stdout.filter(bytes).map(ChannelOutput::Stdout),
            ChannelOutput::Stderr(bytes) => {
                if self.stderr.mark_seen && !self.has_started() {
                    self.early_stderr.extend_from_slice(&bytes);
                }
                self.stderr.filter(bytes).map(ChannelOutput::Stderr)
            }
            output => Some(output),
        };
        let before = [&self.stdout.buffered, &self.stderr.buffered, &self.early_stderr];
        if before.iter().any(|held| held.len() > MAX_NOISE_BYTES) {
            return Err(self.not_started_fault(None));
        }
        match (output, &mut self.end_marks) {
            (Some(output), Some(marks)) => self.pending.extend(marks.translate(output)),
            (output, _) => self.pending.extend(output),
        }
        Ok(())
    }

    /// Whether the shell can take another script, and nobody is waiting for its channel. After an
    /// action, ask this once its files are removed.
    pub(crate) fn is_reusable(&self) -> bool {
        self.has_library
            && !self.is_input_closed
            && self.kept_texts.len() < MAX_KEPT_TEXTS
            && self.end_marks.as_ref().is_none_or(|marks| marks.status().is_some())
            && match &self.link {
                ShellLink::Remote(channel, _) => !channel.is_contended(),
                ShellLink::Local(_) => true,
            }
    }

    /// Returns the fault of a link that broke or was closed too early.
    pub(crate) fn disconnect_fault(&self) -> TransportFault {
        match &self.link {
            ShellLink::Remote(channel, _) => channel.disconnect_fault(),
            ShellLink::Local(_) => local_shell::disconnect_fault(),
        }
    }

    /// Returns the fault of a shell whose script's mark never arrived: something else ran, or
    /// nothing.
    pub(crate) fn not_started_fault(&self, exit: Option<Exit>) -> TransportFault {
        let text = [&self.stderr.buffered, &self.early_stderr, &self.stdout.buffered]
            .map(|held| String::from_utf8_lossy(held).trim().to_owned());
        if let ShellLink::Remote(channel, Some(sudo)) = &self.link
            && let Some(fault) = sudo.denial_fault(channel.user(), text.join("\n").trim(), exit)
        {
            return fault;
        }
        let (mut message, hint) = match &self.link {
            ShellLink::Remote(channel, _) => (
                format!("cannot run sh on the node as {}", channel.user()),
                "give the user a login shell that runs commands, and a POSIX sh in its PATH",
            ),
            ShellLink::Local(_) => (
                "sh on this machine did not run quorate's script".to_owned(),
                "the sh in your PATH must be a POSIX shell",
            ),
        };
        if let Some(exit) = exit {
            message.push_str(&format!(" ({exit})"));
        }
        let printed: Vec<_> =
            text.iter().filter(|text| !text.is_empty()).map(|text| one_line(text)).collect();
        let printed = printed.join("; ");
        if !printed.is_empty() {
            message.push_str(&format!("; it printed: {printed}"));
        }
        TransportFault::new(TransportErrorKind::Node, message).hint(hint)
    }
}

impl ShellLink {
    /// Queues bytes for sending, without waiting.
    fn write(&mut self, bytes: Bytes) {
        match self {
            Self::Remote(channel, _) => channel.write(bytes),
            Self::Local(process) => process.write(bytes),
        }
    }

    /// Closes the script's standard input after the queued bytes.
    fn close_input(&mut self) {
        match self {
            Self::Remote(channel, _) => channel.close_input(),
            Self::Local(process) => process.close_input(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drops_output_before_the_mark() {
        let text = b"welcome\nmark\nmark\ndata";
        for chunk in 1..text.len() {
            let mut filter = MarkFilter::new(Some("mark"));
            let passed: Vec<u8> = text
                .chunks(chunk)
                .filter_map(|part| filter.filter(Bytes::copy_from_slice(part)))
                .flatten()
                .collect();
            assert_eq!(passed, b"mark\ndata", "in chunks of {chunk}");
        }
        let mut filter = MarkFilter::new(None);
        assert_eq!(filter.filter(Bytes::from_static(b"mark\n")).unwrap(), "mark\n");
    }

    #[test]
    fn keeps_output_if_mark_never_arrives() {
        let mut filter = MarkFilter::new(Some("mark"));
        assert_eq!(filter.filter(Bytes::from_static(b"sh: not found\n")), None);
        assert!(!filter.mark_seen);
        assert_eq!(filter.buffered, b"sh: not found\n");
    }
}
