//! Flags for the cluster lease, which keeps concurrent jobs apart.
use clap::Args;
use quorate_spec::LeaseOptions;

/// How the job stands to jobs of others.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Other jobs")]
pub(crate) struct LeaseArgs {
    /// Take the lease on the cluster from this job, which then starts no further node; those that
    /// run go on to their end. Jobs of --impact none, and `par`, need no lease
    #[arg(long, value_name = "JOB")]
    pub(crate) steal_lease: Option<String>,
    /// Go on where too few of the nodes answer that the lease lies on; whoever reaches those could
    /// run another job at the same time
    #[arg(long)]
    pub(crate) accept_missing_leases: bool,
}

impl From<LeaseArgs> for LeaseOptions {
    fn from(args: LeaseArgs) -> Self {
        Self { steal: args.steal_lease, accept_missing: args.accept_missing_leases }
    }
}
