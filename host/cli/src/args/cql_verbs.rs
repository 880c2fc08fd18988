//! Arguments of `cql` and `stress`.
use super::{
    AddressingArgs, CqlArgs, HostArgs, KeepArgs, NodeFilterArgs, NodetoolArgs, OutputFormat,
    SshArgs, SurveyArgs, parse_duration,
};
use clap::Args;
use std::path::PathBuf;

/// One cluster, and how to reach it. There is no quorum check to configure.
#[derive(Clone, Debug, Args)]
pub(crate) struct ConnectionArgs {
    #[command(flatten)]
    hosts: HostArgs,
    #[command(flatten)]
    reach: AddressingArgs,
    #[command(flatten)]
    ssh: SshArgs,
    #[command(flatten)]
    nodetool: NodetoolArgs,
    #[command(flatten)]
    cql: CqlArgs,
}

impl From<ConnectionArgs> for SurveyArgs {
    fn from(ConnectionArgs { hosts, reach, ssh, nodetool, cql }: ConnectionArgs) -> Self {
        Self { hosts, reach, kept: KeepArgs::default(), ssh, nodetool, cql }
    }
}

// Elsewhere these two flags take several words. Here they would take the statement for a host.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("seed_host", |arg| arg.num_args(1)), mut_arg("host", |arg| arg.num_args(1)))]
pub(crate) struct StatementArgs {
    /// The statement, in quotes; separate several with semicolons
    #[arg(required_unless_present = "file")]
    pub(crate) statement: Option<String>,
    /// Read the statements from this file (`-`: standard input)
    ///
    /// A statement with a password is accepted only this way.
    #[arg(short, long, value_name = "FILE", conflicts_with = "statement")]
    pub(crate) file: Option<PathBuf>,
    /// Keyspace of tables that are named without one
    #[arg(short = 'k', long = "keyspace", value_name = "KEYSPACE")]
    pub(crate) default_keyspace: Option<String>,
    /// Consistency level, such as ONE or ALL
    #[arg(long, value_name = "LEVEL", default_value = "LOCAL_QUORUM")]
    pub(crate) consistency: String,
    /// Show at most N rows of each statement, up to 100000
    #[arg(long, value_name = "N", default_value_t = 1000)]
    pub(crate) limit: usize,
    /// Fetch N rows at a time, up to 5000
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub(crate) page_size: usize,
    /// Time limit of each statement, up to 10m
    #[arg(long = "timeout", value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    pub(crate) statement_timeout: u64,
    /// Consent to changes on this protected cluster, without a question
    #[arg(long, value_name = "CLUSTER", value_delimiter = ',')]
    pub(crate) confirm: Vec<String>,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct StressArgs {
    /// Requests per second, up to 1000; half of them are writes
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub(crate) rate: u32,
    /// Length of the run, up to 24h; Ctrl-C ends it earlier
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = parse_duration)]
    pub(crate) duration: u64,
    /// Time between two lines of the report
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = parse_duration)]
    pub(crate) interval: u64,
    /// Consistency level, such as ONE or ALL
    #[arg(long, value_name = "LEVEL", default_value = "LOCAL_QUORUM")]
    pub(crate) consistency: String,
    /// Drop the keyspace quorate_stress, and run no load
    #[arg(long, conflicts_with_all = ["rate", "duration", "interval", "consistency"])]
    pub(crate) remove: bool,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}
