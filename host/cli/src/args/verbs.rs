//! Arguments of the built-in verbs that have no file of their own.
use super::{
    AddressingArgs, CqlArgs, DetachArgs, DisplayArgs, HostArgs, IgnoredJobArgs, KeepArgs,
    LeaseArgs, NodetoolArgs, NodetoolCallArgs, NotifyArgs, OutputFormat, PasswordArgs, SshArgs,
    VariablesArgs,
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
    /// The jobs' ids, or how they begin; without one: every job that runs on this machine
    pub(crate) job: Vec<String>,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct LogsArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// Only this node
    pub(crate) node: Option<String>,
    /// Go on as long as the job runs; without a node, each line begins with that of its node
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
    /// In which form
    #[arg(long, value_enum, default_value_t = TopologyFormat::Text)]
    pub(crate) output: TopologyFormat,
    /// The ranges of this keyspace instead, each with its replicas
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
    /// Check that this command can stop and start Cassandra, as jobs do before they drain a node
    /// [default: service cassandra {verb}]
    #[arg(long, value_name = "COMMAND")]
    pub(crate) service: Option<String>,
    /// In which form
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct HealthArgs {
    /// In which form
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    /// A CQL port that takes so long to answer is SLOW
    #[arg(long, value_name = "TIME", default_value = "250ms", value_parser = super::parse_duration)]
    pub(crate) max_latency: u64,
    /// Leave out what takes a nodetool on every node, such as the pending compactions
    #[arg(long)]
    pub(crate) quick: bool,
    /// Look again and again, as --quick does, until Ctrl-C
    #[arg(long)]
    pub(crate) watch: bool,
    /// Pause between two looks
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = super::parse_duration, requires = "watch")]
    pub(crate) interval: u64,
    #[command(flatten)]
    pub(crate) look: SurveyArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ExplainArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// The node
    pub(crate) node: String,
    /// In which form
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ContinueArgs {
    /// The job's id, or how it begins
    pub(crate) job: String,
    /// Start no more than so many nodes this time, beside those that were cut off: 0 starts none
    #[arg(long, value_name = "N")]
    pub(crate) stop_after: Option<u32>,
    /// Pass the plan's pauses and points of no return, up to and including this stage
    #[arg(long, value_name = "STAGE")]
    pub(crate) yes_through: Option<String>,
    /// Run nodes that failed again, each as any other: when the guard lets it
    #[arg(long)]
    pub(crate) retry_failed: bool,
    /// Run nodes again of which it isn't known what their command did there, from the command's
    /// beginning; what still runs of it is ended first
    #[arg(long)]
    pub(crate) retry_lost: bool,
    /// Run this node again, which failed, was skipped, or was lost; also while the job runs. What
    /// still runs of it there is ended first. May be repeated
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) retry: Vec<String>,
    /// From now on, stop and start Cassandra with this command; {verb} becomes stop or start
    #[arg(long, value_name = "COMMAND")]
    pub(crate) service: Option<String>,
    /// From now on, run everything on the nodes under sudo, as root or as USER
    #[arg(long, value_name = "USER", num_args = 0..=1, require_equals = true, alias = "use-sudo")]
    pub(crate) sudo: Option<Option<String>>,
    /// More words for sudo, such as '-g cassandra'
    #[arg(long, value_name = "WORDS", requires = "sudo", allow_hyphen_values = true)]
    pub(crate) sudo_args: Option<String>,
    /// This time, start nodes that have been down longer than gc_grace_seconds; deleted rows may
    /// come back
    #[arg(long)]
    pub(crate) allow_long_down: bool,
    /// Go on with a job that was cancelled
    #[arg(long)]
    pub(crate) reopen: bool,
    /// Take the job from the process that has it: one that sleeps, or hangs, and does nothing more
    #[arg(long)]
    pub(crate) take_over: bool,
    /// Refuse a job that was made longer ago: days, or a number with d or h
    #[arg(long, value_name = "AGE", value_parser = parse_age_ms)]
    pub(crate) max_job_age: Option<u64>,
    /// How nodes are reached by now that aren't reached as before: lines `NODE HOST`, or a JSON
    /// object, as when the job began; it remembers them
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
    /// Jobs that ended longer ago are removed: days, or a number with d or h
    #[arg(long, value_name = "AGE", default_value = "7", value_parser = parse_age_ms)]
    pub(crate) max_job_age: u64,
    /// Say what would be removed, and remove nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Leave the nodes alone: remove only what is kept here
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
    /// Name each node that couldn't be reached; log to stderr with -vv (info), -vvv, -vvvv
    #[arg(short, long, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,
    #[command(flatten)]
    pub(crate) password: PasswordArgs,
    #[command(flatten)]
    pub(crate) remembered: IgnoredJobArgs,
}

/// Parses an age (days, or a number with `d` or `h`) into milliseconds.
fn parse_age_ms(text: &str) -> Result<u64, String> {
    let (digits, hours) = match (text.strip_suffix('d'), text.strip_suffix('h')) {
        (Some(days), _) => (days, 24),
        (None, Some(hours)) => (hours, 1),
        (None, None) => (text, 24),
    };
    match digits.parse::<u64>() {
        // A thousand years.
        Ok(number @ 0..=9_000_000) => Ok(number * hours * 3_600_000),
        _ => Err("an age is a number of days, or a number with d or h, such as 12h".into()),
    }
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
    /// Write the page of each command into this directory, which is made if the one that it would
    /// be in is there; without it, the first page is printed
    pub(crate) dir: Option<PathBuf>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn age_defaults_to_days() {
        assert_eq!(parse_age_ms("7"), Ok(7 * 86_400_000));
        assert_eq!(parse_age_ms("7d"), Ok(7 * 86_400_000));
        assert_eq!(parse_age_ms("12h"), Ok(12 * 3_600_000));
        assert!(
            parse_age_ms("7w").is_err() && parse_age_ms("").is_err() && parse_age_ms("-1").is_err()
        );
    }
}
