//! A shell that is given a script, and what it prints: on a node over a channel of its connection,
//! or here over pipes.
mod process;

use crate::{
    remote::{GREETING, Script},
    sudo::Sudo,
};
use bytes::Bytes;
use process::Process;
use quorate_ports::{Exit, FaultKind};
use quorate_ssh::{Channel, Fault, Output, one_line};
use std::{path::Path, sync::Arc};

/// Before the mark, only a login shell's start-up files print: more than this is something else.
const NOISE: usize = 64 * 1024;

/// A shell that waits for a script, or runs one. Dropping this closes the way to the shell, which
/// ends the script.
pub(crate) struct Shell {
    wire: Wire,
    stdout: Gate,
    stderr: Gate,
    /// Errors that came before the mark where no mark is awaited among them.
    early: Vec<u8>,
    mark: String,
    /// It was given the kit of its scripts.
    equipped: bool,
}

/// What carries bytes to a shell and back.
enum Wire {
    /// A channel to a node; and who becomes another user there.
    There(Channel, Option<Arc<Sudo>>),
    /// Pipes to a shell on the operator's machine.
    Here(Box<Process>),
}

/// What a script needs on its standard input after its own text.
pub(crate) enum Input {
    /// Nothing, and the stream stays open: its end tells the script that nobody listens any more.
    Open,
    /// These bytes, then the end.
    Bytes(Bytes),
}

/// Holds a stream back until the script's mark, a line of its own, was seen.
#[derive(Debug, Default)]
struct Gate {
    mark: Vec<u8>,
    held: Vec<u8>,
    open: bool,
}

impl Gate {
    fn new(mark: Option<&str>) -> Self {
        let mark = mark.map(|mark| format!("{mark}\n").into_bytes());
        Self { open: mark.is_none(), mark: mark.unwrap_or_default(), held: Vec::new() }
    }

    /// What passes of new bytes.
    fn pass(&mut self, bytes: Bytes) -> Option<Bytes> {
        if self.open {
            return Some(bytes);
        }
        let from = self.held.len().saturating_sub(self.mark.len());
        self.held.extend_from_slice(&bytes);
        let found =
            self.held[from..].windows(self.mark.len()).position(|window| window == self.mark);
        let end = from + found? + self.mark.len();
        self.open = true;
        let rest = std::mem::take(&mut self.held).split_off(end);
        (!rest.is_empty()).then(|| rest.into())
    }
}

impl Shell {
    /// On a node: over a channel on which the login shell was given its line, with this sudo or
    /// none.
    pub(crate) fn there(channel: Channel, sudo: Option<Arc<Sudo>>) -> Self {
        Self::new(Wire::There(channel, sudo))
    }

    /// On the operator's machine, in this directory, with these variables beside this process's
    /// own.
    ///
    /// # Errors
    /// It can't be started.
    pub(crate) fn here(directory: &Path, environment: &[(String, String)]) -> Result<Self, Fault> {
        Ok(Self::new(Wire::Here(Box::new(Process::spawn(directory, environment)?))))
    }

    /// It greets first, which whoever starts a script at once passes over.
    fn new(wire: Wire) -> Self {
        Self {
            wire,
            stdout: Gate::new(Some(GREETING)),
            stderr: Gate::new(None),
            early: Vec::new(),
            mark: GREETING.to_owned(),
            equipped: false,
        }
    }

    /// Starts a script. Nothing is awaited: sending goes on while output is taken.
    pub(crate) fn start(&mut self, script: Script, input: Input) {
        self.stdout = Gate::new(Some(&script.mark));
        self.stderr = Gate::new(script.marks_stderr.then_some(script.mark.as_str()));
        self.mark = script.mark;
        if !script.kit.is_empty() && !std::mem::replace(&mut self.equipped, true) {
            self.wire.write(script.kit);
        }
        self.wire.write(script.text);
        if let Input::Bytes(bytes) = input {
            self.wire.write(bytes);
            self.wire.end();
        }
    }

    /// The mark of the script, or of the greeting before it: part of all that is said.
    pub(crate) fn mark(&self) -> &str {
        &self.mark
    }

    /// Sends more on an input that was left open.
    ///
    /// # Errors
    /// Nobody takes it any more.
    pub(crate) async fn send(&mut self, bytes: &'static [u8]) -> Result<(), Fault> {
        self.wire.write(Bytes::from_static(bytes));
        match &mut self.wire {
            Wire::There(channel, _) => channel.sent().await,
            Wire::Here(process) => process.sent().await,
        }
    }

    /// Whether the script's own output has begun: before that it isn't sure that it ran at all.
    pub(crate) fn began(&self) -> bool {
        self.stdout.open
    }

    /// Bytes of the input that were taken so far, while that isn't all of it.
    pub(crate) fn sending(&self) -> Option<u64> {
        match &self.wire {
            Wire::There(channel, _) => channel.is_sending().then(|| channel.taken()),
            Wire::Here(process) => process.is_sending().then(|| process.taken()),
        }
    }

    /// The next output. Nothing is lost when this is dropped before it is ready.
    ///
    /// # Errors
    /// The connection ended, or the server refused to run anything.
    pub(crate) async fn next(&mut self) -> Result<Output, Fault> {
        loop {
            let output = match &mut self.wire {
                Wire::There(channel, _) => channel.next().await?,
                Wire::Here(process) => process.next().await?,
            };
            let output = match output {
                Output::Stdout(bytes) => self.stdout.pass(bytes).map(Output::Stdout),
                Output::Stderr(bytes) => {
                    if self.stderr.open && !self.began() {
                        self.early.extend_from_slice(&bytes);
                    }
                    self.stderr.pass(bytes).map(Output::Stderr)
                }
                output => Some(output),
            };
            let before = [&self.stdout.held, &self.stderr.held, &self.early];
            if before.iter().any(|held| held.len() > NOISE) {
                return Err(self.silent(None));
            }
            if let Some(output) = output {
                return Ok(output);
            }
        }
    }

    /// Whether it waits for another action once the files of the last one were removed, and nobody
    /// waits for its place meanwhile.
    pub(crate) fn may_stay(&self) -> bool {
        self.equipped
            && match &self.wire {
                Wire::There(channel, _) => !channel.is_awaited(),
                Wire::Here(_) => true,
            }
    }

    /// The fault of a wire that broke, or that was closed too early.
    pub(crate) fn broken(&self) -> Fault {
        match &self.wire {
            Wire::There(channel, _) => channel.broken(),
            Wire::Here(_) => process::broken(),
        }
    }

    /// The fault of a channel on which the script's mark never came: something else ran, or
    /// nothing.
    pub(crate) fn silent(&self, exit: Option<Exit>) -> Fault {
        let text = [&self.stderr.held, &self.early, &self.stdout.held]
            .map(|held| String::from_utf8_lossy(held).trim().to_owned());
        if let Wire::There(channel, Some(sudo)) = &self.wire
            && let Some(fault) = sudo.denial(channel.user(), text.join("\n").trim(), exit)
        {
            return fault;
        }
        let (mut message, hint) = match &self.wire {
            Wire::There(channel, _) => (
                format!("the node did not run our sh for {}", channel.user()),
                "the account needs a login shell that runs commands, and a POSIX sh in its PATH",
            ),
            Wire::Here(_) => (
                "sh on this machine did not run our script".to_owned(),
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
        Fault::new(FaultKind::Node, message).hint(hint)
    }
}

impl Wire {
    /// Sends bytes, behind what is being sent. Nothing is awaited here.
    fn write(&mut self, bytes: Bytes) {
        match self {
            Self::There(channel, _) => channel.write(bytes),
            Self::Here(process) => process.write(bytes),
        }
    }

    /// Ends the script's standard input, behind what is being sent.
    fn end(&mut self) {
        match self {
            Self::There(channel, _) => channel.end(),
            Self::Here(process) => process.end(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_login_shell_prints_before_the_mark_is_dropped() {
        let text = b"welcome\nmark\nmark\ndata";
        for chunk in 1..text.len() {
            let mut gate = Gate::new(Some("mark"));
            let passed: Vec<u8> = text
                .chunks(chunk)
                .filter_map(|part| gate.pass(Bytes::copy_from_slice(part)))
                .flatten()
                .collect();
            assert_eq!(passed, b"mark\ndata", "in chunks of {chunk}");
        }
        let mut gate = Gate::new(None);
        assert_eq!(gate.pass(Bytes::from_static(b"mark\n")).unwrap(), "mark\n");
    }

    #[test]
    fn a_gate_that_never_opens_keeps_what_was_printed() {
        let mut gate = Gate::new(Some("mark"));
        assert_eq!(gate.pass(Bytes::from_static(b"sh: not found\n")), None);
        assert!(!gate.open);
        assert_eq!(gate.held, b"sh: not found\n");
    }
}
