//! The registry client's error type.
use std::fmt;

/// A failure to fetch or push a component. Never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryError {
    /// The description and the location of the failure.
    pub message: String,
    /// The entries of the list that `message` announces, if any.
    pub items: Vec<String>,
    /// The fix; empty if none is known.
    pub hint: String,
}

impl RegistryError {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self { message: what.into(), items: Vec::new(), hint: String::new() }
    }

    pub(crate) fn items(self, items: impl Iterator<Item = String>) -> Self {
        Self { items: items.collect(), ..self }
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: hint.into(), ..self }
    }
}

impl fmt::Display for RegistryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        self.items.iter().try_for_each(|item| write!(f, "\n{item}"))?;
        if self.hint.is_empty() { Ok(()) } else { write!(f, "\n{}", self.hint) }
    }
}

impl std::error::Error for RegistryError {}

/// Shortens untrusted text, and removes the control characters with which it could drive a
/// terminal.
pub(crate) fn sanitize(text: &str) -> String {
    const MAX_CHARS: usize = 100;
    let mut chars = text.chars().filter(|c| !c.is_control());
    let mut short: String = chars.by_ref().take(MAX_CHARS).collect();
    if chars.next().is_some() {
        short.push('…');
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sanitize_removes_control_characters_and_shortens() {
        assert_eq!(sanitize("a\x1b[2Jb\nc"), "a[2Jbc");
        assert_eq!(sanitize(&"ü".repeat(101)), "ü".repeat(100) + "…");
        assert_eq!(sanitize(&"ü".repeat(100)), "ü".repeat(100));
    }
}
