//! The shell in which the commands of `tests/suites.toml` run.
use crate::dev_build;
use std::{
    cell::OnceCell,
    env,
    num::NonZero,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

/// The tests that run at once on each core. Most wait more than they compute.
const TESTS_PER_CORE: usize = 3;

/// Where `.ci/run` installs cargo-nextest.
const NEXTEST_OF_CI: &str = "target/tools/nextest/bin";

/// The folders and the machine that commands run with.
pub(super) struct Shell {
    pub(super) root: PathBuf,
    pub(super) target: PathBuf,
    pub(super) cores: usize,
    has_nextest: OnceCell<bool>,
}

impl Shell {
    pub(super) fn new(root: &Path, target: &Path) -> Self {
        Self {
            root: root.to_owned(),
            target: target.to_owned(),
            cores: thread::available_parallelism().map_or(1, NonZero::get),
            has_nextest: OnceCell::new(),
        }
    }

    /// Returns a command that runs `script` in the repository's root, up to its first failure.
    pub(super) fn command(&self, script: &str) -> Command {
        let mut bash = crate::program("bash");
        bash.args(["-euo", "pipefail", "-c", script]).current_dir(&self.root).stdin(Stdio::null());
        let mut path = env::var_os("PATH").unwrap_or_default();
        path.push(":");
        path.push(self.root.join(NEXTEST_OF_CI));
        let has_nextest = *self.has_nextest.get_or_init(|| {
            dev_build::succeeds(crate::cargo().args(["nextest", "--version"]).env("PATH", &path))
        });
        bash.env("PATH", path);
        bash.envs(dev_build::variables(has_nextest)).env("TARGET_DIR", &self.target);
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
