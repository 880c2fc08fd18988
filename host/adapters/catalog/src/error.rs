//! The error type of the plugin store, policy files and cluster files.
use std::{fmt::Display, path::Path};

/// An unusable file, or a failed operation on one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CatalogError {
    /// The description of the failure.
    pub message: String,
    /// The file, with its line if that is known; empty if no location is useful.
    pub at: String,
    /// What to do about it, line by line.
    pub hints: Vec<String>,
}

impl CatalogError {
    pub(crate) fn new(what: impl Display) -> Self {
        Self { message: what.to_string(), at: String::new(), hints: Vec::new() }
    }

    pub(crate) fn in_file(path: &Path, what: impl Display) -> Self {
        Self { at: path.display().to_string(), ..Self::new(what) }
    }

    /// Creates an error for a line of a file; lines count from 1.
    pub(crate) fn at_line(path: &Path, line: usize, what: impl Display) -> Self {
        Self { at: format!("{}:{line}", path.display()), ..Self::new(what) }
    }

    /// Creates an error from a parse error in the TOML file with this text.
    pub(crate) fn from_toml(path: &Path, text: &str, error: &toml::de::Error) -> Self {
        // An error without a position concerns the whole file.
        let what = error.message().replace('\n', " ");
        match error.span() {
            Some(span) => Self::at_line(path, line_at(text.as_bytes(), span.start), what),
            None => Self::in_file(path, what),
        }
    }

    /// Appends a hint.
    pub(crate) fn hint(mut self, hint: impl Display) -> Self {
        self.hints.push(hint.to_string());
        self
    }
}

/// Returns the number of the line that holds the byte at `offset`.
pub(crate) fn line_at(bytes: &[u8], offset: usize) -> usize {
    bytes.iter().take(offset).filter(|byte| **byte == b'\n').count() + 1
}
