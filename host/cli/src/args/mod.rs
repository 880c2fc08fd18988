//! The clap definition of the command line, without the arguments that commands declare themselves.
mod cql;
mod cstar;
mod demo;
mod display;
mod hosts;
mod instructions;
mod job;
mod jobs;
mod lease;
mod nodetool;
mod notify;
mod order;
mod plugin;
mod shorthand;
mod ssh;
mod verbs;
mod windows;

pub(crate) use cql::CqlArgs;
pub(crate) use cstar::{IgnoredCommandArgs, IgnoredJobArgs};
pub(crate) use demo::DemoArgs;
pub(crate) use display::{ColourMode, DetachArgs, DisplayArgs, OutputFormat};
pub(crate) use hosts::{AddressingArgs, HostArgs, VariablesArgs};
pub(crate) use instructions::{CancelArgs, JobArg, SetArgs, SkipArgs};
pub(crate) use job::JobArgs;
pub(crate) use jobs::{ExportArgs, ImportArgs, JobsArgs, JobsVerb, ShowArgs};
pub(crate) use lease::LeaseArgs;
pub(crate) use nodetool::{NodetoolArgs, NodetoolCallArgs};
pub(crate) use notify::NotifyArgs;
pub(crate) use order::{KeepArgs, OrderArgs};
pub(crate) use plugin::{
    AddArgs, BuildArgs, ConsentArgs, InfoArgs, NewArgs, PluginArgs, PluginVerb, PushArgs, TestArgs,
    UpdateArgs, UpdateSdkArgs, WrapArgs,
};
pub(crate) use shorthand::ShorthandArgs;
pub(crate) use ssh::{PasswordArgs, SshArgs};
pub(crate) use verbs::{
    CleanupArgs, CompileArgs, CompletionsArgs, ContinueArgs, DoctorArgs, ExplainArgs, HealthArgs,
    LogsArgs, ManArgs, ShellName, SurveyArgs, TopologyArgs, TopologyFormat, WatchArgs,
};

use crate::invoked_name::{COMPILER_VERB, SUCCESSOR_VERB};
use clap::{Args, Parser, Subcommand};
pub(crate) use quorate_spec::parse_duration;

/// Runs operations on Apache Cassandra clusters: one node to ask, the whole ring discovered, and no
/// two nodes that share a range taken at a time.
#[derive(Debug, Parser)]
#[command(name = "quorate", version = crate::version::VERSION, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// What quorate does beside running commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// A simulated cluster in this process, and a rolling restart of it
    Demo(DemoArgs),
    /// Lists jobs, or takes one to another machine
    Jobs(JobsArgs),
    /// Shows a job: where each of its nodes is
    Show {
        /// The job's id, or how it begins
        job: String,
        /// In which form
        #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Shows jobs while they run, also in another terminal; keys as on the board of the job itself
    Watch(WatchArgs),
    /// Takes a job over from the process that started this one.
    #[command(hide = true, name = SUCCESSOR_VERB)]
    Successor(JobArg),
    /// Compiles a component for the process that started this one, which trusts it less than
    /// itself.
    #[command(hide = true, name = COMPILER_VERB)]
    Compile(CompileArgs),
    /// Prints what nodes printed
    Logs(LogsArgs),
    /// Says why a node of a job waits, or where it is
    Explain(ExplainArgs),
    /// Shows the ring: nodes, keyspaces, how many more nodes may go out; starts nothing
    Topology(Box<TopologyArgs>),
    /// Looks at every node and says what would be in the way of a job, with the cure; starts
    /// nothing
    Doctor(Box<DoctorArgs>),
    /// Says how well every node is: its CQL port, who sees it as up, its work; starts nothing
    Health(Box<HealthArgs>),
    /// Goes on with a job: runs what wasn't started
    Continue(Box<ContinueArgs>),
    /// Starts no further node of a job until `resume`; ends nothing
    Pause(JobArg),
    /// Has a job that was paused start nodes again
    Resume(JobArg),
    /// Has a job start no further node and end, as Ctrl-C does; `continue` runs the rest
    Stop(JobArg),
    /// Ends a job for good: no further node is started, now or by `continue`
    Cancel(CancelArgs),
    /// Changes the limits of a job while it runs, or a tunable argument of its command
    Set(SetArgs),
    /// Leaves one node of a job out
    Skip(SkipArgs),
    /// Removes what is kept of old jobs that have ended
    CleanupJobs(CleanupArgs),
    /// Installs further commands and strategies, and shows what they may do
    Plugin(PluginArgs),
    /// Prints a script that completes command lines, for a shell
    Completions(CompletionsArgs),
    /// Prints the manual page, or writes one for each command
    Man(ManArgs),
}

/// How far a component may go.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Command")]
pub(crate) struct LimitArgs {
    /// A limit of the command's component, such as cpu-ms=5000
    #[arg(long, value_name = "NAME=VALUE")]
    pub(crate) plugin_limit: Vec<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_consistent() {
        use clap::CommandFactory;
        Cli::command().debug_assert();
    }
}
