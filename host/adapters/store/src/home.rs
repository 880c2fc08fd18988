//! The home directory, which holds everything that quorate stores, and helpers for its private
//! files.
use crate::shared_filesystem;
use quorate_ports::StoreError;
use std::{
    fs::{self, File, OpenOptions, Permissions},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
};

/// `~/.quorate`, or where `$QUORATE_HOME` says.
#[derive(Clone, Debug)]
pub struct Home {
    root: PathBuf,
}

impl Home {
    /// Opens the directory, creating it with mode 0700 if it is missing. An existing directory that
    /// others may read stays so: its owner may want to share its `commands`. The private files in
    /// it have their own modes.
    ///
    /// # Errors
    /// It cannot be created, others own it or may write to it, or other machines may share it.
    pub fn open(root: &Path) -> Result<Self, StoreError> {
        let number = shared_filesystem::magic_number(root).map_err(|e| storage_error(root, &e))?;
        refuse_shared(root, number)?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(root)
            .map_err(|e| storage_error(root, &e))?;
        let metadata = fs::metadata(root).map_err(|e| storage_error(root, &e))?;
        if metadata.uid() != rustix::process::geteuid().as_raw() {
            let what = format!(
                "the directory belongs to another user (uid {}); set QUORATE_HOME to one of your \
                 own",
                metadata.uid()
            );
            return Err(storage_error(root, &what));
        }
        if metadata.permissions().mode() & 0o022 != 0 {
            let what = format!(
                "other users can write to the directory; run `chmod go-w {}`, or set QUORATE_HOME \
                 to another one",
                root.display()
            );
            return Err(storage_error(root, &what));
        }
        let root = fs::canonicalize(root).map_err(|e| storage_error(root, &e))?;
        Ok(Self { root })
    }

    /// Returns the directory itself. Local actions keep their state below it.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The database.
    pub fn database(&self) -> PathBuf {
        self.root.join("state.db")
    }

    /// Outputs and locks of jobs.
    pub fn jobs(&self) -> PathBuf {
        self.root.join("jobs")
    }

    /// Returns the directory of the runbooks that run without a server. An unfinished one is a file
    /// with its id as the name. Its jobs have the ids `RUNBOOK-NUMBER`.
    pub fn runbooks(&self) -> PathBuf {
        self.root.join("runbooks")
    }

    /// Returns the id of the unfinished runbook that has this job as a step.
    pub fn unfinished_runbook_of<'a>(&self, job: &'a quorate_ports::JobId) -> Option<&'a str> {
        let (runbook, _) = job.0.rsplit_once('-')?;
        self.runbooks().join(runbook).is_file().then_some(runbook)
    }

    /// Returns the directory of files that can be regenerated.
    pub fn cache(&self) -> PathBuf {
        self.root.join("cache")
    }
}

fn refuse_shared(root: &Path, number: u32) -> Result<(), StoreError> {
    let Some(name) = shared_filesystem::shared_name(number) else { return Ok(()) };
    let what = format!(
        "the directory is on {name}, but journals need a local disk; set QUORATE_HOME to a local \
         directory"
    );
    Err(storage_error(root, &what))
}

pub(crate) fn storage_error(path: &Path, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::Storage { path: path.display().to_string(), message: error.to_string() }
}

/// Opens a file and makes it private to its owner, whatever the umask or its earlier mode.
pub(crate) fn open_private(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let file = options.mode(0o600).open(path)?;
    if file.metadata()?.permissions().mode() & 0o777 != 0o600 {
        file.set_permissions(Permissions::from_mode(0o600))?;
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_home_writable_by_others() {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), Permissions::from_mode(0o777)).unwrap();
        let error = Home::open(dir.path()).unwrap_err().to_string();
        assert!(error.contains("chmod go-w"), "{error}");
        // Reading it shows names, and no content.
        fs::set_permissions(dir.path(), Permissions::from_mode(0o755)).unwrap();
        Home::open(dir.path()).unwrap();
    }

    #[test]
    fn rejects_home_of_another_user() {
        let dir = tempfile::tempdir().unwrap();
        let foreign = match rustix::process::geteuid().is_root() {
            true => {
                std::os::unix::fs::chown(dir.path(), Some(12_345), None).unwrap();
                dir.path()
            }
            // Its owner is root.
            false => Path::new("/usr"),
        };
        let error = Home::open(foreign).unwrap_err().to_string();
        assert!(error.contains("belongs to another user"), "{error}");
        assert!(error.contains("QUORATE_HOME"), "{error}");
    }

    #[test]
    fn rejects_home_on_shared_filesystem() {
        let dir = tempfile::tempdir().unwrap();
        let error = refuse_shared(dir.path(), 0x6969).unwrap_err().to_string();
        assert!(error.contains("NFS") && error.contains("QUORATE_HOME"), "{error}");
        let own = shared_filesystem::magic_number(dir.path()).unwrap();
        refuse_shared(dir.path(), own).unwrap();
    }
}
