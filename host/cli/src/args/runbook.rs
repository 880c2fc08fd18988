//! The arguments of `runbook`.
use super::{DisplayArgs, FormatArg};
use clap::{Args, Subcommand};
use std::{num::NonZeroU32, path::PathBuf};

/// The subcommands of `runbook`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum RunbookVerb {
    /// Check a file of commands, and run them in order on each cluster
    Start(RunbookStartArgs),
    /// Show where a runbook stands, or list the latest ones
    Show {
        /// The runbook's id
        id: Option<String>,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Go on after a question, a stop or a crash, or skip what holds a runbook
    Continue {
        /// The runbook's id
        id: String,
        /// Accept this job as it is, or leave out the rest of this cluster
        ///
        /// May be repeated. With this flag, no stopped step is continued.
        #[arg(long, value_name = "JOB|CLUSTER", value_delimiter = ',')]
        skip: Vec<String>,
        /// With a server: do not wait for the runbook
        #[arg(long)]
        detach: bool,
        #[command(flatten)]
        show: DisplayArgs,
    },
    /// Drop the steps that have not begun; nothing is undone
    Cancel {
        /// The runbook's id
        id: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RunbookStartArgs {
    /// File with one command in each line, without -c
    pub(crate) file: PathBuf,
    /// A group: one cluster, or all that have these labels
    ///
    /// Repeat it for further groups. A group begins when all earlier ones have passed. A cluster
    /// belongs to the first group that selects it.
    #[arg(short, long, value_name = "NAME|KEY=VALUE", required = true)]
    pub(crate) cluster: Vec<String>,
    /// With a server: the most clusters that are under way at a time
    #[arg(long, value_name = "N", default_value = "1")]
    pub(crate) parallel: NonZeroU32,
    /// Leave out this cluster; may be repeated
    #[arg(long, value_name = "CLUSTER", value_delimiter = ',')]
    pub(crate) skip: Vec<String>,
    /// Consent to the steps on this protected cluster, without a question
    #[arg(long, value_name = "CLUSTER", value_delimiter = ',')]
    pub(crate) confirm: Vec<String>,
    /// With a server: the reason, for approvers and the audit log
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: Option<String>,
    /// Check each line, and make a dry run of each cluster's first step
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// With a server: do not wait for the runbook
    #[arg(long)]
    pub(crate) detach: bool,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
}
