//! Checks which versions of the SSTable format `big` a node can read. The source is Cassandra's
//! `BigFormat`.
use quorate_lifecycle::{Line, Release};
use quorate_sdk::Failure;

/// The storage mode in which 5.0 reads and writes the format of 4.x.
const OLD_MODE: &str = "CASSANDRA_4";

/// A running Cassandra, as a reader of SSTables.
pub(crate) struct SstableReader {
    release: Release,
    /// The fix for a node that runs in [`OLD_MODE`]; `None` in any other mode.
    old_mode_hint: Option<&'static str>,
}

impl SstableReader {
    pub(crate) fn new(release: Release) -> Self {
        Self { release, old_mode_hint: None }
    }

    /// `mode` is that of cassandra.yaml. `local_files` are the names of system.local's SSTables,
    /// which show whether the process has started with that mode.
    pub(crate) fn with_storage_mode(release: Release, mode: &str, local_files: &str) -> Self {
        let is_old = |name: &str| name.starts_with(['m', 'n']) && name.contains("-big-");
        let old_mode_hint = if mode.eq_ignore_ascii_case(OLD_MODE) {
            Some("set storage_compatibility_mode to UPGRADING or NONE, and restart the node")
        } else if !local_files.is_empty() && local_files.lines().all(is_old) {
            Some("restart the node, so that it uses the mode in its cassandra.yaml")
        } else {
            None
        };
        Self { release, old_mode_hint }
    }

    /// Refuses a backup unless the node reads all `versions`, one on each line. The backup is from
    /// a node of `release` in `storage_mode`.
    pub(crate) fn check(
        &self,
        versions: &str,
        release: &str,
        storage_mode: Option<&str>,
    ) -> Result<(), Failure> {
        // The oldest version, and the first letter of the newest.
        let (oldest, newest) = match self.release.line() {
            Line(3, _) => ("jb", "m"),
            Line(4, _) => ("ma", "n"),
            Line(5, 0) if self.old_mode_hint.is_some() => ("ma", "n"),
            Line(5, 0) => ("ma", "o"),
            Line(..) => return Ok(()),
        };
        let is_too_new = |version: &str| version.get(..1) > Some(newest);
        let Some(version) = versions.lines().find(|it| *it < oldest || is_too_new(it)) else {
            return Ok(());
        };
        let then = storage_mode.map(|mode| format!(" in the storage mode {mode}"));
        let (mode, hint) = match self.old_mode_hint.filter(|_| version.starts_with('o')) {
            Some(hint) => (format!(" in the storage mode {OLD_MODE}"), hint),
            None if is_too_new(version) => (String::new(), "restore into a newer version"),
            None => (String::new(), "restore into an older version, and run upgradesstables"),
        };
        let message = format!(
            "the backup of Cassandra {release}{} has SSTables in format {version}, which {}{mode} \
             can't read: {hint}",
            then.unwrap_or_default(),
            self.release
        );
        Err(Failure::new("format", message))
    }
}
