//! Finds the end of a script in the output of a shell that stays, and presents it like the end of a
//! channel. `remote/serve_queries.sh` writes `MARK ended STATUS` to both streams.
use bytes::{Bytes, BytesMut};
use quorate_ports::Exit;
use quorate_ssh::ChannelOutput;

/// The three digits of the status, and the end of the line.
const STATUS_BYTES: usize = 4;
/// The mark is the last that the shell writes. Only a little noise of the login can follow it.
const SEARCHED_BYTES: usize = 512;

/// Watches both streams of one script.
pub(super) struct EndMarks {
    mark: Vec<u8>,
    stdout: MarkedStream,
    stderr: MarkedStream,
    /// The shell itself has ended, so no mark will come.
    has_shell_ended: bool,
}

#[derive(Default)]
struct MarkedStream {
    /// The last bytes, which may be the start of the mark.
    held: BytesMut,
    status: Option<i32>,
}

impl EndMarks {
    pub(super) fn new(mark: &str) -> Self {
        let (stdout, stderr) = Default::default();
        Self { mark: format!("{mark} ended ").into(), stdout, stderr, has_shell_ended: false }
    }

    /// Returns the script's exit status, once both streams are complete.
    pub(super) fn status(&self) -> Option<i32> {
        self.stderr.status.and(self.stdout.status)
    }

    /// Whether only the mark on standard error is missing. A login may redirect that stream.
    pub(super) fn awaits_only_stderr(&self) -> bool {
        self.stdout.status.is_some() && self.stderr.status.is_none()
    }

    /// Translates an event of the shell into those of the script.
    pub(super) fn translate(&mut self, output: ChannelOutput) -> Vec<ChannelOutput> {
        use ChannelOutput::{Closed, Stderr, Stdout};
        let mut events = match output {
            output if self.has_shell_ended => vec![output],
            Stdout(bytes) => vec![Stdout(self.stdout.before_mark(&bytes, &self.mark))],
            Stderr(bytes) => vec![Stderr(self.stderr.before_mark(&bytes, &self.mark))],
            ChannelOutput::Exit(_) if self.awaits_only_stderr() => Vec::new(),
            Closed if self.awaits_only_stderr() => {
                self.stderr.status = self.stdout.status;
                vec![Stderr(self.stderr.held.split().freeze())]
            }
            end @ (ChannelOutput::Exit(_) | Closed) => {
                self.has_shell_ended = true;
                let (out, err) = (self.stdout.held.split(), self.stderr.held.split());
                vec![Stdout(out.freeze()), Stderr(err.freeze()), end]
            }
        };
        if let Some(status) = self.status() {
            events.extend([ChannelOutput::Exit(Exit::Code(status)), Closed]);
        }
        events
    }
}

impl MarkedStream {
    /// Takes more bytes, and returns those that are known to precede the mark.
    fn before_mark(&mut self, bytes: &[u8], mark: &[u8]) -> Bytes {
        if self.status.is_some() {
            return Bytes::new();
        }
        self.held.extend_from_slice(bytes);
        let length = mark.len() + STATUS_BYTES;
        let from = self.held.len().saturating_sub(SEARCHED_BYTES);
        let lines = (from..).zip(self.held[from..].windows(length));
        let found = lines.filter(|(_, line)| line[0] == mark[0]).find_map(|(start, line)| {
            let digits = line.strip_prefix(mark)?.strip_suffix(b"\n")?;
            Some((start, str::from_utf8(digits).ok()?.parse().ok()?))
        });
        match found {
            Some((start, status)) => {
                self.status = Some(status);
                self.held.split().freeze().slice(..start)
            }
            None => self.held.split_to(self.held.len().saturating_sub(length)).freeze(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_is_found_wherever_the_stream_is_cut() {
        let text = b"m ended x\n\0no newline m ended 007\nnoise";
        for size in 1..=text.len() {
            let mut stream = MarkedStream::default();
            let passed = text.chunks(size).flat_map(|part| stream.before_mark(part, b"m ended "));
            assert_eq!(Vec::from_iter(passed), b"m ended x\n\0no newline ", "{size}");
            assert_eq!(stream.status, Some(7), "{size}");
        }
    }

    #[test]
    fn script_ends_only_when_both_streams_are_complete() {
        let mut marks = EndMarks::new("m");
        let events = marks.translate(ChannelOutput::Stdout("a m ended 001\n".into()));
        assert_eq!(events, [ChannelOutput::Stdout("a ".into())]);
        let events = marks.translate(ChannelOutput::Stderr("b m ended 001\n".into()));
        let exit = ChannelOutput::Exit(Exit::Code(1));
        assert_eq!(events, [ChannelOutput::Stderr("b ".into()), exit, ChannelOutput::Closed]);
    }
}
