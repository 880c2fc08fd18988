//! The inputs, results and errors of actions.
use crate::Failure;
use core::fmt;
use quorate_contract::{ActionOptions, ErrorExtra};

/// The standard input and the options of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Standard input; nodetool has none.
    pub stdin: Vec<u8>,
    /// The environment, the time limit and other options.
    pub options: ActionOptions,
}

/// The way in which a program ended.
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

/// The captured part of an output stream. The complete stream is on the operator's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// The first bytes.
    pub head: Vec<u8>,
    /// The last bytes if the stream was longer than the head, and otherwise empty.
    pub tail: Vec<u8>,
    /// The size of the complete stream in bytes.
    pub total_bytes: u64,
}

impl Output {
    /// Creates an output that is not truncated.
    pub fn whole(bytes: impl Into<Vec<u8>>) -> Self {
        let head = bytes.into();
        Self { total_bytes: head.len() as u64, head, tail: Vec::new() }
    }

    /// Returns `true` if bytes between head and tail are missing.
    pub fn is_truncated(&self) -> bool {
        self.total_bytes > (self.head.len() + self.tail.len()) as u64
    }

    /// Returns the complete output as text.
    ///
    /// # Errors
    /// Code `truncated` if the middle is missing, so that a partial list is not mistaken for a
    /// complete one. `head` and `tail` remain available.
    pub fn text(&self) -> Result<String, Failure> {
        if self.is_truncated() {
            let message =
                format!("output is too long to read in full ({} bytes)", self.total_bytes);
            return Err(Failure::new("truncated", message));
        }
        Ok(self.joined())
    }

    /// Returns the last non-blank line, without control characters and cut after 200 characters.
    /// systemd's closing "See … for details." is ignored if another line comes before it, and so
    /// are the frames of a Java stack trace.
    pub fn last_line(&self) -> Option<String> {
        match self.is_truncated() && !self.tail.is_empty() {
            true => last_line(&String::from_utf8_lossy(&self.tail)),
            false => last_line(&self.joined()),
        }
    }

    /// Joins head and tail before decoding them, because a character may span both.
    fn joined(&self) -> String {
        String::from_utf8_lossy(&[self.head.as_slice(), &self.tail].concat()).into_owned()
    }
}

fn last_line(text: &str) -> Option<String> {
    let mut lines = text.lines().map(str::trim).rev().filter(|line| !line.is_empty());
    let very_last = lines.clone().next()?;
    let last = lines.find(|line| !is_stack_frame(line)).unwrap_or(very_last);
    let is_pointer = last.starts_with("See ") && last.ends_with(" for details.");
    let line = lines.next().filter(|_| is_pointer).unwrap_or(last);
    let line: String = line.chars().filter(|c| !c.is_control()).take(200).collect();
    (!line.is_empty()).then_some(line)
}

fn is_stack_frame(line: &str) -> bool {
    line.starts_with("at ") && line.ends_with(')')
        || line.starts_with("... ") && line.ends_with(" more")
}

/// An action that has exited, successfully or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// The exit status or the signal.
    pub exit: Exit,
    /// Standard output.
    pub stdout: Output,
    /// Standard error.
    pub stderr: Output,
}

impl Finished {
    /// Returns `true` if the exit status is 0.
    pub fn succeeded(&self) -> bool {
        self.exit == Exit::Code(0)
    }

    /// Returns `exit status 3: LAST LINE OF STDERR`, or only the exit if stderr is empty.
    pub fn describe(&self) -> String {
        match self.stderr.last_line() {
            Some(line) => format!("{}: {line}", self.exit),
            None => self.exit.to_string(),
        }
    }
}

/// The reason why a call to the host has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallError {
    /// A machine-readable code: `denied`, `invalid`, `timed-out`, `lost`, … A newer host may add
    /// codes.
    pub code: String,
    /// A description for the operator.
    pub message: String,
    /// Details, such as the end of the action's output.
    pub extra: Box<ErrorExtra>,
}

impl CallError {
    /// Creates an error without details.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into(), extra: Box::default() }
    }

    /// Creates the error for a call that timed out after `ms` milliseconds.
    pub fn timed_out(ms: u64) -> Self {
        let extra = ErrorExtra { timeout_ms: Some(ms), ..ErrorExtra::default() };
        let time = match ms % 1000 {
            0 => format!("{} s", ms / 1000),
            _ => format!("{ms} ms"),
        };
        Self { extra: Box::new(extra), ..Self::new("timed-out", format!("timed out after {time}")) }
    }

    /// Creates the error for a call that may or may not have taken effect.
    pub fn lost(why: impl fmt::Display) -> Self {
        Self::new("lost", format!("result unknown: {why}"))
    }
}

/// Includes the last line of the action's output, if there is one.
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
    fn last_line_prefers_the_tail() {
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
    fn text_rejects_truncated_output() {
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
    fn exit_description_includes_last_stderr_line() {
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
    fn exception_before_its_stack_frames_is_the_last_line() {
        let trace = "error: full\njava.io.IOError: full\n\tat a.B.c(B.java:1)\n\t... 3 more\n";
        assert_eq!(Output::whole(trace).last_line().as_deref(), Some("java.io.IOError: full"));
        assert_eq!(Output::whole("\tat a.B.c()").last_line().as_deref(), Some("at a.B.c()"));
    }

    #[test]
    fn call_error_includes_last_output_line() {
        let mut error = CallError::timed_out(500);
        assert_eq!(error.to_string(), "timed out after 500 ms");
        error.extra.stdout = "one\ntwo\n".into();
        assert_eq!(error.to_string(), "timed out after 500 ms; last output: two");
    }

    #[test]
    fn failure_keeps_details_of_call_error() {
        let mut error = CallError::timed_out(5);
        error.extra.stdout = "half\n".into();
        let failure = Failure::from(error.clone()).because("cleanup");
        assert_eq!(failure.message, "cleanup: timed out after 5 ms; last output: half");
        assert_eq!((failure.code.as_str(), failure.extra), ("timed-out", error.extra));
    }
}
