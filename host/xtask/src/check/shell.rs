//! The shell in which the commands of `tests/suites.toml` run.
use crate::dev_build;
use std::{
    cell::LazyCell,
    env,
    num::NonZero,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

/// The tests that run at once on each core. Most wait more than they compute.
const TESTS_PER_CORE: usize = 3;

/// The folders and the machine that commands run with.
pub(super) struct Shell {
    pub(super) root: PathBuf,
    pub(super) target: PathBuf,
    pub(super) cores: usize,
    has_nextest: LazyCell<bool>,
}

impl Shell {
    pub(super) fn new(root: &Path, target: &Path) -> Self {
        Self {
            root: root.to_owned(),
            target: target.to_owned(),
            cores: thread::available_parallelism().map_or(1, NonZero::get),
            has_nextest: LazyCell::new(|| {
                dev_build::succeeds(crate::cargo().args(["nextest", "--version"]))
            }),
        }
    }

    /// Returns a command that runs `script` in the repository's root, up to its first failure.
    pub(super) fn command(&self, script: &str) -> Command {
        let mut bash = crate::program("bash");
        bash.args(["-euo", "pipefail", "-c", script]).current_dir(&self.root).stdin(Stdio::null());
        bash.envs(dev_build::variables(*self.has_nextest)).env("TARGET_DIR", &self.target);
        let package = format!("{}-unknown-linux-musl/release", env::consts::ARCH);
        for (name, folder) in [("DEBUG", "debug"), ("RELEASE", "release"), ("PACKAGE", &package)] {
            bash.env(format!("{name}_BINARY"), self.target.join(folder).join("quorate"));
        }
        let threads = env::var("RUST_TEST_THREADS");
        let threads = threads.unwrap_or_else(|_| (TESTS_PER_CORE * self.cores).to_string());
        bash.env("RUST_TEST_THREADS", &threads).env("NEXTEST_TEST_THREADS", threads);
        bash.env("PYTHONUNBUFFERED", "1").env("PYTHONDONTWRITEBYTECODE", "1");
        bash
    }
}
