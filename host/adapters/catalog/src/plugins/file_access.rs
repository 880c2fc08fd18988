//! Reads files that decide what may run, and writes files whole or not at all.
use crate::plugins::PluginError;
use crate::trust::Fault;
use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

/// How the name of a file ends that is being written.
pub(crate) const HALF: &str = ".new";

/// Reads a file that only this user or root can have written; none where it isn't there.
///
/// # Errors
/// It can't be read, or others may write to it, put another in its place, or lead a link on the way
/// elsewhere.
pub(crate) fn read_trusted(path: &Path) -> Result<Option<String>, PluginError> {
    let fault = |error: io::Error| PluginError::file(path, error);
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        there => there.map_err(fault)?,
    };
    // A link that leads nowhere is a mistake, and no absence.
    io::read_to_string(open_regular(path)?).map(Some).map_err(fault)
}

/// Reads a file that was written here, and that nobody else can have put in its place; none where
/// it isn't there.
///
/// # Errors
/// It can't be read, is a link or another thing that was never written here, or others may write to
/// it or to its directory.
pub(crate) fn read_own(path: &Path) -> Result<Option<Vec<u8>>, PluginError> {
    let fault = |error: io::Error| PluginError::file(path, error);
    let metadata = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        metadata => metadata.map_err(fault)?,
    };
    if !metadata.is_file() {
        return Err(PluginError::file(path, "it isn't the regular file that was written there")
            .hint("remove it, and `quorate plugin update` takes it from its source again"));
    }
    let mut bytes = Vec::new();
    open_regular(path)?.read_to_end(&mut bytes).map_err(fault)?;
    Ok(Some(bytes))
}

fn open_regular(path: &Path) -> Result<File, PluginError> {
    let file = crate::trust::open(path).map_err(|fault| untrusted(path, &fault))?;
    match file.metadata().map_err(|error| PluginError::file(path, error))?.is_file() {
        true => Ok(file),
        false => Err(PluginError::file(path, "it isn't a regular file")),
    }
}

fn untrusted(path: &Path, fault: &Fault) -> PluginError {
    let error = PluginError::file(path, fault);
    match fault.cure() {
        Some(cure) => error.hint(format!("it decides what may run on your nodes: {cure}")),
        None => error,
    }
}

/// Writes a file whole or not at all. When this returns it would outlast a power cut. Only one
/// process may write the same file at a time.
pub(crate) fn write_whole(path: &Path, bytes: &[u8], mode: u32) -> Result<(), PluginError> {
    let fault = |error: io::Error| PluginError::file(path, error);
    // The file may be a link into somebody's repository, and stays one.
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let new = beside(&path);
    // What a crash left there has the mode of its making.
    let _ = fs::remove_file(&new);
    let mut options = OpenOptions::new();
    let file = options.write(true).create_new(true).mode(mode).open(&new);
    let written = file
        .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
        .and_then(|()| fs::rename(&new, &path));
    if written.is_err() {
        // The first error is the one to tell.
        let _ = fs::remove_file(&new);
    }
    written.map_err(fault)?;
    let directory = path.parent().unwrap_or(Path::new("."));
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(fault)
}

fn beside(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(HALF);
    path.with_file_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs::Permissions, os::unix::fs::PermissionsExt};

    #[test]
    fn what_others_may_write_is_refused_and_so_is_what_they_may_replace() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("policy.toml");
        assert_eq!(read_trusted(&path), Ok(None));
        write_whole(&path, b"x", 0o644).unwrap();
        assert_eq!(read_trusted(&path), Ok(Some("x".into())));
        for (what, usual) in [(path.as_path(), 0o644), (dir.path(), 0o700)] {
            fs::set_permissions(what, Permissions::from_mode(0o775)).unwrap();
            let error = read_trusted(&path).unwrap_err();
            assert!(error.what.contains("others may write"), "{error}");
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
        assert!(read_trusted(&directory).unwrap_err().what.contains("regular file"));
    }

    #[test]
    fn a_home_that_is_swapped_meanwhile_gives_no_file_of_others() {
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
                assert_ne!(read_own(&file), Ok(Some("theirs".into())));
            }
        });
    }

    #[test]
    fn a_link_stays_one() {
        let dir = tempfile::tempdir().unwrap();
        let (real, link) = (dir.path().join("real"), dir.path().join("link"));
        fs::write(&real, "old").unwrap();
        std::os::unix::fs::symlink(&real, &link).unwrap();
        write_whole(&link, b"new", 0o644).unwrap();
        assert_eq!(fs::read_to_string(&real).unwrap(), "new");
        assert!(link.is_symlink());
    }
}
