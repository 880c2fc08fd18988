//! Stores the components that jobs were created with, as `components/DIGEST.wasm`. A job continues
//! with exactly those bytes, whatever newer versions this machine has by then.
use crate::digest::sha256_hex;
use crate::home::{Home, open_private, storage_error};
use quorate_ports::StoreError;
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::DirBuilderExt,
    path::PathBuf,
    time::{Duration, SystemTime},
};

/// Longer than the time between storing a component and journalling its job.
const GRACE_PERIOD: Duration = Duration::from_secs(3_600);

/// The suffix of a component's file.
const SUFFIX: &str = ".wasm";

/// The directory of components, which belongs to this user alone.
#[derive(Clone, Debug)]
pub struct PinnedComponents {
    dir: PathBuf,
}

impl PinnedComponents {
    /// Returns the components of a home directory.
    pub fn new(home: &Home) -> Self {
        Self { dir: home.root().join("components") }
    }

    pub(crate) fn path(&self, digest: &str) -> PathBuf {
        self.dir.join(format!("{digest}{SUFFIX}"))
    }

    /// Stores a component under its digest, which is SHA-256 in hexadecimal. The file is synced to
    /// disk when this returns.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn store(&self, digest: &str, bytes: &[u8]) -> Result<(), StoreError> {
        let path = self.path(digest);
        let fault = |error: io::Error| storage_error(&path, &error);
        if fs::read(&path).is_ok_and(|existing| existing == bytes) {
            // Renew the file's time, so that it is not removed before its job is journalled.
            let touched = File::open(&path).and_then(|file| file.set_modified(SystemTime::now()));
            return touched.map_err(fault);
        }
        let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.dir);
        made.map_err(fault)?;
        // Another process may write the same.
        let new = self.dir.join(format!("{digest}.{}", std::process::id()));
        let mut options = File::options();
        let mut file =
            open_private(options.write(true).create(true).truncate(true), &new).map_err(fault)?;
        file.write_all(bytes).and_then(|()| file.sync_all()).map_err(fault)?;
        fs::rename(&new, &path).map_err(fault)?;
        File::open(&self.dir).and_then(|dir| dir.sync_all()).map_err(fault)
    }

    /// Returns the component with this digest, or `None` if it is not stored.
    ///
    /// # Errors
    /// The file cannot be read, or does not match its digest.
    pub fn read(&self, digest: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let path = self.path(digest);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            bytes => bytes.map_err(|error| storage_error(&path, &error))?,
        };
        let actual = sha256_hex(&bytes);
        match actual == digest {
            true => Ok(Some(bytes)),
            false => {
                let what =
                    format!("the file was changed: its digest {actual} does not match its name");
                Err(storage_error(&path, &what))
            }
        }
    }

    /// Removes all components but these. Recently stored ones stay, since their job may not be
    /// journalled yet.
    ///
    /// # Errors
    /// A file cannot be removed.
    pub fn remove_unused(&self, digests: &BTreeSet<String>) -> Result<(), StoreError> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            entries => entries.map_err(|error| storage_error(&self.dir, &error))?,
        };
        for entry in entries {
            let path = entry.map_err(|error| storage_error(&self.dir, &error))?.path();
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            // Any other file is not ours, or is being written.
            let Some(digest) = name.strip_suffix(SUFFIX) else { continue };
            let modified = fs::metadata(&path).and_then(|metadata| metadata.modified());
            let age =
                modified.ok().and_then(|modified| modified.elapsed().ok()).unwrap_or_default();
            if !digests.contains(digest) && age > GRACE_PERIOD {
                fs::remove_file(&path).map_err(|error| storage_error(&path, &error))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    /// SHA-256 of `abc`.
    const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

    #[test]
    fn component_is_stored_by_digest_until_unused() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let pinned = PinnedComponents::new(&home);
        pinned.remove_unused(&BTreeSet::new()).unwrap();
        assert_eq!(pinned.read(ABC), Ok(None));
        for _ in 0..2 {
            pinned.store(ABC, b"abc").unwrap();
            assert_eq!(pinned.read(ABC), Ok(Some(b"abc".to_vec())));
        }
        let path = home.root().join(format!("components/{ABC}.wasm"));
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        pinned.remove_unused(&[ABC.to_owned()].into()).unwrap();
        assert!(path.exists());
        fs::write(&path, "abd").unwrap();
        let error = pinned.read(ABC).unwrap_err().to_string();
        assert!(error.contains("was changed"), "{error}");
        // Storing the right bytes replaces a corrupted file.
        pinned.store(ABC, b"abc").unwrap();
        assert_eq!(pinned.read(ABC), Ok(Some(b"abc".to_vec())));
        pinned.remove_unused(&BTreeSet::new()).unwrap();
        assert!(path.exists(), "its job may be about to be written down");
        let then = SystemTime::now() - 2 * GRACE_PERIOD;
        File::open(&path).unwrap().set_modified(then).unwrap();
        pinned.remove_unused(&BTreeSet::new()).unwrap();
        assert!(!path.exists());
    }
}
