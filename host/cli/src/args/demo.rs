//! Arguments of `demo`.
use super::DisplayArgs;
use clap::{Args, ValueEnum};
use quorate_sim::SimRelease;

/// The demo cluster.
#[derive(Clone, Debug, Args)]
pub(crate) struct DemoArgs {
    /// Name of the simulated cluster; each name gives different node addresses
    #[arg(long, default_value = "demo")]
    pub(crate) name: String,
    /// Number of data centers
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=8))]
    pub(crate) dcs: u16,
    /// Racks per data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=20))]
    pub(crate) racks: u16,
    /// Nodes per rack
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) nodes: u16,
    /// Replication factor in each data center
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=7))]
    pub(crate) rf: u16,
    /// Tokens per node
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) vnodes: u16,
    /// Cassandra version to simulate [default: 4.1.9]
    #[arg(long, value_enum, value_name = "VERSION", default_value_t = DemoVersion::V4_1)]
    pub(crate) cassandra_version: DemoVersion,
    /// Keep the cluster running, and print commands to try on it
    #[arg(long)]
    pub(crate) keep_running: bool,
    /// With --keep-running: only start the cluster, without the rolling restart
    #[arg(long, requires = "keep_running")]
    pub(crate) no_restart: bool,
    /// Empty tables to add to the keyspace `shop`, for benchmarks
    #[arg(long, hide = true, default_value_t = 0)]
    pub(crate) extra_tables: u16,
    #[command(flatten)]
    pub(crate) show: DisplayArgs,
}

/// The Cassandra versions that the simulator imitates.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum DemoVersion {
    #[value(name = "3.11.17", alias = "3.11")]
    V3_11,
    #[value(name = "4.0.17", alias = "4.0")]
    V4_0,
    #[value(name = "4.1.9", alias = "4.1")]
    V4_1,
    #[value(name = "5.0.4", alias = "5.0")]
    V5_0,
}

impl From<DemoVersion> for SimRelease {
    fn from(version: DemoVersion) -> Self {
        match version {
            DemoVersion::V3_11 => Self::V3_11_17,
            DemoVersion::V4_0 => Self::V4_0_17,
            DemoVersion::V4_1 => Self::V4_1_9,
            DemoVersion::V5_0 => Self::V5_0_4,
        }
    }
}
