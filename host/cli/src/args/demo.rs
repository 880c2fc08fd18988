//! Arguments of `demo`.
use super::DisplayArgs;
use clap::Args;

/// The demo cluster.
#[derive(Clone, Debug, Args)]
pub(crate) struct DemoArgs {
    /// The cluster's name; clusters of different names have different nodes, so that one run can
    /// take several
    #[arg(long, default_value = "demo")]
    pub(crate) name: String,
    /// Data centers
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=8))]
    pub(crate) dcs: u16,
    /// Racks of each data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=20))]
    pub(crate) racks: u16,
    /// Nodes of each rack
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) nodes: u16,
    /// Replicas in each data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=7))]
    pub(crate) rf: u16,
    /// Tokens of each node
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) vnodes: u16,
    /// Leave the cluster up and say what to type next
    #[arg(long)]
    pub(crate) keep_running: bool,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
}
