//! The error for a record that cannot be encoded or decoded.

/// A record that can't be read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a journal record can't be {verb}: {cause}")]
pub struct RecordError {
    verb: &'static str,
    cause: String,
}

impl RecordError {
    pub(crate) fn unwritable(cause: &dyn std::fmt::Display) -> Self {
        Self { verb: "written", cause: cause.to_string() }
    }

    pub(crate) fn unreadable(cause: &dyn std::fmt::Display) -> Self {
        Self { verb: "read", cause: cause.to_string() }
    }
}
