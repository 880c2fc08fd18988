//! Chooses and sets the owner and group of an uploaded file.
use crate::{request::FileUpload, script};
use quorate_lifecycle::Paths;
use quorate_sdk::{Failure, FileFacts, Files, Host, Node, Script};

/// The packages' directory, of which the configuration may be a subdirectory.
const PACKAGE_DIR: &str = "/etc/cassandra";

/// The owner that a file has and the one that it shall have, each as `UID:GID`.
pub(crate) struct Ownership {
    /// `None` if the file doesn't exist.
    pub(crate) old: Option<String>,
    pub(crate) new: String,
}

/// Chooses the owner of a sent file, and checks that this login can set it. `None` means that the
/// file keeps its owner, or belongs to the login.
pub(crate) fn choose<H: Host + Files + Script>(
    node: &Node<H>,
    (upload, is_new): (&FileUpload, bool),
    file: &FileFacts,
    paths: &Paths,
    warnings: &mut Vec<String>,
) -> Result<Option<Ownership>, Failure> {
    let (user, group) = match &upload.owner {
        Some(user) => (user.clone(), upload.group.clone().unwrap_or_default()),
        None if !is_new => return Ok(None),
        None => match readable_by_cassandra(node, upload, file, paths, warnings)? {
            Some(owner) => owner,
            None => return Ok(None),
        },
    };
    let output = script::run(node, "checking the owner", ["owner", &file.path, &user, &group])?;
    let (old, new) = output.split_once(' ').ok_or_else(|| {
        Failure::new("file", format!("cannot read the owner of {}: {output:?}", file.path))
    })?;
    Ok(Some(Ownership { old: (old != "-").then(|| old.into()), new: new.into() }))
}

/// Returns the user (empty: unchanged) and group with which Cassandra can read a file that root
/// creates. A file outside of Cassandra's configuration stays root's: root may execute it.
fn readable_by_cassandra<H: Host + Files + Script>(
    node: &Node<H>,
    upload: &FileUpload,
    file: &FileFacts,
    paths: &Paths,
    warnings: &mut Vec<String>,
) -> Result<Option<(String, String)>, Failure> {
    let allows = |bit| u32::from_str_radix(&file.mode, 8).is_ok_and(|mode| mode & bit != 0);
    if allows(0o004) {
        return Ok(None);
    }
    // Cassandra itself creates its keyspace `system` and its log; root may own their parents.
    let data = paths.directory_settings(node).and_then(|settings| settings.sstables());
    let system = data.unwrap_or_default().into_iter().map(|data| format!("{data}/system"));
    let models: Vec<_> = system.chain(paths.log.clone()).collect();
    let words = ["account"].into_iter().chain(models.iter().map(String::as_str));
    let account = script::run(node, "finding Cassandra's account", words)?;
    if account.is_empty() || account.starts_with("0:") {
        return Ok(None);
    }
    let given = upload.path(paths);
    let is_below = |dir: &str| given.starts_with(&format!("{dir}/")) && !given.contains("/../");
    match account.split_once(':').filter(|_| is_below(&paths.conf_dir) || is_below(PACKAGE_DIR)) {
        Some((_, gid)) if allows(0o040) => Ok(Some((String::new(), gid.into()))),
        Some((uid, gid)) => Ok(Some((uid.into(), gid.into()))),
        None => {
            warnings.push(format!(
                "{} will belong to root, and Cassandra may be unable to read it; name an owner \
                 with --file LOCAL:REMOTE:MODE:OWNER",
                file.path
            ));
            Ok(None)
        }
    }
}

/// Gives a file to `UID:GID`.
pub(crate) fn set<H: Host + Script>(
    node: &Node<H>,
    path: &str,
    owner: &str,
) -> Result<(), Failure> {
    script::run(node, "setting the owner", ["chown", path, owner]).map(drop)
}

/// Gives a file to the owner and group of another.
pub(crate) fn copy<H: Host + Script>(node: &Node<H>, from: &str, to: &str) -> Result<(), Failure> {
    script::run(node, "restoring the owner", ["chown-like", to, from]).map(drop)
}
