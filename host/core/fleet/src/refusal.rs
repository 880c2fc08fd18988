//! The reason why a request to the server is refused.
use std::fmt;

/// The kinds of [`Refusal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusalKind {
    /// A value is invalid.
    Invalid,
    /// A value names no file in the server's directory of secrets.
    InvalidPath,
    /// The caller lacks a permission.
    Forbidden,
    /// The object does not exist, or the caller may not see it.
    NotFound,
    /// The object's state does not allow the request.
    Conflict,
}

/// A refused request. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The kind.
    pub kind: RefusalKind,
    /// The cause, for programs.
    pub code: &'static str,
    /// The cause, for people.
    pub message: String,
    /// The name of the object concerned, if clients need it.
    pub at: Option<Box<str>>,
    /// How to fix it.
    pub hint: String,
}

impl Refusal {
    fn new(kind: RefusalKind, code: &'static str, message: impl fmt::Display, hint: &str) -> Self {
        Self { kind, code, message: message.to_string(), at: None, hint: hint.into() }
    }

    /// Refuses the value of a key.
    pub fn invalid(key: &str, why: impl fmt::Display) -> Self {
        let hint = format!("correct {key} and send the request again");
        Self::new(RefusalKind::Invalid, "invalid-value", format!("{key}: {why}"), &hint)
    }

    /// Refuses a caller who lacks a permission.
    pub fn forbidden(code: &'static str, message: impl fmt::Display, hint: &str) -> Self {
        Self::new(RefusalKind::Forbidden, code, message, hint)
    }

    /// Reports that there is no such object. `code` is `unknown-KIND`, and `list` is the command
    /// that lists such objects.
    pub fn not_found(code: &'static str, name: &str, list: &str) -> Self {
        let kind = code.trim_start_matches("unknown-");
        let message = format!("there is no {kind} '{}' on this server", name.escape_debug());
        Self::new(RefusalKind::NotFound, code, message, &format!("list them with `{list}`"))
    }

    /// Refuses a request that does not fit the object's state.
    pub fn conflict(code: &'static str, message: impl fmt::Display, hint: &str) -> Self {
        Self::new(RefusalKind::Conflict, code, message, hint)
    }

    /// Replaces the hint.
    pub fn with_hint(self, hint: impl fmt::Display) -> Self {
        Self { hint: hint.to_string(), ..self }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
