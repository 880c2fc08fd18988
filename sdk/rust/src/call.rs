//! Actions: what is asked for and what comes back.
use crate::Failure;
use core::fmt;
use quorate_contract::{ActionOptions, ErrorExtra};

/// What belongs to an action beside its program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Standard input; nodetool has none.
    pub stdin: Vec<u8>,
    /// Environment, time limit, and the rest.
    pub options: ActionOptions,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// Its exit status.
    Code(i32),
    /// The signal that ended it.
    Signal(i32),
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit status {code}"),
            Self::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}

/// What is kept of a stream. The whole of it is on the operator's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// The first bytes.
    pub head: Vec<u8>,
    /// The last bytes, where the stream was longer than the head; else empty.
    pub tail: Vec<u8>,
    /// Bytes of the whole stream.
    pub total_bytes: u64,
}

impl Output {
    /// A stream that is kept whole.
    pub fn whole(bytes: impl Into<Vec<u8>>) -> Self {
        let head = bytes.into();
        Self { total_bytes: head.len() as u64, head, tail: Vec::new() }
    }

    /// Whether bytes between head and tail are left out.
    pub fn is_truncated(&self) -> bool {
        self.total_bytes > (self.head.len() + self.tail.len()) as u64
    }

    /// All of it as text.
    ///
    /// # Errors
    /// Its middle is left out (code `truncated`): half a list mustn't pass for a whole one. `head`
    /// and `tail` are there all the same.
    pub fn text(&self) -> Result<String, Failure> {
        if self.is_truncated() {
            let message =
                format!("output is too long to read in full ({} bytes)", self.total_bytes);
            return Err(Failure::new("truncated", message));
        }
        Ok(self.joined())
    }

    /// The last line that isn't blank, without control characters and cut after 200 characters.
    /// systemd's closing "See … for details." is ignored if another line comes before it.
    pub fn last_line(&self) -> Option<String> {
        match self.is_truncated() && !self.tail.is_empty() {
            true => last_line(&String::from_utf8_lossy(&self.tail)),
            false => last_line(&self.joined()),
        }
    }

    /// Bytes are joined first: a character may stand where both ends meet.
    fn joined(&self) -> String {
        String::from_utf8_lossy(&[self.head.as_slice(), &self.tail].concat()).into_owned()
    }
}

fn last_line(text: &str) -> Option<String> {
    let mut lines = text.lines().map(str::trim).rev().filter(|line| !line.is_empty());
    let last = lines.next()?;
    let is_pointer = last.starts_with("See ") && last.ends_with(" for details.");
    let line = lines.next().filter(|_| is_pointer).unwrap_or(last);
    let line: String = line.chars().filter(|c| !c.is_control()).take(200).collect();
    (!line.is_empty()).then_some(line)
}

/// An action that ran to its end, well or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// Status or signal.
    pub exit: Exit,
    /// Standard output.
    pub stdout: Output,
    /// Standard error.
    pub stderr: Output,
}

impl Finished {
    /// Whether it ended with status 0.
    pub fn succeeded(&self) -> bool {
        self.exit == Exit::Code(0)
    }

    /// `exit status 3: LAST LINE OF STDERR`, or the exit alone where stderr is empty.
    pub fn describe(&self) -> String {
        match self.stderr.last_line() {
            Some(line) => format!("{}: {line}", self.exit),
            None => self.exit.to_string(),
        }
    }
}

/// Why the host has no result of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallError {
    /// A short word for programs: `denied`, `invalid`, `timed-out`, `lost`, … A newer host may have
    /// more.
    pub code: String,
    /// For people.
    pub message: String,
    /// What belongs to it: the end of what an action had printed, say.
    pub extra: Box<ErrorExtra>,
}

impl CallError {
    /// An error without anything more.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into(), extra: Box::default() }
    }

    /// The host gave up after this many milliseconds.
    pub fn timed_out(ms: u64) -> Self {
        let extra = ErrorExtra { timeout_ms: Some(ms), ..ErrorExtra::default() };
        let time = match ms % 1000 {
            0 => format!("{} s", ms / 1000),
            _ => format!("{ms} ms"),
        };
        Self { extra: Box::new(extra), ..Self::new("timed-out", format!("timed out after {time}")) }
    }

    /// It can't be known whether it happened.
    pub fn lost(why: impl fmt::Display) -> Self {
        Self::new("lost", format!("result unknown: {why}"))
    }
}

/// With the last line that the action had printed, if any.
impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        match last_line(&self.extra.stderr).or_else(|| last_line(&self.extra.stdout)) {
            Some(line) => write!(f, "; last output: {line}"),
            None => Ok(()),
        }
    }
}

impl core::error::Error for CallError {}

impl From<CallError> for Failure {
    fn from(error: CallError) -> Self {
        let message = error.to_string();
        Self { code: error.code, message, extra: error.extra }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_comes_from_the_tail_where_there_is_one() {
        let output = Output {
            head: b"first\n".to_vec(),
            tail: b"ne\n\x1b[31mboom\x1b[0m \n\n".to_vec(),
            total_bytes: 1000,
        };
        assert_eq!(output.last_line().as_deref(), Some("[31mboom[0m"));
        assert_eq!(Output::whole("one\ntwo").last_line().as_deref(), Some("two"));
        assert_eq!(Output::whole(" \n").last_line(), None);
        assert_eq!(Output::whole("\x1b").last_line(), None);
    }

    #[test]
    fn half_an_output_does_not_pass_for_a_whole_one() {
        let (head, tail) = "one\nzw€i".as_bytes().split_at(7);
        let mut output = Output { head: head.into(), tail: tail.into(), total_bytes: 10 };
        assert_eq!(output.text().as_deref(), Ok("one\nzw€i"));
        assert_eq!(output.last_line().as_deref(), Some("zw€i"));
        output.total_bytes = 1000;
        let failure = output.text().unwrap_err();
        assert_eq!(failure.code, "truncated");
        assert_eq!(failure.message, "output is too long to read in full (1000 bytes)");
    }

    #[test]
    fn an_end_is_described_with_what_stderr_said_last() {
        let mut finished = Finished {
            exit: Exit::Code(3),
            stdout: Output::default(),
            stderr: Output::whole("warning\nno such user\n"),
        };
        assert_eq!(finished.describe(), "exit status 3: no such user");
        finished.stderr = Output::default();
        finished.exit = Exit::Signal(9);
        assert_eq!(finished.describe(), "signal 9");
    }

    #[test]
    fn reason_before_systemd_pointer_is_the_last_line() {
        let reason = "Failed to stop cassandra.service: Access denied";
        for pointer in [
            "See system logs and 'systemctl status cassandra.service' for details.",
            "See \"systemctl status cassandra.service\" and \"journalctl -xe\" for details.",
        ] {
            let both = Output::whole(format!("{reason}\n{pointer}\n"));
            assert_eq!(both.last_line().as_deref(), Some(reason));
            assert_eq!(Output::whole(pointer).last_line().as_deref(), Some(pointer));
        }
    }

    #[test]
    fn an_error_tells_what_was_printed_last() {
        let mut error = CallError::timed_out(500);
        assert_eq!(error.to_string(), "timed out after 500 ms");
        error.extra.stdout = "one\ntwo\n".into();
        assert_eq!(error.to_string(), "timed out after 500 ms; last output: two");
    }

    #[test]
    fn what_the_host_told_is_passed_on() {
        let mut error = CallError::timed_out(5);
        error.extra.stdout = "half\n".into();
        let failure = Failure::from(error.clone()).because("cleanup");
        assert_eq!(failure.message, "cleanup: timed out after 5 ms; last output: half");
        assert_eq!((failure.code.as_str(), failure.extra), ("timed-out", error.extra));
    }
}
