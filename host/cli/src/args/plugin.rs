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
    /// Installs a command or a strategy: shows what it may do, and asks
    Add(AddArgs),
    /// Lists what is installed
    List {
        /// In which form
        #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
    /// Shows what a plugin is, what it may do, and who said so
    Info(InfoArgs),
    /// Removes a plugin; jobs that began with it go on
    Remove {
        /// Its name
        name: String,
    },
    /// Takes plugins from their sources again; asks where one wants more than before
    Update(UpdateArgs),
    /// Makes a project for a command or a strategy, with all that it needs
    New(NewArgs),
    /// Makes the component of a project
    Build(BuildArgs),
    /// Makes a component of a script, without any toolchain
    Wrap(WrapArgs),
    /// Puts a component into a registry
    Push(PushArgs),
    /// Has a component do its work on made-up nodes, and prints what it asks for; nothing is done
    Test(TestArgs),
    /// Shows what a job had its nodes do, by which capability, and who granted that
    Why {
        /// The job's id, or how it begins
        job: String,
        /// In which form
        #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
        output: OutputFormat,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct NewArgs {
    /// The project's directory, which is made; its name is that of the plugin
    pub(crate) directory: String,
    /// The language; a script is a file for ~/.quorate/commands
    #[arg(long, value_parser = ["rust", "python", "javascript", "go", "script"])]
    pub(crate) lang: String,
    /// What it is to be
    #[arg(long, default_value = "command", value_parser = ["command", "strategy"])]
    pub(crate) kind: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct BuildArgs {
    /// The project's directory
    #[arg(default_value = ".")]
    pub(crate) directory: String,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct WrapArgs {
    /// The script
    pub(crate) script: PathBuf,
    /// Where the component goes [default: NAME.wasm]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct PushArgs {
    /// The component
    pub(crate) file: String,
    /// Where it goes: oci:HOST/NAME:TAG
    pub(crate) to: String,
}

/// A component, and the cluster to try it on.
#[derive(Clone, Debug, Args)]
pub(crate) struct TestArgs {
    /// The component: a file, a directory that holds one, or `oci:HOST/NAME:TAG` in a registry
    pub(crate) file: String,
    /// Data centers
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=4))]
    pub(crate) dcs: u16,
    /// Racks of each data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=5))]
    pub(crate) racks: u16,
    /// Nodes of each rack
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=5))]
    pub(crate) nodes: u16,
    /// The release that the nodes say they are
    #[arg(long, value_name = "VERSION", default_value = "5.0.4")]
    pub(crate) cassandra: String,
    /// The state that the nodes are in, as `nodetool status` has it
    #[arg(long, value_name = "STATE", default_value = "UN")]
    pub(crate) state: String,
    /// Have what begins so end with exit status 1, as it is printed: 'nodetool drain'. May be
    /// repeated
    #[arg(long, value_name = "TEXT")]
    pub(crate) failing: Vec<String>,
    /// Actions whose line begins so print what this file holds: 'nodetool listsnapshots=some.txt'
    #[arg(long, value_name = "BEGIN=FILE")]
    pub(crate) printing: Vec<String>,
    /// Each node has a file at this path, with what FILE holds. May be repeated
    #[arg(long, value_name = "PATH=FILE")]
    pub(crate) node_file: Vec<String>,
    /// Flags of the command; `NAME=VALUE` for a strategy
    #[arg(last = true, value_name = "FLAGS")]
    pub(crate) words: Vec<String>,
}

/// Who agrees.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ConsentArgs {
    /// Grant these capabilities, and ask nobody: nodetool, shell, script, files. One that wants
    /// others is refused
    #[arg(long, value_name = "CAPABILITY", value_delimiter = ',')]
    pub(crate) grant: Option<Vec<String>>,
    /// Ask nobody; grants nothing, and agrees to no change of what is installed
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// The file of its signature [default: FILE.sig, where that is there]
    #[arg(long, value_name = "FILE")]
    pub(crate) signature: Option<PathBuf>,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct AddArgs {
    /// The component: a file, or a directory that holds one
    pub(crate) source: String,
    /// Call it so here, and not by its own name
    #[arg(long = "as", value_name = "NAME")]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) consent: ConsentArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct InfoArgs {
    /// The name of an installed one, or a component that isn't installed, as `add` takes it
    pub(crate) plugin: String,
    /// In which form
    #[arg(long, value_enum, value_name = "FORM", default_value_t = OutputFormat::Text)]
    pub(crate) output: OutputFormat,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct UpdateArgs {
    /// Their names; all that are installed where none is given
    pub(crate) name: Vec<String>,
    /// Take it from here, now and later
    #[arg(long, value_name = "SOURCE")]
    pub(crate) from: Option<String>,
    /// Go back to a lower version, too
    #[arg(long)]
    pub(crate) downgrade: bool,
    #[command(flatten)]
    pub(crate) consent: ConsentArgs,
    #[command(flatten)]
    pub(crate) limits: LimitArgs,
}
