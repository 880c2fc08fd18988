//! Flags that select the cluster and its nodes.
use super::cluster::ClusterChoice;
use clap::Args;
use std::path::PathBuf;

/// Which cluster, and which of its nodes.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Hosts")]
#[group(skip)]
pub(crate) struct HostArgs {
    #[command(flatten)]
    pub(crate) cluster: ClusterChoice,
    /// Any node of the cluster; the others are found from it
    ///
    /// Give several nodes, in case one is down. Nodes of different clusters select all of those
    /// clusters. To work on only some nodes, add --host or --host-file.
    #[arg(long, value_name = "HOST", value_delimiter = ',', num_args = 1..)]
    pub(crate) seed_host: Vec<String>,
    /// Only these nodes
    ///
    /// Without --seed-host or --cluster, the ring is also read from them.
    #[arg(long, value_name = "HOST", value_delimiter = ',', num_args = 1..)]
    pub(crate) host: Vec<String>,
    /// Only the nodes in this file, one per line (`-`: standard input)
    #[arg(long, value_name = "FILE")]
    pub(crate) host_file: Option<PathBuf>,
    /// Ansible inventory: INI, YAML or JSON (`-`: standard input)
    ///
    /// quorate works on all its hosts, unless you also give --host or --seed-host. ansible_host,
    /// ansible_port and ansible_user say how to reach them.
    #[arg(long, value_name = "FILE")]
    pub(crate) inventory: Option<PathBuf>,
    /// Only the hosts of this inventory group
    #[arg(long, value_name = "GROUP")]
    pub(crate) inventory_group: Option<String>,
}
