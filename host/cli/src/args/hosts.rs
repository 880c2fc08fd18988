//! Flags that select the cluster and its nodes.
use super::cluster::ClusterChoice;
use clap::Args;
use quorate_spec::Targets;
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
    /// clusters. To work on only some nodes, add --node or --node-file.
    #[arg(long, value_name = "HOST", value_delimiter = ',', num_args = 1..)]
    pub(crate) seed_host: Vec<String>,
    /// Only these nodes, separated by commas
    ///
    /// Without --seed-host or --cluster, the ring is also read from them.
    #[arg(long = "node", alias = "host", value_name = "NODE", value_delimiter = ',', num_args = 1..)]
    pub(crate) host: Vec<String>,
    /// Only the nodes in this file, one per line (`-`: standard input)
    #[arg(long = "node-file", alias = "host-file", value_name = "FILE")]
    pub(crate) host_file: Option<PathBuf>,
    /// Ansible inventory: INI, YAML or JSON (`-`: standard input)
    ///
    /// quorate works on all its hosts, unless you also give --node or --seed-host. ansible_host,
    /// ansible_port and ansible_user say how to reach them.
    #[arg(long, value_name = "FILE")]
    pub(crate) inventory: Option<PathBuf>,
    /// Only the hosts of this inventory group
    #[arg(long, value_name = "GROUP")]
    pub(crate) inventory_group: Option<String>,
}

// The flags that narrow the chosen nodes. A doc comment would become the help of a verb.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Hosts")]
#[group(skip)]
pub(crate) struct NodeFilterArgs {
    /// Only the nodes of these data centers
    #[arg(long = "dc", alias = "dc-filter", value_name = "DC", value_delimiter = ',')]
    dc_filter: Vec<String>,
    /// Only the nodes of these racks
    ///
    /// A name counts in every data center that has such a rack. Add --dc to choose one.
    #[arg(long, value_name = "RACK", value_delimiter = ',')]
    rack: Vec<String>,
    /// Leave out these nodes
    ///
    /// They still count in the quorum check.
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    except: Vec<String>,
}

impl NodeFilterArgs {
    /// The clap ids of the flags, which are also their names in the REST API.
    pub(crate) const IDS: [&str; 3] = ["dc_filter", "rack", "except"];

    /// Copies the flags into a spec's targets.
    pub(crate) fn apply(&self, targets: &mut Targets) {
        let Self { dc_filter, rack, except } = self.clone();
        (targets.data_centers, targets.racks, targets.except) = (dc_filter, rack, except);
    }

    /// Returns the flags as the parameters of a query.
    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        let Self { dc_filter, rack, except } = self.clone();
        let lists = Self::IDS.into_iter().zip([dc_filter, rack, except]);
        lists.flat_map(|(id, values)| values.into_iter().map(move |value| (id, value))).collect()
    }
}
