//! Arguments of `plugin` and its subcommands.
use super::{LimitArgs, OutputFormat};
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
    /// Remove a plugin (its running jobs continue)
    Remove {
        /// Name of the plugin
        name: String,
    },
    /// Update installed plugins from their sources
    Update(UpdateArgs),
    /// Create a project for a new command or strategy
    New(NewArgs),
    /// Build a project's plugin.wasm
    Build(BuildArgs),
    /// Update a project's copy of the SDK
    UpdateSdk(UpdateSdkArgs),
    /// Package a script as a plugin (needs no compiler)
    Wrap(WrapArgs),
    /// Upload a plugin to an OCI registry
    Push(PushArgs),
    /// Dry-run a plugin on mock nodes
    Test(TestArgs),
    /// Show what a job ran on the nodes, and who permitted it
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
    /// Directory to create (a file for scripts); also names the plugin
    pub(crate) directory: String,
    /// Language
    #[arg(long, value_parser = ["rust", "python", "javascript", "go", "script"])]
    pub(crate) lang: String,
    /// Kind of plugin
    #[arg(long, default_value = "command", value_parser = ["command", "strategy"])]
    pub(crate) kind: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BuildArgs {
    /// Project directory
    #[arg(default_value = ".")]
    pub(crate) directory: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct UpdateSdkArgs {
    /// Project directory
    #[arg(default_value = ".", value_name = "DIR")]
    pub(crate) directory: PathBuf,
    /// Change nothing; exit with 1 if the SDK is outdated
    #[arg(long, conflicts_with_all = ["force", "downgrade"])]
    pub(crate) check: bool,
    /// Replace edited SDK files, and save them as FILE.orig
    #[arg(long)]
    pub(crate) force: bool,
    /// Replace a newer SDK with this older one
    #[arg(long)]
    pub(crate) downgrade: bool,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct WrapArgs {
    /// Script to package
    pub(crate) script: PathBuf,
    /// File to write [default: NAME.wasm]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PushArgs {
    /// Plugin file
    pub(crate) file: String,
    /// Destination: oci:HOST/NAME:TAG
    pub(crate) to: String,
}

/// A component, and the cluster to try it on.
#[derive(Clone, Debug, Args)]
pub(crate) struct TestArgs {
    /// Plugin file, script, project directory or oci:HOST/NAME:TAG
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
    /// Cassandra version of the nodes
    #[arg(long, value_name = "VERSION", default_value = "5.0.4")]
    pub(crate) cassandra: String,
    /// Node state, as in `nodetool status`
    #[arg(long, value_name = "STATE", default_value = "UN")]
    pub(crate) state: String,
    /// Fail commands that begin with TEXT (repeatable)
    #[arg(long, value_name = "TEXT")]
    pub(crate) failing: Vec<String>,
    /// Use FILE as output of commands that begin with TEXT
    #[arg(long, value_name = "TEXT=FILE")]
    pub(crate) printing: Vec<String>,
    /// Put FILE on each mock node at PATH (repeatable)
    #[arg(long, value_name = "PATH=FILE")]
    pub(crate) node_file: Vec<String>,
    /// The command's flags, or NAME=VALUE for a strategy
    #[arg(last = true, value_name = "FLAGS")]
    pub(crate) words: Vec<String>,
}

/// Who agrees.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ConsentArgs {
    /// Grant only these, without asking: nodetool, shell, script, files
    #[arg(long, value_name = "CAPABILITY", value_delimiter = ',')]
    pub(crate) grant: Option<Vec<String>>,
    /// Never prompt; fail if something needs approval
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Signature file [default: FILE.sig, if it exists]
    #[arg(long, value_name = "FILE")]
    pub(crate) signature: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct AddArgs {
    /// Plugin file, project directory or oci:HOST/NAME:TAG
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
    /// Name of an installed plugin, or a source as for `plugin add`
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
    /// Use this source from now on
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
