//! What went wrong, for people.
use std::fmt;

/// Why there is no component, without anything that is secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// What happened, and where.
    pub what: String,
    /// The entries of the list that `what` announces, if any.
    pub items: Vec<String>,
    /// What to do about it; empty where nothing is known to help.
    pub hint: String,
}

impl Error {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self { what: what.into(), items: Vec::new(), hint: String::new() }
    }

    pub(crate) fn items(self, items: impl Iterator<Item = String>) -> Self {
        Self { items: items.collect(), ..self }
    }

    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: hint.into(), ..self }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.what)?;
        self.items.iter().try_for_each(|item| write!(f, "\n{item}"))?;
        if self.hint.is_empty() { Ok(()) } else { write!(f, "\n{}", self.hint) }
    }
}

impl std::error::Error for Error {}

/// The beginning of a text that others wrote: it may be long, and may want to command a terminal.
pub(crate) fn short(text: &str) -> String {
    const MOST: usize = 100;
    let mut chars = text.chars().filter(|c| !c.is_control());
    let mut short: String = chars.by_ref().take(MOST).collect();
    if chars.next().is_some() {
        short.push('…');
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_others_wrote_commands_no_terminal() {
        assert_eq!(short("a\x1b[2Jb\nc"), "a[2Jbc");
        assert_eq!(short(&"ü".repeat(101)), "ü".repeat(100) + "…");
        assert_eq!(short(&"ü".repeat(100)), "ü".repeat(100));
    }
}
