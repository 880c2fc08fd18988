//! Whether others could have written a file that decides what runs, or put another in its place.

use rustix::fs::{Mode, OFlags};
use std::{
    ffi::{OsStr, OsString},
    fs::{self, File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::{Component, Path, PathBuf},
};

/// Links on the way to a file, after which they are taken for a circle; as the kernel does.
const LINKS: usize = 40;
const WRITABLE_BY_OTHERS: u32 = 0o022;
const STICKY: u32 = 0o1000;

/// Why a file isn't trusted, or can't be reached. A `step` is the file, or lies on the way to it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Fault {
    /// It can't be looked at.
    #[error("{} can't be looked at: {error}", step.display())]
    Unreadable {
        /// What can't.
        step: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// Links on the way lead in a circle.
    #[error("its links lead in a circle")]
    Circle,
    /// Somebody else than this user and root owns it.
    #[error("{} belongs to another user (uid {uid})", step.display())]
    Foreign {
        /// What they own.
        step: PathBuf,
        /// Who.
        uid: u32,
    },
    /// Somebody else than its owner may write to it.
    #[error("others may write to {}", step.display())]
    Writable {
        /// What they may write to.
        step: PathBuf,
    },
}

impl Fault {
    /// What to type, where that helps. Whose a directory is may have its reasons.
    pub(crate) fn cure(&self) -> Option<String> {
        match self {
            Self::Unreadable { .. } | Self::Circle => None,
            Self::Foreign { step, .. } if step.is_dir() => None,
            Self::Foreign { step, .. } => Some(format!("chown root {}", step.display())),
            Self::Writable { step } => Some(format!("chmod go-w {}", step.display())),
        }
    }
}

/// Goes to a file or directory as the kernel does, link by link, and looks at each step whether
/// anybody but this user and root could lead it elsewhere. Gives where it ends.
///
/// # Errors
/// There is nothing, or others may write to a step.
pub(crate) fn follow(path: &Path) -> Result<PathBuf, Fault> {
    walk(path, true)
}

/// Opens a file to read, in a directory that is known to be this user's, or root's. Above that only
/// links count, and where they lie: whoever moves a directory there can't make another that is this
/// user's, and homes lie in directories that a whole team may write to.
///
/// # Errors
/// There is nothing, or others may write to it or lead a link elsewhere.
pub(crate) fn open(path: &Path) -> Result<File, Fault> {
    let real = walk(path, false)?;
    let fault = |error| Fault::Unreadable { step: real.clone(), error };
    // Without `NONBLOCK` a pipe would be waited for.
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK;
    let opened = rustix::fs::open(&real, flags, Mode::empty());
    let file = File::from(opened.map_err(|error| fault(error.into()))?);
    // Others may have swapped a directory above the file since the walk.
    check(&real, &file.metadata().map_err(fault)?)?;
    Ok(file)
}

fn walk(path: &Path, each: bool) -> Result<PathBuf, Fault> {
    let fault = |step: &Path, error| Fault::Unreadable { step: step.to_owned(), error };
    let absolute = std::path::absolute(path).map_err(|error| fault(path, error))?;
    let mut at = PathBuf::from("/");
    let mut ahead = steps(&absolute);
    let mut links = 0;
    while let Some(step) = ahead.pop() {
        if step == ".." {
            at.pop();
            continue;
        }
        let next = at.join(&step);
        let metadata = fs::symlink_metadata(&next).map_err(|error| fault(&next, error))?;
        if each || metadata.is_symlink() || ahead.is_empty() {
            if !each {
                check(&at, &fs::symlink_metadata(&at).map_err(|error| fault(&at, error))?)?;
            }
            check(&next, &metadata)?;
        }
        if !metadata.is_symlink() {
            at = next;
            continue;
        }
        links += 1;
        if links > LINKS {
            return Err(Fault::Circle);
        }
        let target = fs::read_link(&next).map_err(|error| fault(&next, error))?;
        if target.is_absolute() {
            at = PathBuf::from("/");
        }
        ahead.extend(steps(&target));
    }
    Ok(at)
}

/// The names on a path, the last first.
fn steps(path: &Path) -> Vec<OsString> {
    let names = path.components().rev().filter_map(|component| match component {
        Component::Normal(name) => Some(name.to_owned()),
        Component::ParentDir => Some(OsStr::new("..").to_owned()),
        Component::RootDir | Component::CurDir | Component::Prefix(_) => None,
    });
    names.collect()
}

/// Refuses a step that others own or may write to. In a sticky directory, such as /tmp, they can
/// only add files, and these are theirs.
fn check(step: &Path, metadata: &Metadata) -> Result<(), Fault> {
    let (step, uid) = (step.to_owned(), metadata.uid());
    if uid != 0 && uid != rustix::process::geteuid().as_raw() {
        return Err(Fault::Foreign { step, uid });
    }
    let is_open = metadata.mode() & WRITABLE_BY_OTHERS != 0;
    let is_sticky = metadata.is_dir() && metadata.mode() & STICKY != 0;
    match is_open && !is_sticky && !metadata.is_symlink() {
        true => Err(Fault::Writable { step }),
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
    fn every_step_of_the_way_counts() {
        let dir = tempfile::tempdir().unwrap();
        let dir = fs::canonicalize(dir.path()).unwrap();
        let (open, own) = (dir.join("open"), dir.join("own"));
        fs::create_dir(&open).unwrap();
        fs::create_dir(&own).unwrap();
        fs::write(own.join("file"), "").unwrap();
        // Whoever may write to `open` may lead its link elsewhere.
        symlink("../own/file", open.join("link")).unwrap();
        symlink("open/link", dir.join("far")).unwrap();
        assert_eq!(follow(&dir.join("far")).unwrap(), own.join("file"));
        fs::set_permissions(&open, Permissions::from_mode(0o777)).unwrap();
        let fault = follow(&dir.join("far")).unwrap_err();
        assert_eq!(fault.cure(), Some(format!("chmod go-w {}", open.display())), "{fault}");
        assert!(super::open(&dir.join("far")).is_err());
        fs::set_permissions(&open, Permissions::from_mode(0o1777)).unwrap();
        assert_eq!(follow(&dir.join("far")).unwrap(), own.join("file"));
    }

    #[test]
    fn a_home_may_lie_where_a_team_may_write() {
        let dir = tempfile::tempdir().unwrap();
        let (team, home) = (dir.path().join("team"), dir.path().join("team/home"));
        fs::create_dir_all(&home).unwrap();
        fs::write(home.join("file"), "").unwrap();
        fs::set_permissions(&home, Permissions::from_mode(0o755)).unwrap();
        fs::set_permissions(home.join("file"), Permissions::from_mode(0o644)).unwrap();
        fs::set_permissions(&team, Permissions::from_mode(0o2775)).unwrap();
        assert!(follow(&home.join("file")).is_err());
        assert!(open(&home.join("file")).is_ok());
        fs::set_permissions(&home, Permissions::from_mode(0o775)).unwrap();
        assert!(open(&home.join("file")).is_err());
    }

    #[test]
    fn links_in_a_circle_and_links_to_nothing_have_an_end() {
        let dir = tempfile::tempdir().unwrap();
        symlink("b", dir.path().join("a")).unwrap();
        symlink("a", dir.path().join("b")).unwrap();
        symlink("nowhere", dir.path().join("c")).unwrap();
        assert!(matches!(follow(&dir.path().join("a")), Err(Fault::Circle)));
        assert!(matches!(follow(&dir.path().join("c")), Err(Fault::Unreadable { .. })));
    }
}
