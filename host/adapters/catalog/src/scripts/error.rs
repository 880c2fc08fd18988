//! What is wrong with a script, or a directory of scripts.
use crate::trust::Fault;
use quorate_script_header::Problem;
use std::{fmt, io, path::Path, path::PathBuf};

/// Why a script can't be a command, or a directory can't be looked into.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ScriptError {
    /// The file or directory.
    pub path: PathBuf,
    /// The line that is wrong, counted from 1, where it is one.
    pub line: Option<usize>,
    /// What is wrong with it, and what helps, for people.
    pub what: String,
}

/// `PATH:LINE: what is wrong`.
impl fmt::Display for ScriptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path.display())?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        write!(f, ": {}", self.what)
    }
}

impl ScriptError {
    pub(crate) fn new(path: &Path, what: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line: None, what: what.into() }
    }

    pub(crate) fn unreadable(path: &Path, error: &io::Error) -> Self {
        Self::new(path, format!("it can't be read: {error}"))
    }

    pub(crate) fn untrusted(path: &Path, fault: &Fault) -> Self {
        match fault.cure() {
            Some(cure) => Self::new(
                path,
                format!("{fault}, and it decides what may run on your nodes: {cure}"),
            ),
            None => Self::new(path, fault.to_string()),
        }
    }

    pub(crate) fn of_head(path: &Path, problem: Problem) -> Self {
        Self { path: path.to_owned(), line: problem.line, what: problem.what }
    }
}
