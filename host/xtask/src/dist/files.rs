//! File operations with fixed permissions, and with errors that name the file.
use crate::cannot;
use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// Creates a directory, and removes what it held.
pub(super) fn empty_directory(path: &Path) -> Result<(), String> {
    if path.exists() {
        fs::remove_dir_all(path).map_err(cannot("remove", path))?;
    }
    create_directory(path)
}

/// Creates a directory and its missing parents, readable by everyone whatever the umask is.
pub(super) fn create_directory(path: &Path) -> Result<(), String> {
    if path.is_dir() {
        return Ok(());
    }
    path.parent().map_or(Ok(()), create_directory)?;
    fs::create_dir(path).map_err(cannot("create", path))?;
    set_mode(path, 0o755)
}

/// Reads a file.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, String> {
    fs::read(path).map_err(cannot("read", path))
}

/// Writes a file that everyone can read, and creates its directory.
pub(super) fn write(path: &Path, bytes: impl AsRef<[u8]>) -> Result<(), String> {
    path.parent().map_or(Ok(()), create_directory)?;
    fs::write(path, bytes).map_err(cannot("write", path))?;
    set_mode(path, 0o644)
}

/// Writes a shell script that everyone can run, and that ends at its first error.
pub(super) fn write_script(path: &Path, commands: &str) -> Result<(), String> {
    write(path, format!("#!/bin/sh\nset -e\n{commands}"))?;
    set_mode(path, 0o755)
}

/// Copies a file, or all files below a directory. Only files directly in `bin` are executable.
pub(super) fn copy(from: &Path, to: &Path) -> Result<(), String> {
    if from.is_dir() {
        return list(from)?.iter().try_for_each(|file| copy(&from.join(file), &to.join(file)));
    }
    write(to, read(from)?)?;
    match to.parent().is_some_and(|folder| folder.ends_with("bin")) {
        true => set_mode(to, 0o755),
        false => Ok(()),
    }
}

/// Renames a file or a directory.
pub(super) fn rename(from: &Path, to: &Path) -> Result<(), String> {
    fs::rename(from, to).map_err(cannot("move", from))
}

/// Returns the size of a file in bytes.
pub(super) fn size(path: &Path) -> Result<u64, String> {
    Ok(fs::metadata(path).map_err(cannot("read", path))?.len())
}

/// Returns all files below a directory, relative to it and sorted.
pub(super) fn list(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(cannot("read", folder))? {
        let name = PathBuf::from(entry.map_err(cannot("read", folder))?.file_name());
        match folder.join(&name).is_dir() {
            true => files.extend(list(&folder.join(&name))?.iter().map(|file| name.join(file))),
            false => files.push(name),
        }
    }
    files.sort();
    Ok(files)
}

fn set_mode(path: &Path, mode: u32) -> Result<(), String> {
    fs::set_permissions(path, Permissions::from_mode(mode)).map_err(cannot("chmod", path))
}
