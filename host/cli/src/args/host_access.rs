//! Flags that say how nodes are reached, and that set per-host variables.
use clap::Args;
use std::path::PathBuf;

/// How nodes are reached, and called.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Hosts")]
pub(crate) struct AddressingArgs {
    /// SSH addresses of nodes that are not reachable at their gossip address
    ///
    /// The file has lines `NODE [USER@]HOST[:PORT]`, or is a JSON object. NODE is a host id, an
    /// address or a name.
    #[arg(long, value_name = "FILE")]
    pub(crate) host_map: Option<PathBuf>,
    /// Show and reach nodes by their reverse DNS names
    #[arg(short = 'r', long)]
    pub(crate) resolve_hostnames: bool,
}

/// Variables of single nodes.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Hosts")]
pub(crate) struct VariablesArgs {
    /// JSON file with environment variables for each node
    ///
    /// The form is {"HOST": {"NAME": "value"}}. The values are not stored, so `continue` needs the
    /// file again.
    #[arg(long, value_name = "FILE")]
    pub(crate) hosts_variables: Option<PathBuf>,
}
