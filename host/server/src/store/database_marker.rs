//! The file that ties a home directory to a PostgreSQL database, and remembers its journal's head.
//!
//! With it, a server notices a wrong database, a forgotten `--database`, and an older copy.
use super::Head;
use crate::files::directories::{Directories, file_error, write_private};
use quorate_engine::EngineError;
use quorate_fleet::Instance;
use serde::{Deserialize, Serialize};
use std::{fs, io, path::PathBuf};

/// The contents of `server/database.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DatabaseMarker {
    /// The database's id.
    pub(crate) id: String,
    /// Its address, for messages.
    pub(crate) name: String,
    /// The last process that used this home directory.
    pub(crate) instance: Option<Instance>,
    /// The lock that this process held. A copy of the home directory has another.
    #[serde(default)]
    pub(crate) lock: String,
    /// The newest entry that this server has seen.
    pub(crate) head: Head,
}

impl DatabaseMarker {
    /// Creates the marker of a home directory in which no server has used this database yet.
    pub(crate) fn new(id: String, name: &str, head: Head) -> Self {
        Self { id, name: name.into(), instance: None, lock: String::new(), head }
    }

    pub(crate) fn path(directories: &Directories) -> PathBuf {
        directories.server.join("database.json")
    }

    pub(crate) fn read(directories: &Directories) -> Result<Option<Self>, EngineError> {
        let path = Self::path(directories);
        match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(file_error(&path, error)),
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| file_error(&path, error)),
        }
    }

    pub(crate) fn write(&self, directories: &Directories) -> Result<(), EngineError> {
        let text = serde_json::to_string(self).map_err(EngineError::unreadable)?;
        write_private(&Self::path(directories), &text)
    }

    /// Returns the error for a start without this database.
    pub(crate) fn refusal(&self, directories: &Directories, hint: &str) -> EngineError {
        let path = Self::path(directories);
        EngineError::unreadable(format!("this server's state is in the {}", self.name))
            .hint(hint)
            .hint(format!("to stop using that database, delete {}", path.display()))
    }
}
