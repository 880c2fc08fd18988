//! The error type for scripts and commands directories.
use crate::file_trust::TrustError;
use quorate_script_header::Problem;
use std::{fmt, io, path::Path, path::PathBuf};

/// The reason why a script cannot be a command, or a directory cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ScriptError {
    /// The file or directory.
    pub path: PathBuf,
    /// The invalid line, counted from 1, if the error concerns one.
    pub line: Option<usize>,
    /// The description of the problem, with its fix.
    pub message: String,
}

/// `PATH:LINE: what is wrong`.
impl fmt::Display for ScriptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path.display())?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        write!(f, ": {}", self.message)
    }
}

impl ScriptError {
    pub(crate) fn new(path: &Path, what: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line: None, message: what.into() }
    }

    pub(crate) fn unreadable(path: &Path, error: &io::Error) -> Self {
        Self::new(path, format!("cannot be read: {error}"))
    }

    pub(crate) fn untrusted(path: &Path, fault: &TrustError) -> Self {
        match fault.fix_command() {
            Some(fix) => Self::new(
                path,
                format!("{fault}; scripts run on your nodes, so protect it with: {fix}"),
            ),
            None => Self::new(path, fault.to_string()),
        }
    }

    pub(crate) fn from_header(path: &Path, problem: Problem) -> Self {
        Self { path: path.to_owned(), line: problem.line, message: problem.what }
    }
}
