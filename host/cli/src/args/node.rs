//! The arguments of `node`. `node_commands` adds the subcommands that run jobs.
use super::{
    cql_verbs::ConnectionArgs, display::OutputFormat, hosts::NodeFilterArgs, verbs::SurveyArgs,
};
use clap::{Args, Subcommand, value_parser};
use quorate_engine::LogRequest;

#[derive(Clone, Debug, Args)]
pub(crate) struct NodeArgs {
    #[command(subcommand)]
    pub(crate) verb: NodeVerb,
}

/// The subcommands of `node` that only read.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum NodeVerb {
    /// Show a node's state, disks and snapshots, or why it is down
    Show(Box<NodeShowArgs>),
    /// Print the end of Cassandra's log on one node or on all
    #[command(alias = "logs")]
    Log(Box<NodeLogArgs>),
}

// Elsewhere --seed-host takes several words. Here it would take the node for a seed.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("seed_host", |arg| arg.num_args(1)))]
#[command(mut_arg("host", |arg| arg.hide(true)))]
pub(crate) struct NodeShowArgs {
    /// The node; without it, one line for each node
    #[arg(value_name = "NODE")]
    target: Option<String>,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}

#[derive(Clone, Debug, Args)]
#[command(mut_arg("seed_host", |arg| arg.num_args(1)))]
#[command(mut_arg("host", |arg| arg.hide(true)))]
pub(crate) struct NodeLogArgs {
    /// The node; without it, all nodes
    #[arg(value_name = "NODE", conflicts_with_all = NodeFilterArgs::IDS)]
    pub(crate) target: Option<String>,
    /// Number of lines for each node
    #[arg(short = 'n', long, value_name = "N", default_value_t = LogRequest::DEFAULT_LINES)]
    #[arg(value_parser = value_parser!(u64).range(1..=LogRequest::MAX_LINES))]
    pub(crate) lines: u64,
    /// Print only warnings and errors, with their stack traces
    #[arg(long)]
    pub(crate) warnings: bool,
    /// Print only lines that are newer than TIME, such as 1h
    #[arg(long, value_name = "TIME", value_parser = super::parse_duration)]
    since: Option<u64>,
    /// Keep printing new lines of one node until Ctrl-C
    #[arg(short, long, requires = "target")]
    pub(crate) follow: bool,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}

impl NodeLogArgs {
    /// Returns the request for the end of a log.
    pub(crate) fn request(&self) -> LogRequest {
        let since_s = self.since.map(|ms| ms.div_ceil(1000));
        LogRequest { lines: self.lines, only_warnings: self.warnings, since_s, after: None }
    }
}

impl NodeVerb {
    /// Returns the flags that select the cluster, with the node among them.
    pub(crate) fn survey_args(&self) -> SurveyArgs {
        let (connection, target) = match self {
            Self::Show(args) => (&args.connection, args.target.as_ref()),
            Self::Log(args) => (&args.connection, args.target.as_ref()),
        };
        let mut survey = SurveyArgs::from(connection.clone());
        survey.hosts.host.extend(target.cloned());
        survey
    }
}
