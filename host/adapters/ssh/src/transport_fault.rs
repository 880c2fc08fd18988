//! The error type of the SSH client: a kind, a message, and a hint for the operator.
use quorate_ports::{TransportError, TransportErrorKind};
use std::io;

/// The start of the message of every fault that used up its whole timeout.
pub(crate) const TIMEOUT_PREFIX: &str = "no answer";

/// A transport error that does not name its host yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransportFault {
    /// Its kind.
    pub kind: TransportErrorKind,
    /// What happened, with user, methods and keys where they matter. No secrets.
    pub message: String,
    /// What to do about it; empty where nothing better than the message can be said.
    pub hint: String,
}

impl TransportFault {
    /// A fault without advice.
    pub fn new(kind: TransportErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), hint: String::new() }
    }

    /// Adds what to do about it.
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = hint.into();
        self
    }

    /// Converts this into a `TransportError` for `host`, as it was given.
    pub fn at_host(self, host: &str) -> TransportError {
        TransportError {
            host: host.to_owned(),
            kind: self.kind,
            message: self.message,
            hint: self.hint,
        }
    }
}

/// Text from a node or a server, fit for one line of an error: control characters replaced,
/// shortened.
pub fn one_line(text: &str) -> String {
    const MAX_CHARS: usize = 600;
    let mut line: String = text
        .trim()
        .chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .take(MAX_CHARS + 1)
        .collect();
    if line.chars().count() > MAX_CHARS {
        line.pop();
        line.push('…');
    }
    line
}

/// Returns a local fault if `error` means that no file descriptor is left.
pub(crate) fn descriptor_limit_fault(error: &io::Error) -> Option<TransportFault> {
    // EMFILE and ENFILE of Linux.
    let limit = match error.raw_os_error()? {
        24 => "this process may open no more files",
        23 => "this machine may open no more files",
        _ => return None,
    };
    Some(
        TransportFault::new(TransportErrorKind::Local, format!("{limit}: {error}"))
            .hint("every connection needs a descriptor: `ulimit -n 65536` in the shell, or nofile in /etc/security/limits.conf"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptor_exhaustion_is_local_fault_with_hint() {
        for error in [24, 23] {
            let fault = descriptor_limit_fault(&io::Error::from_raw_os_error(error)).unwrap();
            assert_eq!(fault.kind, TransportErrorKind::Local);
            assert!(fault.hint.contains("ulimit -n"), "{}", fault.hint);
        }
        assert_eq!(descriptor_limit_fault(&io::Error::from_raw_os_error(111)), None);
    }
}
