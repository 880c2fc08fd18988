//! Arguments of `schedule`.
use super::FormatArg;
use clap::{Args, Subcommand, ValueEnum};
use quorate_fleet::Overlap;

/// The subcommands of `schedule`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ScheduleVerb {
    /// Save a command and the times at which it runs
    Add(Box<ScheduleAddArgs>),
    /// List the schedules, with their last and next runs
    List {
        /// Only the schedules of this cluster
        #[arg(short, long, value_name = "NAME")]
        cluster: Option<String>,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Show a schedule and its recent runs
    Show {
        #[command(flatten)]
        schedule: ScheduleName,
        #[command(flatten)]
        format: FormatArg,
    },
    /// Queue a schedule's command now; its times do not change
    Run(ScheduleName),
    /// Skip a schedule's runs until it is resumed
    Pause(ScheduleName),
    /// Resume a paused schedule
    Resume(ScheduleName),
    /// Consent to a schedule on a cluster that got its label later
    Consent {
        /// The schedule and the cluster, as its alarm names them
        #[arg(value_name = "SCHEDULE@CLUSTER")]
        name: String,
    },
    /// Remove a schedule; its jobs stay
    Remove(ScheduleName),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ScheduleName {
    /// The schedule's name
    pub(crate) name: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ScheduleAddArgs {
    /// A name for the schedule
    pub(crate) name: String,
    /// When to run, such as '0 2 * * SUN' or '@every 6h'
    #[arg(long, value_name = "LINE")]
    pub(crate) cron: String,
    /// Time zone of --cron, such as UTC or Europe/Berlin
    #[arg(long)]
    pub(crate) zone: String,
    /// Report it as overdue after this time without a success
    #[arg(long, value_name = "TIME")]
    pub(crate) deadline: Option<String>,
    /// Begin a missed run at most this late [default: 1h]
    #[arg(long, value_name = "TIME")]
    pub(crate) grace: Option<String>,
    /// What to do if the previous run has not ended
    #[arg(long, value_enum, value_name = "RULE", default_value_t = OverlapRule::Queue)]
    pub(crate) overlap: OverlapRule,
    /// Delay each run by up to this time, to spread the load
    #[arg(long, value_name = "TIME")]
    pub(crate) jitter: Option<String>,
    /// Replace a schedule with this name
    #[arg(long)]
    pub(crate) replace: bool,
    /// The command with its flags, such as: repair -c prod, or repair -c env=prod
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}

/// The values of `--overlap`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum OverlapRule {
    /// Let one run wait behind it
    Queue,
    /// Skip the run
    Skip,
}

impl From<OverlapRule> for Overlap {
    fn from(rule: OverlapRule) -> Self {
        match rule {
            OverlapRule::Queue => Self::Queue,
            OverlapRule::Skip => Self::Skip,
        }
    }
}
