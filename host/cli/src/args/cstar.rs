//! cstar flags that have no effect in quorate. They are accepted so that existing command lines
//! keep working, and each one that is given is reported once.
use clap::Args;
use std::path::PathBuf;

/// With a command.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct IgnoredCommandArgs {
    /// Connections are made as fast as --ssh-handshakes allows
    #[arg(long, hide = true, value_name = "SECONDS")]
    ssh_pause_time: Option<f64>,
    /// There is one way to log in
    #[arg(long, hide = true, value_name = "LIBRARY")]
    ssh_lib: Option<String>,
}

/// With `continue` and `cleanup-jobs`: what the job itself remembers.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct IgnoredJobArgs {
    #[arg(long, hide = true, value_name = "DIR")]
    output_directory: Option<PathBuf>,
    #[arg(long, hide = true)]
    ignore_down_nodes: bool,
    #[arg(long, hide = true, value_name = "ID")]
    enforced_job_id: Option<String>,
    #[arg(long, hide = true, value_name = "USER")]
    ssh_username: Option<String>,
    #[arg(long, hide = true, value_name = "FILE")]
    ssh_identity_file: Vec<PathBuf>,
}

impl IgnoredCommandArgs {
    /// Returns a note for each given flag that has no effect.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.ssh_pause_time.is_some_and(|seconds| seconds > 0.0) {
            notes.push(
                "--ssh-pause-time has no effect: use --ssh-handshakes to limit concurrent logins"
                    .into(),
            );
        }
        if let Some(library) = &self.ssh_lib {
            notes
                .push(format!("--ssh-lib {library} has no effect: quorate has its own SSH client"));
        }
        notes
    }
}

impl IgnoredJobArgs {
    /// Returns a note for each given flag that has no effect.
    pub(crate) fn notes(&self) -> Vec<String> {
        let given = [
            ("--output-directory", self.output_directory.is_some()),
            ("--ignore-down-nodes", self.ignore_down_nodes),
            ("--enforced-job-id", self.enforced_job_id.is_some()),
            ("--ssh-username", self.ssh_username.is_some()),
            ("--ssh-identity-file", !self.ssh_identity_file.is_empty()),
        ];
        let given = given.into_iter().filter(|(_, given)| *given);
        given
            .map(|(flag, _)| format!("{flag} has no effect: a job keeps its original settings"))
            .collect()
    }
}
