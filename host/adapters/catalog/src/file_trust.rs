//! Checks that no other user could have written or replaced a file that decides what runs.

use rustix::fs::{Mode, OFlags};
use std::{
    ffi::{OsStr, OsString},
    fs::{self, File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::{Component, Path, PathBuf},
};

/// The number of links on a path after which they count as a loop, as in the kernel.
const MAX_LINKS: usize = 40;
const WRITABLE_BY_OTHERS: u32 = 0o022;
const STICKY: u32 = 0o1000;

/// The reason why a file is untrusted or unreachable. A `step` is the file, or a directory or link
/// on its path.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TrustError {
    /// A step cannot be inspected.
    #[error("cannot access {}: {error}", step.display())]
    Unreadable {
        /// The step.
        step: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The links on the path form a loop.
    #[error("too many levels of symbolic links")]
    LinkLoop,
    /// A step belongs neither to this user nor to root.
    #[error("{} belongs to another user (uid {uid})", step.display())]
    ForeignOwner {
        /// The step.
        step: PathBuf,
        /// Its owner.
        uid: u32,
    },
    /// Users other than its owner may write to a step.
    #[error("{} is writable by other users", step.display())]
    Writable {
        /// The step.
        step: PathBuf,
    },
}

impl TrustError {
    /// Returns a command that fixes the problem, if there is one. A directory's owner may be
    /// deliberate, so no change of it is suggested.
    pub(crate) fn fix_command(&self) -> Option<String> {
        match self {
            Self::Unreadable { .. } | Self::LinkLoop => None,
            Self::ForeignOwner { step, .. } if step.is_dir() => None,
            Self::ForeignOwner { step, .. } => Some(format!("chown root {}", step.display())),
            Self::Writable { step } => Some(format!("chmod go-w {}", step.display())),
        }
    }
}

/// Resolves a path link by link, as the kernel does. Checks at each step that only this user and
/// root could redirect it.
///
/// # Errors
/// The path does not exist, or others may write to a step.
pub(crate) fn resolve_trusted(path: &Path) -> Result<PathBuf, TrustError> {
    walk(path, true)
}

/// Opens a file for reading, whose directory must belong to this user or to root.
///
/// Above that directory only links and their directories are checked. Homes often lie in
/// directories that a whole team may write to, and a user who moves a home there cannot create
/// another that belongs to this user.
///
/// # Errors
/// The file does not exist, or others may write to it or redirect a link.
pub(crate) fn open_trusted(path: &Path) -> Result<File, TrustError> {
    let real = walk(path, false)?;
    let fault = |error| TrustError::Unreadable { step: real.clone(), error };
    // Without `NONBLOCK`, opening a pipe would block.
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK;
    let opened = rustix::fs::open(&real, flags, Mode::empty());
    let file = File::from(opened.map_err(|error| fault(error.into()))?);
    // Others may have swapped a directory above the file since the walk.
    check_step(&real, &file.metadata().map_err(fault)?)?;
    Ok(file)
}

fn walk(path: &Path, check_every_step: bool) -> Result<PathBuf, TrustError> {
    let fault = |step: &Path, error| TrustError::Unreadable { step: step.to_owned(), error };
    let absolute = std::path::absolute(path).map_err(|error| fault(path, error))?;
    let mut at = PathBuf::from("/");
    let mut remaining = reversed_components(&absolute);
    let mut links = 0;
    while let Some(step) = remaining.pop() {
        if step == ".." {
            at.pop();
            continue;
        }
        let next = at.join(&step);
        let metadata = fs::symlink_metadata(&next).map_err(|error| fault(&next, error))?;
        if check_every_step || metadata.is_symlink() || remaining.is_empty() {
            if !check_every_step {
                check_step(&at, &fs::symlink_metadata(&at).map_err(|error| fault(&at, error))?)?;
            }
            check_step(&next, &metadata)?;
        }
        if !metadata.is_symlink() {
            at = next;
            continue;
        }
        links += 1;
        if links > MAX_LINKS {
            return Err(TrustError::LinkLoop);
        }
        let target = fs::read_link(&next).map_err(|error| fault(&next, error))?;
        if target.is_absolute() {
            at = PathBuf::from("/");
        }
        remaining.extend(reversed_components(&target));
    }
    Ok(at)
}

/// Returns the components of a path, the last first.
fn reversed_components(path: &Path) -> Vec<OsString> {
    let names = path.components().rev().filter_map(|component| match component {
        Component::Normal(name) => Some(name.to_owned()),
        Component::ParentDir => Some(OsStr::new("..").to_owned()),
        Component::RootDir | Component::CurDir | Component::Prefix(_) => None,
    });
    names.collect()
}

/// Refuses a step that others own or may write to. In a sticky directory, such as /tmp, they can
/// only add files, and these are theirs.
fn check_step(step: &Path, metadata: &Metadata) -> Result<(), TrustError> {
    let (step, uid) = (step.to_owned(), metadata.uid());
    if uid != 0 && uid != rustix::process::geteuid().as_raw() {
        return Err(TrustError::ForeignOwner { step, uid });
    }
    let is_open = metadata.mode() & WRITABLE_BY_OTHERS != 0;
    let is_sticky = metadata.is_dir() && metadata.mode() & STICKY != 0;
    match is_open && !is_sticky && !metadata.is_symlink() {
        true => Err(TrustError::Writable { step }),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        fs::Permissions,
        os::unix::fs::{PermissionsExt, symlink},
    };

    #[test]
    fn checks_every_step_of_path() {
        let dir = tempfile::tempdir().unwrap();
        let dir = fs::canonicalize(dir.path()).unwrap();
        let (open, own) = (dir.join("open"), dir.join("own"));
        fs::create_dir(&open).unwrap();
        fs::create_dir(&own).unwrap();
        fs::write(own.join("file"), "").unwrap();
        // Any user who may write to `open` can redirect its link.
        symlink("../own/file", open.join("link")).unwrap();
        symlink("open/link", dir.join("far")).unwrap();
        assert_eq!(resolve_trusted(&dir.join("far")).unwrap(), own.join("file"));
        fs::set_permissions(&open, Permissions::from_mode(0o777)).unwrap();
        let fault = resolve_trusted(&dir.join("far")).unwrap_err();
        assert_eq!(fault.fix_command(), Some(format!("chmod go-w {}", open.display())), "{fault}");
        assert!(super::open_trusted(&dir.join("far")).is_err());
        fs::set_permissions(&open, Permissions::from_mode(0o1777)).unwrap();
        assert_eq!(resolve_trusted(&dir.join("far")).unwrap(), own.join("file"));
    }

    #[test]
    fn open_accepts_home_in_team_directory() {
        let dir = tempfile::tempdir().unwrap();
        let (team, home) = (dir.path().join("team"), dir.path().join("team/home"));
        fs::create_dir_all(&home).unwrap();
        fs::write(home.join("file"), "").unwrap();
        fs::set_permissions(&home, Permissions::from_mode(0o755)).unwrap();
        fs::set_permissions(home.join("file"), Permissions::from_mode(0o644)).unwrap();
        fs::set_permissions(&team, Permissions::from_mode(0o2775)).unwrap();
        assert!(resolve_trusted(&home.join("file")).is_err());
        assert!(open_trusted(&home.join("file")).is_ok());
        fs::set_permissions(&home, Permissions::from_mode(0o775)).unwrap();
        assert!(open_trusted(&home.join("file")).is_err());
    }

    #[test]
    fn reports_link_loops_and_dangling_links() {
        let dir = tempfile::tempdir().unwrap();
        symlink("b", dir.path().join("a")).unwrap();
        symlink("a", dir.path().join("b")).unwrap();
        symlink("nowhere", dir.path().join("c")).unwrap();
        assert!(matches!(resolve_trusted(&dir.path().join("a")), Err(TrustError::LinkLoop)));
        assert!(matches!(
            resolve_trusted(&dir.path().join("c")),
            Err(TrustError::Unreadable { .. })
        ));
    }
}
