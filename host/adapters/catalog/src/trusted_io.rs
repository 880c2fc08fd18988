//! Trusted reads of the files that decide what may run, and atomic writes.
use crate::CatalogError;
use crate::file_trust::TrustError;
use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

/// The suffix of a file that is being written.
pub(crate) const TEMP_SUFFIX: &str = ".new";

/// Reads a file that only this user or root can have written; `None` if it does not exist.
///
/// # Errors
/// The file is unreadable, or others can write to it, replace it, or redirect a link on its path.
pub(crate) fn read_trusted(path: &Path) -> Result<Option<String>, CatalogError> {
    let fault = |error: io::Error| CatalogError::in_file(path, error);
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        there => there.map_err(fault)?,
    };
    // A dangling link is an error, not a missing file.
    io::read_to_string(open_regular(path)?).map(Some).map_err(fault)
}

/// Reads a file that this crate wrote, and that nobody else can have replaced; `None` if it does
/// not exist.
///
/// # Errors
/// The file is unreadable or not a regular file, or others can write to it or to its directory.
pub(crate) fn read_stored(path: &Path) -> Result<Option<Vec<u8>>, CatalogError> {
    let fault = |error: io::Error| CatalogError::in_file(path, error);
    let metadata = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        metadata => metadata.map_err(fault)?,
    };
    if !metadata.is_file() {
        return Err(CatalogError::in_file(
            path,
            "an installed plugin file was replaced by something that is not a regular file",
        )
        .hint("remove it, then run `quorate plugin update` to fetch it again"));
    }
    let mut bytes = Vec::new();
    open_regular(path)?.read_to_end(&mut bytes).map_err(fault)?;
    Ok(Some(bytes))
}

/// Opens a regular file that only this user or root can have written.
pub(crate) fn open_regular(path: &Path) -> Result<File, CatalogError> {
    let file =
        crate::file_trust::open_trusted(path).map_err(|fault| untrusted_error(path, &fault))?;
    match file.metadata().map_err(|error| CatalogError::in_file(path, error))?.is_file() {
        true => Ok(file),
        false => Err(CatalogError::in_file(path, "not a regular file")),
    }
}

fn untrusted_error(path: &Path, fault: &TrustError) -> CatalogError {
    let error = CatalogError::in_file(path, fault);
    match fault.fix_command() {
        Some(fix) => error
            .hint(format!("this file controls what runs on your nodes; protect it with: {fix}")),
        None => error,
    }
}

/// Writes a file atomically and durably. Only one process may write the same file at a time.
pub(crate) fn write_atomically(path: &Path, bytes: &[u8], mode: u32) -> Result<(), CatalogError> {
    let fault = |error: io::Error| CatalogError::in_file(path, error);
    // The file may be a link into a repository; keep the link.
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let new = temp_path(&path);
    // A file that a crash left there would keep its old mode.
    let _ = fs::remove_file(&new);
    let mut options = OpenOptions::new();
    let file = options.write(true).create_new(true).mode(mode).open(&new);
    let written = file
        .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
        .and_then(|()| fs::rename(&new, &path));
    if written.is_err() {
        // Report the first error.
        let _ = fs::remove_file(&new);
    }
    written.map_err(fault)?;
    let directory = path.parent().unwrap_or(Path::new("."));
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(fault)
}

fn temp_path(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(TEMP_SUFFIX);
    path.with_file_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs::Permissions, os::unix::fs::PermissionsExt};

    #[test]
    fn rejects_file_that_others_can_write_or_replace() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("policy.toml");
        assert_eq!(read_trusted(&path), Ok(None));
        write_atomically(&path, b"x", 0o644).unwrap();
        assert_eq!(read_trusted(&path), Ok(Some("x".into())));
        for (what, usual) in [(path.as_path(), 0o644), (dir.path(), 0o700)] {
            fs::set_permissions(what, Permissions::from_mode(0o775)).unwrap();
            let error = read_trusted(&path).unwrap_err();
            assert!(error.message.contains("writable by other users"), "{error}");
            assert!(
                error.hints[0].ends_with(&format!("chmod go-w {}", what.display())),
                "{error:?}"
            );
            fs::set_permissions(what, Permissions::from_mode(usual)).unwrap();
        }
        let link = dir.path().join("link");
        std::os::unix::fs::symlink("nowhere", &link).unwrap();
        assert!(read_trusted(&link).is_err());
        let directory = dir.path().join("directory");
        fs::create_dir(&directory).unwrap();
        assert!(read_trusted(&directory).unwrap_err().message.contains("regular file"));
    }

    #[test]
    fn swapped_home_never_yields_untrusted_file() {
        let team = tempfile::tempdir().unwrap();
        let homes = [("mine", 0o644), ("theirs", 0o666)].map(|(name, mode)| {
            let home = team.path().join(name);
            fs::create_dir(&home).unwrap();
            fs::set_permissions(&home, Permissions::from_mode(0o755)).unwrap();
            fs::write(home.join("file"), name).unwrap();
            fs::set_permissions(home.join("file"), Permissions::from_mode(mode)).unwrap();
            home
        });
        let (place, file) = (team.path().join("home"), team.path().join("home/file"));
        std::thread::scope(|scope| {
            let swaps = scope.spawn(|| {
                for home in homes.iter().cycle().take(50_000) {
                    fs::rename(home, &place).unwrap();
                    fs::rename(&place, home).unwrap();
                }
            });
            while !swaps.is_finished() {
                assert_ne!(read_trusted(&file), Ok(Some("theirs".into())));
                assert_ne!(read_stored(&file), Ok(Some("theirs".into())));
            }
        });
    }

    #[test]
    fn atomic_write_keeps_symlink() {
        let dir = tempfile::tempdir().unwrap();
        let (real, link) = (dir.path().join("real"), dir.path().join("link"));
        fs::write(&real, "old").unwrap();
        std::os::unix::fs::symlink(&real, &link).unwrap();
        write_atomically(&link, b"new", 0o644).unwrap();
        assert_eq!(fs::read_to_string(&real).unwrap(), "new");
        assert!(link.is_symlink());
    }
}
