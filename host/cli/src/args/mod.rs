//! The clap definition of the command line, without the arguments that commands declare themselves.
mod cluster;
mod cql;
mod cql_verbs;
mod cstar;
mod database;
mod demo;
mod display;
mod dry_run;
mod findings;
mod host_access;
mod hosts;
mod instructions;
mod job;
mod jobs;
mod lease;
mod machines;
mod node;
mod nodetool;
mod notify;
mod order;
mod plugin;
mod provider;
mod repairs;
mod runbook;
mod schedule;
mod secret_reference;
mod serve;
mod server_backup;
mod server_verbs;
mod setting_flags;
mod shell;
mod shorthand;
mod ssh;
mod token;
mod verbs;
mod windows;

pub(crate) use cluster::{
    CLUSTER_VARIABLE, ClusterArgs, ClusterChoice, ClusterEditArgs, ClusterVerb, TemplateEditArgs,
    TemplateVerb, cluster_of_variable, overridden_settings,
};
pub(crate) use cql::CqlArgs;
pub(crate) use cql_verbs::{ConnectionArgs, StatementArgs, StressArgs};
pub(crate) use cstar::{IgnoredCommandArgs, IgnoredJobArgs};
pub use database::DatabaseArgs;
pub(crate) use database::ServersVerb;
pub use demo::{DEMO_COMMAND, DemoArgs, DemoVersion};
pub(crate) use display::{ColourMode, DetachArgs, DisplayArgs};
pub use display::{FormatArg, OutputFormat};
pub(crate) use dry_run::DryRunArgs;
pub(crate) use findings::{
    CheckInVerb, FindingArg, FindingsArgs, FindingsVerb, JoinTokenArgs, JoinTokenVerb, ScriptArgs,
};
pub(crate) use host_access::{AddressingArgs, VariablesArgs};
pub(crate) use hosts::{HostArgs, NodeFilterArgs};
pub(crate) use instructions::{CancelArgs, JobArg, SetArgs, SkipArgs};
pub(crate) use job::JobArgs;
pub(crate) use jobs::{ExportArgs, ImportArgs, JobsArgs, JobsVerb, ShowArgs};
pub(crate) use lease::LeaseArgs;
pub(crate) use machines::{MachinesArgs, MachinesVerb};
pub(crate) use node::{NodeArgs, NodeLogArgs, NodeVerb};
pub(crate) use nodetool::{NodetoolArgs, NodetoolCallArgs};
pub(crate) use notify::NotifyArgs;
pub(crate) use order::{KeepArgs, OrderArgs};
pub use plugin::TryArgs;
pub(crate) use plugin::{
    AddArgs, BuildArgs, ConsentArgs, InfoArgs, NewArgs, PluginArgs, PluginVerb, PushArgs, TestArgs,
    UpdateArgs, UpdateSdkArgs, WrapArgs,
};
pub(crate) use provider::ProviderArgs;
pub(crate) use repairs::{RepairStatusArgs, RepairsArgs, RepairsVerb};
pub(crate) use runbook::{RunbookStartArgs, RunbookVerb};
pub(crate) use schedule::{ScheduleAddArgs, ScheduleVerb};
pub use serve::ServeArgs;
pub use server_backup::{BackupPlaceArgs, BackupScheduleArgs};
pub(crate) use server_verbs::{
    AuditArgs, AuditVerb, ChainHead, QueueArgs, QueueVerb, ServerVerb, SuspendArgs,
};
pub(crate) use shell::ShellArgs;
pub(crate) use shorthand::ShorthandArgs;
pub(crate) use ssh::{PasswordArgs, SshArgs};
pub(crate) use token::{TokenCreateArgs, TokenVerb};
pub(crate) use verbs::{
    CleanupArgs, CompileArgs, CompletionsArgs, ContinueArgs, DoctorArgs, ExplainArgs, HealthArgs,
    LogsArgs, ManArgs, ShellName, SurveyArgs, TopologyArgs, TopologyFormat, WatchArgs,
};

use crate::invoked_name::{COMPILER_VERB, SUCCESSOR_VERB};
use clap::{Args, Parser, Subcommand};
pub(crate) use quorate_spec::parse_duration;

/// Operate Apache Cassandra clusters over SSH, without losing quorum
#[derive(Debug, Parser)]
#[command(name = "quorate", version = crate::build_facts::version(), max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// What quorate does beside running commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Try quorate on a simulated cluster
    Demo(DemoArgs),
    /// Save a cluster's settings under a name
    Cluster(Box<ClusterArgs>),
    /// List the machines of a provider, or delete unused ones
    Machines(MachinesArgs),
    /// List, export or import jobs
    Jobs(JobsArgs),
    /// Show a job's details, nodes and timeline
    Show(ShowArgs),
    /// Show the live board of running jobs
    Watch(WatchArgs),
    /// Takes a job over from the process that started this one.
    #[command(hide = true, name = SUCCESSOR_VERB)]
    Successor(JobArg),
    /// Compiles a component for the process that started this one, which trusts it less than
    /// itself.
    #[command(hide = true, name = COMPILER_VERB)]
    Compile(CompileArgs),
    /// Print the nodes' output
    Logs(LogsArgs),
    /// Explain why a node is waiting
    Explain(ExplainArgs),
    /// Show nodes, keyspaces and failure tolerance
    Topology(Box<TopologyArgs>),
    /// Check that quorate can work on every node; suggest fixes
    Doctor(Box<DoctorArgs>),
    /// Check the health of every node
    Health(Box<HealthArgs>),
    /// Show, stop or start one node, or read its log
    Node(NodeArgs),
    /// Show when each table was last repaired
    Repairs(RepairsArgs),
    /// Run CQL statements
    Cql(Box<StatementArgs>),
    /// Run a small load, and show latencies and failures
    Stress(Box<StressArgs>),
    /// Continue a stopped, failed or interrupted job
    Continue(Box<ContinueArgs>),
    /// Pause a job; work in progress finishes first
    Pause(JobArg),
    /// Undo `pause`; a job that has ended needs `continue`
    Resume(JobArg),
    /// Stop a job; `continue` can run the rest later
    Stop(JobArg),
    /// Cancel a job; the remaining nodes are left out
    Cancel(CancelArgs),
    /// Change the limits of a job while it runs
    Set(SetArgs),
    /// Skip one node of a job
    Skip(SkipArgs),
    /// Run a file of commands in order, on one cluster after another
    #[command(subcommand)]
    Runbook(RunbookVerb),
    /// Delete the records of old jobs
    CleanupJobs(CleanupArgs),
    /// Run a server with queues, schedules and a REST API
    Serve(Box<ServeArgs>),
    /// Type commands at a prompt, with completion and history
    Shell(ShellArgs),
    #[command(flatten)]
    Server(ServerVerb),
    /// Install, write and inspect plugins
    Plugin(PluginArgs),
    /// Print a shell completion script
    Completions(CompletionsArgs),
    /// Print or write the man pages
    Man(ManArgs),
}

/// How far a component may go.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Plugins")]
pub(crate) struct LimitArgs {
    /// Change a resource limit of the plugin, such as cpu-ms=5000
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
