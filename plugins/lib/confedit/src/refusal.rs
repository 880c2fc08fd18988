//! Why a file isn't read or edited.
use core::fmt;

/// Why a file isn't read or edited. A refusal never quotes a value: the files hold passwords.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The line that is in the way, counted from 1; absent where the request is at fault.
    pub line: Option<usize>,
    /// The reason, for people.
    pub why: String,
}

impl Refusal {
    /// A refusal for the line with this index, counted from 0.
    pub(crate) fn at(index: usize, why: impl Into<String>) -> Self {
        Self { line: Some(index + 1), why: why.into() }
    }

    pub(crate) fn of_request(why: impl Into<String>) -> Self {
        Self { line: None, why: why.into() }
    }

    pub(crate) fn twice(name: &str, first: usize, second: usize) -> Self {
        Self::at(second, format!("{name} is also set in line {}", first + 1))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line}: {}", self.why),
            None => f.write_str(&self.why),
        }
    }
}

impl core::error::Error for Refusal {}
