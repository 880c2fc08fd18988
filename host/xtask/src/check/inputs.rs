//! The digest of everything that a suite's result depends on.
use super::suites::Suite;
use std::{
    collections::BTreeMap,
    fs,
    hash::{DefaultHasher, Hash, Hasher},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// The names of folders that tools write into the source tree.
const GENERATED: [&str; 4] = ["target", "__pycache__", ".pytest_cache", "node_modules"];

/// The state of the source tree. It reads each input only once.
pub(super) struct SourceDigests<'a> {
    root: &'a Path,
    known: BTreeMap<PathBuf, u64>,
}

impl<'a> SourceDigests<'a> {
    pub(super) fn new(root: &'a Path) -> Self {
        Self { root, known: BTreeMap::new() }
    }

    /// Returns a digest of the suite's command and inputs.
    pub(super) fn of_suite(&mut self, suite: &Suite) -> Result<u64, String> {
        let mut hasher = DefaultHasher::new();
        (&suite.run, &suite.needs).hash(&mut hasher);
        for input in &suite.inputs {
            let digest = self.of_path(&self.root.join(input));
            let failed =
                |error| format!("cannot read {input}, an input of {}: {error}", suite.name);
            (input, digest.map_err(failed)?).hash(&mut hasher);
        }
        Ok(hasher.finish())
    }

    fn of_path(&mut self, path: &Path) -> io::Result<u64> {
        if let Some(digest) = self.known.get(path) {
            return Ok(*digest);
        }
        let (metadata, mut hasher) = (fs::symlink_metadata(path)?, DefaultHasher::new());
        if metadata.is_dir() {
            let names = fs::read_dir(path)?.map(|entry| Ok(entry?.file_name()));
            let mut names = names.collect::<io::Result<Vec<_>>>()?;
            names.retain(|name| !GENERATED.iter().any(|generated| name == generated));
            names.sort();
            for name in names {
                (self.of_path(&path.join(&name))?, name).hash(&mut hasher);
            }
        } else if metadata.is_file() {
            let is_executable = metadata.permissions().mode() & 0o100 != 0;
            (fs::read(path)?, is_executable).hash(&mut hasher);
        } else if metadata.is_symlink() {
            fs::read_link(path)?.hash(&mut hasher);
        }
        self.known.insert(path.to_owned(), hasher.finish());
        Ok(hasher.finish())
    }
}
