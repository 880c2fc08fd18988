//! Arguments of the verbs that send an instruction to an existing job.
use super::{order::parse_failure_budget, parse_duration, windows::WindowArgs};
use clap::{ArgGroup, Args};
use quorate_schedule::{FailureBudget, JobSetting, Windows};

/// One job.
#[derive(Clone, Debug, Args)]
pub(crate) struct JobArg {
    /// The job's id, or how it begins
    pub(crate) job: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CancelArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// End the commands that run, where they are; says how that leaves each node
    #[arg(long)]
    pub(crate) kill: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct SkipArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// The node: one that waits isn't run, one whose command runs is waited for no more
    pub(crate) node: String,
}

#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("setting").required(true).multiple(true)
    .args(["max_concurrency", "max_failures", "node_done_pause", "between", "not_between", "any_time",
           "tunables", "yes_through", "soak"]))]
pub(crate) struct SetArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// An argument that the job's command calls tunable: intensity=0.3
    #[arg(value_name = "NAME=VALUE")]
    pub(crate) tunables: Vec<String>,
    /// Pass the plan's pauses and points of no return, up to and including this stage
    #[arg(long, value_name = "STAGE")]
    yes_through: Option<String>,
    /// The length of the soak that comes next
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    soak: Option<u64>,
    /// Most nodes at a time
    #[arg(short = 'j', long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    max_concurrency: Option<u32>,
    /// Go on after so many failures (`3` or `10%`)
    #[arg(long, value_name = "N|N%", value_parser = parse_failure_budget)]
    max_failures: Option<FailureBudget>,
    /// Pause between a node and its successor
    #[arg(long, value_name = "TIME", visible_alias = "node-done-pause-time", value_parser = parse_duration)]
    node_done_pause: Option<u64>,
    #[command(flatten)]
    windows: WindowArgs,
    /// Drop all windows of the job; --between and --not-between replace them all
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
        .collect()
    }
}
