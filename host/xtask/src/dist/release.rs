//! The facts that all packages state: version, architecture, date and description.
use super::tools;
use std::{env, path::Path, process::Command};

/// The version of the workspace.
pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The one-line description of the packages.
pub(super) const SUMMARY: &str = "Rolling operations on Apache Cassandra clusters";

/// The long description of the packages.
pub(super) const DESCRIPTION: &str = "\
quorate restarts, configures, upgrades and repairs Apache Cassandra clusters
over SSH, without agents. It works on many nodes at a time and keeps a quorum
for every token range. A job can be continued after a crash.";

/// The directory for the cluster files of a team, from the root of the file system.
pub(super) const CLUSTERS_DIRECTORY: &str = "etc/quorate/clusters";

/// One commit, built for this machine's architecture.
pub(super) struct Release {
    /// The commit's time and hash, so that package managers see a later commit as an upgrade.
    pub(super) revision: String,
    /// The commit's time in seconds since 1970. Every packed file has this time.
    pub(super) timestamp: String,
    /// The architecture as Rust and rpm name it.
    pub(super) architecture: &'static str,
    pub(super) debian_architecture: &'static str,
}

impl Release {
    /// Returns the Rust target of the static binary.
    pub(super) fn triple(&self) -> String {
        format!("{}-unknown-linux-musl", self.architecture)
    }

    /// Describes `HEAD` of a checkout. Warns if files differ from it.
    pub(super) fn of_checkout(root: &Path) -> Result<Self, String> {
        let architecture = env::consts::ARCH;
        let debian_architecture = match architecture {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            other => return Err(format!("cannot build packages for {other}")),
        };
        if !root.join(".git").exists() {
            return Err(format!("{} is not a git checkout; build from a clone", root.display()));
        }
        let git = |arguments: &[&str]| {
            let mut git = Command::new("git");
            git.current_dir(root).env("TZ", "UTC").args(["-c", "log.showSignature=false"]);
            tools::output(git.args(arguments)).map(|text| text.trim().to_owned())
        };
        if !git(&["status", "--porcelain"])?.is_empty() {
            eprintln!("xtask: warning: the packages include changes that are not committed");
        }
        let time = git(&["log", "-1", "--format=%cd", "--date=format-local:%Y%m%d%H%M%S"])?;
        Ok(Self {
            revision: format!("{time}.g{:.8}", git(&["rev-parse", "HEAD"])?),
            timestamp: git(&["log", "-1", "--format=%ct"])?,
            architecture,
            debian_architecture,
        })
    }

    /// Returns a command for a packing tool that dates its output with the commit's time.
    pub(super) fn packer(&self, program: &str) -> Command {
        let mut command = tools::isolated(program);
        command.env("SOURCE_DATE_EPOCH", &self.timestamp);
        command
    }
}
