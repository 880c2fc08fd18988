//! Arguments of `plugin` and its subcommands.
use super::{LimitArgs, OutputFormat, demo::DemoVersion};
use clap::{Args, Subcommand};
use std::path::PathBuf;

#[derive(Clone, Debug, Args)]
pub(crate) struct PluginArgs {
    #[command(subcommand)]
    pub(crate) verb: PluginVerb,
}

/// What can be done with plugins.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum PluginVerb {
    /// Install a plugin after you approve its permissions
    Add(AddArgs),
    /// List installed plugins
    List {
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Show a plugin's details and permissions
    Info(InfoArgs),
    /// Give an installed plugin a further permission
    Grant {
        /// Name of the plugin
        name: String,
        /// Any of change-ring, override-ring-checks, default-login, nodetool-files, report-repairs,
        /// report-backups, begin-maintenance, end-maintenance
        #[arg(required = true, value_delimiter = ',')]
        permission: Vec<String>,
    },
    /// Uninstall a plugin; jobs that already use it can continue
    Remove {
        /// Name of the plugin
        name: String,
    },
    /// Update plugins from where they were installed
    Update(UpdateArgs),
    /// Create a new plugin or script from a template
    New(NewArgs),
    /// Compile a plugin project into plugin.wasm
    Build(BuildArgs),
    /// Update the quorate library (SDK) in a plugin project
    UpdateSdk(UpdateSdkArgs),
    /// Package a script as a plugin (needs no compiler)
    Wrap(WrapArgs),
    /// Upload a plugin to a container (OCI) registry
    Push(PushArgs),
    /// Show what a plugin would run, on mock nodes; nothing is executed
    Test(TestArgs),
    /// Build a plugin, and run it on a temporary demo cluster
    Try(TryArgs),
    /// Show what a job ran on the nodes, and who approved its plugin
    Why {
        /// Job id, a prefix of it, or `last`
        job: String,
        /// Output format
        #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct NewArgs {
    /// Directory to create, or file with --lang script; its name is the plugin's name
    pub(crate) directory: String,
    /// Language
    #[arg(long, value_parser = ["rust", "python", "javascript", "go", "script"])]
    pub(crate) lang: String,
    /// A command works on nodes; a strategy chooses their order [default: command]
    #[arg(long, default_value = "command", value_parser = ["command", "strategy"])]
    pub(crate) kind: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BuildArgs {
    /// Project directory
    #[arg(default_value = ".")]
    pub(crate) directory: String,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct UpdateSdkArgs {
    /// Project directory
    #[arg(default_value = ".", value_name = "DIR")]
    pub(crate) directory: PathBuf,
    /// Change nothing; exit with 1 if the SDK is outdated
    #[arg(long, conflicts_with_all = ["force", "downgrade"])]
    pub(crate) check: bool,
    /// Also replace SDK files that you edited; your versions are saved as FILE.orig
    #[arg(long)]
    pub(crate) force: bool,
    /// Replace the project's SDK even if it is newer than this quorate's
    #[arg(long)]
    pub(crate) downgrade: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct WrapArgs {
    /// Script to package
    pub(crate) script: PathBuf,
    /// File to write [default: the command's name plus .wasm]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PushArgs {
    /// The plugin's .wasm file
    pub(crate) file: String,
    /// Destination: oci:HOST/NAME:TAG
    pub(crate) to: String,
}

/// A component, and the cluster to try it on.
#[derive(Clone, Debug, Args)]
pub(crate) struct TestArgs {
    /// A .wasm file, a script, a project directory, or oci:HOST/NAME:TAG for a registry
    pub(crate) file: String,
    /// Number of data centers
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=4))]
    pub(crate) dcs: u16,
    /// Racks per data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=5))]
    pub(crate) racks: u16,
    /// Nodes per rack
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=5))]
    pub(crate) nodes: u16,
    /// TOML file that lists the mock nodes, each with its own facts and answers
    #[arg(long, value_name = "FILE", conflicts_with_all = ["dcs", "racks", "nodes"])]
    pub(crate) topology: Option<PathBuf>,
    /// Cassandra version of the nodes
    #[arg(long, value_name = "VERSION", default_value = "5.0.4")]
    pub(crate) cassandra: String,
    /// State of the mock nodes, as in `nodetool status`
    #[arg(long, value_name = "STATE", default_value = "UN")]
    pub(crate) state: String,
    /// Simulate a failure of remote commands that begin with TEXT, such as 'nodetool drain'
    #[arg(long, value_name = "TEXT")]
    pub(crate) failing: Vec<String>,
    /// Simulate that remote commands beginning with TEXT print the content of FILE
    #[arg(long, value_name = "TEXT=FILE")]
    pub(crate) printing: Vec<String>,
    /// Put FILE on each mock node at PATH (repeatable)
    #[arg(long, value_name = "PATH=FILE")]
    pub(crate) node_file: Vec<String>,
    /// Give permissions that the manifest lacks, as `plugin grant` does
    #[arg(long, value_name = "PERMISSION", value_delimiter = ',')]
    pub(crate) grant: Vec<String>,
    /// Do not simulate a crash and a replay after every call
    #[arg(long)]
    pub(crate) no_crashes: bool,
    /// Flags for the plugin; a strategy takes NAME=VALUE
    #[arg(last = true, value_name = "FLAGS")]
    pub(crate) words: Vec<String>,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

/// A plugin, and the demo cluster to run it on.
#[derive(Clone, Debug, Args)]
pub struct TryArgs {
    /// A project directory, a .wasm file or a script
    #[arg(default_value = ".")]
    pub(crate) source: String,
    /// Number of data centers, each with three racks
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=4))]
    pub dcs: u16,
    /// Nodes per rack
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=5))]
    pub nodes: u16,
    /// Cassandra version to simulate [default: 5.0.4]
    #[arg(long, value_enum, value_name = "VERSION", default_value_t = DemoVersion::V5_0)]
    pub cassandra_version: DemoVersion,
    /// Keep the cluster and the job until you press Ctrl-C
    #[arg(long)]
    pub keep_running: bool,
    /// Let the plugin run programs and use files on THIS machine; only for a container or a
    /// virtual machine that you can throw away
    #[arg(long)]
    pub(crate) allow_local_access: bool,
    /// Run it under this name
    #[arg(long = "as", value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Flags for the plugin; a strategy takes NAME=VALUE
    #[arg(last = true, value_name = "FLAGS")]
    pub(crate) words: Vec<String>,
    #[command(flatten)]
    pub(crate) consent: ConsentArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

/// Who agrees.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ConsentArgs {
    /// Permissions to give without asking, separated by commas: nodetool, shell, script, files,
    /// peer-script, peer-files, cql, cql-change, jmx, jmx-change, jmx-write, machines, service,
    /// settings, settings-change, settings-save, and those of `plugin grant`
    #[arg(long, value_name = "CAPABILITY", value_delimiter = ',')]
    pub(crate) grant: Option<Vec<String>>,
    /// Do not ask about permissions; fail if a new one is not in --grant
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// SSH signature of the plugin [default: the plugin's path plus .sig, if it exists]
    #[arg(long, value_name = "FILE")]
    pub(crate) signature: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct AddArgs {
    /// A .wasm file, a project directory, or oci:HOST/NAME:TAG for a registry
    pub(crate) source: String,
    /// Install under this name
    #[arg(long = "as", value_name = "NAME")]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) consent: ConsentArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct InfoArgs {
    /// An installed plugin's name, a .wasm file, a project directory or oci:HOST/NAME:TAG
    pub(crate) plugin: String,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct UpdateArgs {
    /// Plugins to update [default: all]
    pub(crate) name: Vec<String>,
    /// Update from this file, directory or oci:HOST/NAME:TAG, now and in future
    #[arg(long, value_name = "SOURCE")]
    pub(crate) from: Option<String>,
    /// Allow an older version
    #[arg(long)]
    pub(crate) downgrade: bool,
    #[command(flatten)]
    pub(crate) consent: ConsentArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}
