//! Reads and replaces files in a project, without following links.
use crate::{embedded::SDK_DIR, sdk_error::SdkError};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, ErrorKind, Write},
    path::Path,
};

/// The beginning of the name of a directory in which an update prepares its files.
pub(crate) const STAGING_PREFIX: &str = ".sdk-update-";

/// Reads a file of the project. Returns `None` if it does not exist.
pub(crate) fn read(project: &Path, path: &str) -> Result<Option<Vec<u8>>, SdkError> {
    let mut file = project.to_owned();
    for part in path.split('/') {
        file.push(part);
        if file.is_symlink() {
            return Err(SdkError::Symlink(file));
        }
    }
    let bytes = match fs::metadata(&file) {
        Ok(metadata) if metadata.is_file() => fs::read(&file).map(Some),
        Ok(_) => Err(io::Error::other("not a regular file")),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    };
    bytes.map_err(SdkError::io("read", &file))
}

/// Copies a file to `PATH.orig`, or to `PATH.orig.N` if that exists. Returns the copy's path.
pub(crate) fn back_up(project: &Path, path: &str) -> Result<String, SdkError> {
    let original = project.join(path);
    let bytes = fs::read(&original).map_err(SdkError::io("read", &original))?;
    let (mut backup, mut number) = (format!("{path}.orig"), 1);
    while project.join(&backup).symlink_metadata().is_ok() {
        number += 1;
        backup = format!("{path}.orig.{number}");
    }
    let file = project.join(&backup);
    write_new(&file, &bytes).map_err(SdkError::io("write", &file))?;
    Ok(backup)
}

/// Replaces each file atomically and keeps its mode, or removes it if its content is `None`.
///
/// Writes all contents before the first replacement, so a full disk leaves the files unchanged.
/// The changes are on disk when this returns.
pub(crate) fn replace(project: &Path, files: &[(&str, Option<&[u8]>)]) -> Result<(), SdkError> {
    let sdk_dir = project.join(SDK_DIR);
    let staging = tempfile::Builder::new().prefix(STAGING_PREFIX).tempdir_in(&sdk_dir);
    let staging = staging.map_err(SdkError::io("write", &sdk_dir))?;
    let staged = |index: usize| staging.path().join(index.to_string());
    for (index, (path, content)) in files.iter().enumerate() {
        if let Some(bytes) = content {
            let file = project.join(path);
            write_new(&staged(index), bytes).map_err(SdkError::io("write", &file))?;
            if let Ok(old) = file.metadata() {
                fs::set_permissions(staged(index), old.permissions())
                    .map_err(SdkError::io("write", &file))?;
            }
        }
    }
    let mut directories = BTreeSet::new();
    for (index, (path, content)) in files.iter().enumerate() {
        let file = project.join(path);
        let directory = file.parent().unwrap_or(project);
        match content {
            Some(_) => fs::create_dir_all(directory)
                .and_then(|()| fs::rename(staged(index), &file))
                .map_err(SdkError::io("write", &file))?,
            None => fs::remove_file(&file).map_err(SdkError::io("remove", &file))?,
        }
        directories.insert(directory.to_owned());
    }
    directories.iter().try_for_each(|directory| {
        let synced = File::open(directory).and_then(|handle| handle.sync_all());
        synced.map_err(SdkError::io("write", directory))
    })
}

/// Removes the staging directories of interrupted updates.
pub(crate) fn remove_old_staging(project: &Path) -> Result<(), SdkError> {
    let sdk_dir = project.join(SDK_DIR);
    for entry in fs::read_dir(&sdk_dir).map_err(SdkError::io("read", &sdk_dir))? {
        let entry = entry.map_err(SdkError::io("read", &sdk_dir))?;
        if entry.file_name().to_string_lossy().starts_with(STAGING_PREFIX) {
            let staging = entry.path();
            fs::remove_dir_all(&staging).map_err(SdkError::io("remove", &staging))?;
        }
    }
    Ok(())
}

fn write_new(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}
