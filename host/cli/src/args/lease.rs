//! Flags for the cluster lease, which keeps concurrent jobs apart.
use clap::Args;
use quorate_spec::LeaseOptions;

/// How the job stands to jobs of others.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Cluster lock")]
pub(crate) struct LeaseArgs {
    /// Take the cluster lock away from the job JOB
    ///
    /// That job finishes its work in progress, and begins no more.
    #[arg(long, value_name = "JOB")]
    pub(crate) steal_lease: Option<String>,
    /// Run even if the cluster lock cannot be stored on enough nodes
    ///
    /// The risk: two jobs can then run at the same time, and a node in maintenance can be started.
    #[arg(long)]
    pub(crate) accept_missing_leases: bool,
}

impl From<LeaseArgs> for LeaseOptions {
    fn from(args: LeaseArgs) -> Self {
        Self { steal: args.steal_lease, accept_missing: args.accept_missing_leases }
    }
}
