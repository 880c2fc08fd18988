//! The errors of reading and updating a project's SDK.
use std::{
    io,
    path::{Path, PathBuf},
};

/// A project's SDK cannot be read or updated.
#[derive(Debug, thiserror::Error)]
pub enum SdkError {
    /// A file operation failed.
    #[error("cannot {operation} {}: {source}", path.display())]
    Io {
        /// The verb: `read`, `write` or `remove`.
        operation: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A file or directory of the SDK is a link, so a write could change files of the author.
    #[error("cannot update the SDK: {} is a symbolic link", .0.display())]
    Symlink(PathBuf),
    /// A line of the lock file is invalid.
    #[error("cannot parse {}, line {line}: expected {expected}", path.display())]
    InvalidLock {
        /// The lock file.
        path: PathBuf,
        /// The line's number, from 1.
        line: usize,
        /// A description of a valid line.
        expected: &'static str,
    },
    /// The import path of a Go project is unknown.
    #[error("cannot find the Go module of {}: no go.mod with a `module` line", .0.display())]
    NoGoModule(PathBuf),
    /// The update would replace these files, which have local edits.
    #[error("cannot update the SDK: these files have local edits")]
    LocalEdits(Vec<String>),
    /// The project's SDK has this version, which is newer than the embedded one.
    #[error("cannot update the SDK: the project has the newer version {0}")]
    Newer(semver::Version),
}

impl SdkError {
    /// Returns a function that adds the operation and the path to an I/O error.
    pub(crate) fn io(operation: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { operation, path: path.to_owned(), source }
    }
}
