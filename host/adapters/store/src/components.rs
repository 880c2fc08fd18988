//! The components that jobs began with: `components/DIGEST.wasm`. A job goes on with the very
//! bytes, whatever newer ones this machine has by then.
use crate::home::{Home, open_private, storage};
use quorate_ports::StoreError;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::DirBuilderExt,
    path::PathBuf,
    time::{Duration, SystemTime},
};

/// Between keeping a component and writing its job down lies less.
const NEW: Duration = Duration::from_secs(3_600);

/// How a component's file ends.
const SUFFIX: &str = ".wasm";

/// The directory of components, which belongs to this user alone.
#[derive(Clone, Debug)]
pub struct PinnedComponents {
    dir: PathBuf,
}

impl PinnedComponents {
    /// Those of a home directory.
    pub fn new(home: &Home) -> Self {
        Self { dir: home.root().join("components") }
    }

    fn path(&self, digest: &str) -> PathBuf {
        self.dir.join(format!("{digest}{SUFFIX}"))
    }

    /// Keeps a component under its digest, which is SHA-256 in hexadecimal. When this returns it
    /// would outlast a power cut.
    ///
    /// # Errors
    /// It can't be written.
    pub fn keep(&self, digest: &str, bytes: &[u8]) -> Result<(), StoreError> {
        let path = self.path(digest);
        let fault = |error: io::Error| storage(&path, &error);
        if fs::read(&path).is_ok_and(|there| there == bytes) {
            // It is as good as new: nobody removes it before its job is written down.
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

    /// The component with this digest; none where it isn't kept.
    ///
    /// # Errors
    /// It can't be read, or isn't what was kept.
    pub fn read(&self, digest: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let path = self.path(digest);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            bytes => bytes.map_err(|error| storage(&path, &error))?,
        };
        let is = format!("{:x}", Sha256::digest(&bytes));
        match is == digest {
            true => Ok(Some(bytes)),
            false => {
                let what = format!("it was changed: its digest is {is}, not that of its name");
                Err(storage(&path, &what))
            }
        }
    }

    /// Removes all but these, and those that were kept a moment ago for a job that isn't written
    /// down yet.
    ///
    /// # Errors
    /// One can't be removed.
    pub fn keep_only(&self, digests: &BTreeSet<String>) -> Result<(), StoreError> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            entries => entries.map_err(|error| storage(&self.dir, &error))?,
        };
        for entry in entries {
            let path = entry.map_err(|error| storage(&self.dir, &error))?.path();
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            // What else is there isn't ours, or is being written.
            let Some(digest) = name.strip_suffix(SUFFIX) else { continue };
            let kept = fs::metadata(&path).and_then(|metadata| metadata.modified());
            let age = kept.ok().and_then(|kept| kept.elapsed().ok()).unwrap_or_default();
            if !digests.contains(digest) && age > NEW {
                fs::remove_file(&path).map_err(|error| storage(&path, &error))?;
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
    fn a_component_is_kept_under_its_digest_until_nobody_names_it() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let pinned = PinnedComponents::new(&home);
        pinned.keep_only(&BTreeSet::new()).unwrap();
        assert_eq!(pinned.read(ABC), Ok(None));
        for _ in 0..2 {
            pinned.keep(ABC, b"abc").unwrap();
            assert_eq!(pinned.read(ABC), Ok(Some(b"abc".to_vec())));
        }
        let path = home.root().join(format!("components/{ABC}.wasm"));
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        pinned.keep_only(&[ABC.to_owned()].into()).unwrap();
        assert!(path.exists());
        fs::write(&path, "abd").unwrap();
        let error = pinned.read(ABC).unwrap_err().to_string();
        assert!(error.contains("it was changed"), "{error}");
        // What was changed is replaced by who has the right one.
        pinned.keep(ABC, b"abc").unwrap();
        assert_eq!(pinned.read(ABC), Ok(Some(b"abc".to_vec())));
        pinned.keep_only(&BTreeSet::new()).unwrap();
        assert!(path.exists(), "its job may be about to be written down");
        let then = SystemTime::now() - 2 * NEW;
        File::open(&path).unwrap().set_modified(then).unwrap();
        pinned.keep_only(&BTreeSet::new()).unwrap();
        assert!(!path.exists());
    }
}
