//! The arguments of `repairs`.
use super::{display::OutputFormat, verbs::SurveyArgs};
use clap::{Args, Subcommand};

#[derive(Clone, Debug, Args)]
pub(crate) struct RepairsArgs {
    #[command(subcommand)]
    pub(crate) verb: RepairsVerb,
}

/// The subcommands of `repairs`.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum RepairsVerb {
    /// Show each table's last complete repair, against its gc_grace_seconds
    Status(Box<RepairStatusArgs>),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RepairStatusArgs {
    /// Show only this keyspace or table; may be repeated
    #[arg(long, value_name = "KS[.TABLE]")]
    pub(crate) table: Vec<String>,
    /// Show only this keyspace
    #[arg(long, hide = true, value_name = "KEYSPACE", value_delimiter = ',')]
    pub(crate) keyspace_name: Vec<String>,
    /// Exit with 1 already when a table is due, at 80% of its gc_grace_seconds
    #[arg(long)]
    pub(crate) fail_when_due: bool,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
}
