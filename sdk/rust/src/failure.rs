//! How a run fails.
use core::fmt;
use quorate_contract::ErrorExtra;

/// A run that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A short word for programs: `exit`, `usage`, …
    pub code: String,
    /// For people.
    pub message: String,
    /// What belongs to one that the host tells: the end of what an action had printed, and after
    /// how long the host gave up.
    pub extra: Box<ErrorExtra>,
}

impl Failure {
    /// A failure.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into(), extra: Box::default() }
    }

    /// The arguments make no sense: code `usage`.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new("usage", message)
    }

    /// The same failure with words in front of its message.
    #[must_use]
    pub fn because(mut self, what: impl fmt::Display) -> Self {
        self.message = format!("{what}: {}", self.message);
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl core::error::Error for Failure {}
