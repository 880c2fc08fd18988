//! Arguments of the built-in verbs that have no file of their own.
use super::{
    AddressingArgs, CqlArgs, DetachArgs, DisplayArgs, HostArgs, IgnoredJobArgs, KeepArgs,
    LeaseArgs, NodeFilterArgs, NodetoolArgs, NodetoolCallArgs, NotifyArgs, OutputFormat,
    PasswordArgs, SshArgs, VariablesArgs,
};
use clap::{Args, ValueEnum};
use std::path::PathBuf;

/// What the compiler may take.
#[derive(Clone, Debug, Args)]
pub(crate) struct CompileArgs {
    /// Seconds of processor time
    pub(crate) seconds: u64,
    /// Bytes of memory
    pub(crate) bytes: u64,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct WatchArgs {
    /// Job ids, prefixes of them, or `last` [default: all of your running jobs]
    pub(crate) job: Vec<String>,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct LogsArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// Only this node
    pub(crate) node: Option<String>,
    /// Keep printing while the job runs
    #[arg(short, long)]
    pub(crate) follow: bool,
}

/// Which clusters to look at, and how.
#[derive(Clone, Debug, Args)]
pub(crate) struct SurveyArgs {
    #[command(flatten)]
    pub(crate) hosts: HostArgs,
    #[command(flatten)]
    pub(crate) reach: AddressingArgs,
    #[command(flatten)]
    pub(crate) kept: KeepArgs,
    #[command(flatten)]
    pub(crate) ssh: SshArgs,
    #[command(flatten)]
    pub(crate) nodetool: NodetoolArgs,
    #[command(flatten)]
    pub(crate) cql: CqlArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct TopologyArgs {
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = TopologyFormat::Text)]
    pub(crate) output: TopologyFormat,
    /// List the token ranges of this keyspace, with their replicas
    #[arg(long, value_name = "KEYSPACE")]
    pub(crate) ranges: Option<String>,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
}

/// The form of a topology.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum TopologyFormat {
    /// For people
    #[default]
    Text,
    /// One JSON object
    Json,
    /// A picture of the ring
    Svg,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct DoctorArgs {
    /// Service command to check; Cassandra is not stopped [default: service cassandra {verb}]
    #[arg(long, value_name = "COMMAND")]
    pub(crate) service: Option<String>,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct HealthArgs {
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    /// Report a node as slow if a CQL query takes this long
    #[arg(long, value_name = "TIME", default_value = "250ms", value_parser = super::parse_duration)]
    pub(crate) max_latency: u64,
    /// Skip the checks that need JMX or nodetool on every node
    #[arg(long)]
    pub(crate) quick: bool,
    /// Repeat the checks until Ctrl-C; implies --quick
    #[arg(long)]
    pub(crate) watch: bool,
    /// Interval of --watch
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = super::parse_duration, requires = "watch")]
    pub(crate) interval: u64,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
    #[command(flatten)]
    pub(crate) filter: NodeFilterArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// The node, as `quorate show JOB` lists it
    pub(crate) node: String,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ContinueArgs {
    /// Job id, a prefix of it, or `last`
    pub(crate) job: String,
    /// Stop after N more nodes. With 0, only finish the interrupted nodes
    #[arg(long, value_name = "N")]
    pub(crate) stop_after: Option<u32>,
    /// Approve all stages up to and including STAGE, even irreversible ones
    #[arg(long, value_name = "STAGE")]
    pub(crate) yes_through: Option<String>,
    /// Retry the nodes that failed
    #[arg(long)]
    pub(crate) retry_failed: bool,
    /// Retry the nodes whose result is unknown
    ///
    /// The command runs again from its beginning. Anything that still runs of it is killed first.
    #[arg(long)]
    pub(crate) retry_lost: bool,
    /// Retry this node if it failed, was skipped, or has no known result
    ///
    /// This also works while the job runs. Anything that still runs of the command there is killed
    /// first. May be repeated.
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) retry: Vec<String>,
    /// Change the command that stops and starts Cassandra
    ///
    /// {verb} becomes stop or start.
    #[arg(long, value_name = "COMMAND")]
    pub(crate) service: Option<String>,
    /// Use sudo from now on, as root or as USER
    #[arg(long, value_name = "USER", num_args = 0..=1, require_equals = true, alias = "use-sudo")]
    pub(crate) sudo: Option<Option<String>>,
    /// Extra arguments for sudo, such as '-g cassandra'
    #[arg(long, value_name = "ARGS", requires = "sudo", allow_hyphen_values = true)]
    pub(crate) sudo_args: Option<String>,
    /// Also run on nodes that are down longer than gc_grace_seconds
    ///
    /// Starting such a node can bring deleted rows back.
    #[arg(long)]
    pub(crate) allow_long_down: bool,
    /// Continue a cancelled job
    #[arg(long)]
    pub(crate) reopen: bool,
    /// Take the job from a quorate process that hangs or is suspended
    #[arg(long)]
    pub(crate) take_over: bool,
    /// Refuse a job that is older than this, such as 7d or 12h
    #[arg(long, value_name = "AGE", value_parser = parse_age_ms)]
    pub(crate) max_job_age: Option<u64>,
    /// New SSH addresses for nodes that moved
    ///
    /// The file has lines `NODE HOST`, or is a JSON object. The job remembers them.
    #[arg(long, value_name = "FILE")]
    pub(crate) host_map: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) lease: LeaseArgs,
    #[command(flatten)]
    pub(crate) password: PasswordArgs,
    #[command(flatten)]
    pub(crate) call: NodetoolCallArgs,
    #[command(flatten)]
    pub(crate) cql: CqlArgs,
    #[command(flatten)]
    pub(crate) variables: VariablesArgs,
    #[command(flatten)]
    pub(crate) detach: DetachArgs,
    #[command(flatten)]
    pub(crate) notify: NotifyArgs,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
    #[command(flatten)]
    pub(crate) remembered: IgnoredJobArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CleanupArgs {
    /// Remove jobs that ended or stopped more than AGE ago, such as 7d or 12h
    #[arg(long, value_name = "AGE", default_value = "7d", value_parser = parse_age_ms)]
    pub(crate) max_job_age: u64,
    /// List the jobs, and remove nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Remove only local files; do not connect to the nodes
    #[arg(long)]
    pub(crate) local: bool,
    /// cstar takes it, and it counts nothing here either.
    #[arg(long, hide = true, value_name = "N")]
    stop_after: Option<u32>,
    /// No nodetool is called.
    #[arg(long, hide = true)]
    jmx_username: Option<String>,
    #[arg(long, hide = true)]
    jmx_passwordfile: Option<String>,
    #[arg(long, hide = true, allow_hyphen_values = true)]
    jmx_addlargs: Option<String>,
    /// List each unreachable node; repeat for a debug log
    #[arg(short, long, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,
    #[command(flatten)]
    pub(crate) password: PasswordArgs,
    #[command(flatten)]
    pub(crate) remembered: IgnoredJobArgs,
}

/// Parses an age into milliseconds. A number without a unit means days, as in cstar.
fn parse_age_ms(text: &str) -> Result<u64, String> {
    const MAX_AGE_MS: u64 = 9_000_000 * 86_400_000;
    let text = text.parse::<u64>().map_or_else(|_| text.to_owned(), |days| format!("{days}d"));
    quorate_schedule::parse_duration_units(&text)
        .filter(|ms| *ms <= MAX_AGE_MS)
        .ok_or_else(|| "expected a number of days, or a time such as 12h or 1d12h".into())
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct CompletionsArgs {
    /// The shell
    #[arg(value_enum)]
    pub(crate) shell: ShellName,
}

/// A shell that completions can be made for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ShellName {
    Bash,
    Zsh,
    Fish,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ManArgs {
    /// Write all pages into this directory [default: print the main page]
    pub(crate) dir: Option<PathBuf>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn age_defaults_to_days() {
        assert_eq!(parse_age_ms("7"), Ok(7 * 86_400_000));
        assert_eq!(parse_age_ms("7d"), Ok(7 * 86_400_000));
        assert_eq!(parse_age_ms("1h30m"), Ok(5_400_000));
        assert_eq!(parse_age_ms("12h"), Ok(12 * 3_600_000));
        assert!(
            parse_age_ms("7w").is_err() && parse_age_ms("").is_err() && parse_age_ms("-1").is_err()
        );
    }
}
