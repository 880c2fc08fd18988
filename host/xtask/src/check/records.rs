//! The result and the output of each suite's last run, in `target/checks`.
use super::{inputs::SourceDigests, suites::Suite, tally::Tally};
use crate::cannot;
use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
};

/// The result of a run that came to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SuiteResult {
    pub(super) tally: Tally,
    pub(super) seconds: u64,
}

/// The knowledge about a suite on the present code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SuiteState {
    /// It has never run, or its last run was stopped.
    NotRun,
    /// Its inputs have changed since it began.
    Outdated,
    Finished(SuiteResult),
}

impl SuiteState {
    pub(super) fn has_passed(&self) -> bool {
        matches!(self, Self::Finished(result) if result.tally.failed == 0)
    }
}

/// The folder of the records.
pub(super) struct Records {
    root: PathBuf,
    folder: PathBuf,
}

impl Records {
    pub(super) fn new(root: &Path, target: &Path) -> Self {
        Self { root: root.to_owned(), folder: target.join("checks") }
    }

    /// Returns the path of one of a suite's files.
    pub(super) fn path(&self, suite: &Suite, extension: &str) -> PathBuf {
        self.folder.join(format!("{}.{extension}", suite.name))
    }

    /// Keeps other runs out until the file is closed. They would write the same records.
    pub(super) fn lock(&self) -> Result<File, String> {
        fs::create_dir_all(&self.folder).map_err(cannot("create", &self.folder))?;
        let path = self.folder.join("lock");
        let file = File::create(&path).map_err(cannot("create", &path))?;
        match file.try_lock() {
            Ok(()) => Ok(file),
            Err(TryLockError::WouldBlock) => Err("another xtask is running suites here".into()),
            Err(TryLockError::Error(error)) => Err(cannot("lock", &path)(error)),
        }
    }

    pub(super) fn states(&self, suites: &[&Suite]) -> Result<Vec<SuiteState>, String> {
        let mut sources = SourceDigests::new(&self.root);
        let states = suites.iter().map(|suite| {
            let present = sources.of_suite(suite)?;
            Ok(match self.read(suite) {
                None => SuiteState::NotRun,
                Some((digest, result)) if digest == present => SuiteState::Finished(result),
                Some(_) => SuiteState::Outdated,
            })
        });
        states.collect()
    }

    /// Removes a suite's record, so that a stopped run does not leave an earlier pass.
    pub(super) fn forget(&self, suite: &Suite) -> Result<(), String> {
        let path = self.path(suite, "result");
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(cannot("remove", &path)(error))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn write(
        &self,
        suite: &Suite,
        digest: u64,
        result: SuiteResult,
    ) -> Result<(), String> {
        let SuiteResult { tally: Tally { passed, failed }, seconds } = result;
        let path = self.path(suite, "result");
        fs::write(&path, format!("{passed} {failed} {seconds} {digest}\n"))
            .map_err(cannot("write", &path))
    }

    /// Returns the digest and the result of the last run, or `None` without a whole record.
    fn read(&self, suite: &Suite) -> Option<(u64, SuiteResult)> {
        let text = fs::read_to_string(self.path(suite, "result")).ok()?;
        let numbers: Option<Vec<_>> =
            text.split_whitespace().map(|word| word.parse().ok()).collect();
        let [passed, failed, seconds, digest] = numbers?.try_into().ok()?;
        Some((digest, SuiteResult { tally: Tally { passed, failed }, seconds }))
    }

    /// Returns the number of a suite's finished rounds of random search.
    pub(super) fn soak_round(&self, suite: &Suite) -> Result<u64, String> {
        let path = self.path(suite, "round");
        match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            text => {
                text.map_err(cannot("read", &path))?.trim().parse().map_err(cannot("read", &path))
            }
        }
    }

    pub(super) fn finish_soak_round(&self, suite: &Suite) -> Result<(), String> {
        let path = self.path(suite, "round");
        fs::write(&path, format!("{}\n", self.soak_round(suite)? + 1))
            .map_err(cannot("write", &path))
    }

    /// Returns the output of a suite's last run.
    pub(super) fn output(&self, suite: &Suite) -> Result<String, String> {
        let path = self.path(suite, "log");
        Ok(String::from_utf8_lossy(&fs::read(&path).map_err(cannot("read", &path))?).into_owned())
    }
}
