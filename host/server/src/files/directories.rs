//! The server's files in the home directory.
//!
//! ```text
//! HOME/secrets/              keys, known_hosts and passwords; REST cannot upload here
//! HOME/secrets/arguments/    the values of secret arguments, in CLUSTER/COMMAND/
//! HOME/server/server.db      the journal, unless it is in PostgreSQL
//! HOME/server/database.json  in that case, which database has it
//! HOME/server/admin-token    the first token
//! HOME/server/blobs/         uploaded files
//! HOME/server/open-alarms/   for each webhook, the alarms whose end it has not been told
//! HOME/server/tls-{cert,key}.pem
//! ```
use quorate_engine::EngineError;
use quorate_store::Home;
use std::{
    fs::{self, File, TryLockError},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, MetadataExt},
    path::{Path, PathBuf},
    time::Duration,
};

/// The directory with the files that a restore has not yet put in place.
pub(crate) const UNFINISHED_RESTORE: &str = "server/restoring";

/// The directory in `server` with each webhook's open alarms.
pub(crate) const OPEN_ALARMS: &str = "open-alarms";

/// A child of a killed server can hold its lock for a moment.
const LOCK_TRIES: u32 = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// The server's directories, locked against a second server.
#[derive(Debug)]
pub(crate) struct Directories {
    pub(crate) server: PathBuf,
    pub(crate) secrets: PathBuf,
    pub(crate) blobs: PathBuf,
    _lock: File,
}

pub(crate) fn file_error(path: &Path, error: impl std::fmt::Display) -> EngineError {
    EngineError::unreadable(format!("cannot use {}: {error}", path.display()))
}

/// Refuses a home directory that has only a part of a restored server.
pub(crate) fn check_restore_has_ended(home: &Path) -> Result<(), EngineError> {
    if !home.join(UNFINISHED_RESTORE).exists() {
        return Ok(());
    }
    Err(EngineError::not_started(format!("a restore into {} has not finished", home.display()))
        .hint("run the same `quorate server restore` again"))
}

impl Directories {
    /// Creates the directories, and takes the lock.
    pub(crate) async fn open(home: &Home) -> Result<Self, EngineError> {
        let directories = Self::open_for_restore(home).await?;
        check_restore_has_ended(home.root()).map(|()| directories)
    }

    /// Like [`open`](Self::open), but accepts an unfinished restore.
    pub(crate) async fn open_for_restore(home: &Home) -> Result<Self, EngineError> {
        let (server, secrets) = (home.root().join("server"), home.root().join("secrets"));
        let blobs = server.join("blobs");
        for path in [&blobs, &secrets] {
            let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(path);
            made.map_err(|error| file_error(path, error))?;
        }
        let lock = File::open(&server).map_err(|error| file_error(&server, error))?;
        for _ in 0..LOCK_TRIES {
            match lock.try_lock() {
                Ok(()) => return Ok(Self { server, secrets, blobs, _lock: lock }),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(LOCK_PAUSE).await,
                Err(TryLockError::Error(error)) => return Err(file_error(&server, error)),
            }
        }
        Err(EngineError::unreadable(format!("another server is using {}", home.root().display()))
            .hint("stop it first, or set QUORATE_HOME to another directory"))
    }

    /// Returns a text that is the same only for this directory, until the machine's next boot.
    pub(crate) fn lock_identity(&self) -> Result<String, EngineError> {
        let directory = fs::metadata(&self.server).map_err(|it| file_error(&self.server, it))?;
        // Only Linux has this file.
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        Ok(format!("{} {}:{}", boot.trim(), directory.dev(), directory.ino()))
    }

    /// Returns the path of the journal on SQLite.
    pub(crate) fn journal(&self) -> PathBuf {
        self.server.join("server.db")
    }

    /// Returns the absolute path of a file in the directory of secrets. Refuses a link that leads
    /// out of it. Writes a derived password that this server does not have yet.
    pub(crate) fn secret(&self, name: &str) -> Result<String, String> {
        super::passwords::provide(&self.secrets, name)?;
        let directory =
            cap_std::fs::Dir::open_ambient_dir(&self.secrets, cap_std::ambient_authority());
        match directory.and_then(|directory| directory.metadata(name)) {
            Ok(found) if found.is_file() => Ok(self.secrets.join(name).display().to_string()),
            // The name is not quoted: it may be a password in the wrong place.
            Ok(_) => Err("this is not a regular file".into()),
            Err(error) => Err(format!("cannot find it in {}: {error}", self.secrets.display())),
        }
    }
}

/// Replaces a file with one that only this user can read.
pub(crate) fn write_private(path: &Path, text: &str) -> Result<(), EngineError> {
    let write = || -> io::Result<()> {
        let directory = path.parent().unwrap_or(Path::new("."));
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        File::open(directory)?.sync_all()
    };
    write().map_err(|error| file_error(path, error))
}
