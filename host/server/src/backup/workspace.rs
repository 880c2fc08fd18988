//! The private directory in which a backup is put together or unpacked. It is in the home
//! directory, because the packaged unit may write there, and `/tmp` may be small.
use crate::files::directories::file_error;
use quorate_engine::EngineError;
use std::{
    fs::{self, File},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

/// An empty directory, which is removed when this is dropped.
pub(super) struct Workspace {
    pub(super) path: PathBuf,
    _lock: File,
}

impl Workspace {
    /// Waits until no other backup runs, and removes what a killed one has left.
    pub(super) fn open(home: &Path) -> Result<Self, EngineError> {
        let parent = home.join("server/backup-work");
        let open = || -> io::Result<Self> {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(&parent)?;
            let (lock, path) = (File::open(&parent)?, parent.join("files"));
            lock.lock()?;
            if path.exists() {
                fs::remove_dir_all(&path)?;
            }
            fs::create_dir(&path)?;
            Ok(Self { path, _lock: lock })
        };
        open().map_err(|error| file_error(&parent, error))
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        // After a failure, the next backup tries again and reports it.
        let _ = fs::remove_dir_all(&self.path);
    }
}
