//! What went wrong with a file of plugins.
use std::{fmt::Display, path::Path};

/// A file that can't be used, or something that can't be done with a plugin.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what}")]
pub struct PluginError {
    /// What happened.
    pub what: String,
    /// Where: a file, with its line where one is known. Empty where that tells nothing.
    pub at: String,
    /// What to do about it, line by line.
    pub hints: Vec<String>,
}

impl PluginError {
    pub(crate) fn new(what: impl Display) -> Self {
        Self { what: what.to_string(), at: String::new(), hints: Vec::new() }
    }

    pub(crate) fn file(path: &Path, what: impl Display) -> Self {
        Self { at: path.display().to_string(), ..Self::new(what) }
    }

    /// In a line of a file; lines count from 1.
    pub(crate) fn line(path: &Path, line: usize, what: impl Display) -> Self {
        Self { at: format!("{}:{line}", path.display()), ..Self::new(what) }
    }

    /// Of a TOML file with this text.
    pub(crate) fn toml(path: &Path, text: &str, error: &toml::de::Error) -> Self {
        // What isn't at one place concerns the whole file.
        let before = error.span().and_then(|span| text.get(..span.start));
        let what = error.message().replace('\n', " ");
        match before {
            Some(before) => Self::line(path, before.matches('\n').count() + 1, what),
            None => Self::file(path, what),
        }
    }

    /// Appends a hint.
    pub(crate) fn hint(mut self, hint: impl Display) -> Self {
        self.hints.push(hint.to_string());
        self
    }
}
