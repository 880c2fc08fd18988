//! What goes wrong on the way to a host, told so that a person can act on it.
use quorate_ports::{FaultKind, TransportError};
use std::io;

/// How faults begin that cost their whole time.
pub(crate) const TIMED_OUT: &str = "no answer";

/// A fault that doesn't know its host yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// Its kind.
    pub kind: FaultKind,
    /// What happened, with user, methods and keys where they matter. No secrets.
    pub message: String,
    /// What to do about it; empty where nothing better than the message can be said.
    pub hint: String,
}

impl Fault {
    /// A fault without advice.
    pub fn new(kind: FaultKind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), hint: String::new() }
    }

    /// Adds what to do about it.
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = hint.into();
        self
    }

    /// Names the host, as it was given.
    pub fn at(self, host: &str) -> TransportError {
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
    const MOST: usize = 600;
    let mut line: String =
        text.trim().chars().map(|c| if c.is_control() { ' ' } else { c }).take(MOST + 1).collect();
    if line.chars().count() > MOST {
        line.pop();
        line.push('…');
    }
    line
}

/// The fault of this machine, where an error is one: no descriptor is left.
pub(crate) fn local_fault(error: &io::Error) -> Option<Fault> {
    // EMFILE and ENFILE of Linux.
    let limit = match error.raw_os_error()? {
        24 => "this process may open no more files",
        23 => "this machine may open no more files",
        _ => return None,
    };
    Some(
        Fault::new(FaultKind::Local, format!("{limit}: {error}"))
            .hint("every connection needs a descriptor: `ulimit -n 65536` in the shell, or nofile in /etc/security/limits.conf"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_of_descriptors_is_this_machines_fault_and_names_the_cure() {
        for error in [24, 23] {
            let fault = local_fault(&io::Error::from_raw_os_error(error)).unwrap();
            assert_eq!(fault.kind, FaultKind::Local);
            assert!(fault.hint.contains("ulimit -n"), "{}", fault.hint);
        }
        assert_eq!(local_fault(&io::Error::from_raw_os_error(111)), None);
    }
}
