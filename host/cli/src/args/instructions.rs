//! Arguments of the verbs that send an instruction to an existing job.
use super::{parse_duration, windows::WindowArgs};
use clap::{ArgGroup, Args};
use quorate_schedule::{FailureBudget, JobSetting, Windows};
use quorate_spec::parse_failure_budget;

/// One job.
#[derive(Clone, Debug, Args)]
pub(crate) struct JobArg {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CancelArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// Also kill running commands, and report the state of each node
    #[arg(long)]
    pub(crate) kill: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct SkipArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// The node, as `quorate show JOB` lists it
    ///
    /// If work on the node has begun, the job stops waiting for it.
    pub(crate) node: String,
}

#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("setting").required(true).multiple(true)
    .args(["max_concurrency", "max_failures", "node_done_pause", "between", "not_between", "any_time",
           "tunables", "yes_through", "soak", "no_gate"]))]
pub(crate) struct SetArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// Change an option of the running command, such as intensity=0.3
    #[arg(value_name = "NAME=VALUE")]
    pub(crate) tunables: Vec<String>,
    /// Approve all stages up to and including STAGE, even irreversible ones
    #[arg(long, value_name = "STAGE")]
    yes_through: Option<String>,
    /// Length of the next soak (the wait between two stages)
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    soak: Option<u64>,
    /// Go on without one of your own health checks
    #[arg(long, value_name = "NAME")]
    no_gate: Vec<String>,
    /// Work on at most N nodes at a time
    #[arg(short = 'j', long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_concurrency: Option<u32>,
    /// Failed nodes to tolerate before the job stops
    #[arg(long, value_name = "N|N%", value_parser = parse_failure_budget)]
    max_failures: Option<FailureBudget>,
    /// Wait this long after each node
    #[arg(long, value_name = "TIME", alias = "node-done-pause-time", value_parser = parse_duration)]
    node_done_pause: Option<u64>,
    #[command(flatten)]
    windows: WindowArgs,
    /// Remove the job's --between and --not-between limits
    #[arg(long, conflicts_with_all = ["between", "not_between"])]
    any_time: bool,
}

impl SetArgs {
    /// Returns the settings that were given.
    pub(crate) fn settings(&self) -> Vec<JobSetting> {
        let windows = Windows::from(self.windows.clone());
        [
            // Windows go first: if they are refused, nothing else is changed.
            (self.any_time || !windows.is_empty()).then_some(JobSetting::Windows(windows)),
            self.yes_through.clone().map(JobSetting::YesThrough),
            self.soak.map(JobSetting::Soak),
            self.max_concurrency.map(JobSetting::MaxConcurrency),
            self.max_failures.map(JobSetting::MaxFailures),
            self.node_done_pause.map(JobSetting::NodeDonePause),
        ]
        .into_iter()
        .flatten()
        .chain(self.no_gate.iter().cloned().map(JobSetting::NoGate))
        .collect()
    }
}
