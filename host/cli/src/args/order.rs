//! Flags for order, concurrency, gates and the consistency guarantee.
use super::{
    ShorthandArgs, parse_duration, secret_reference::SecretReferenceParser, windows::WindowArgs,
};
use clap::{Args, ValueEnum};
use quorate_ring::Keyspace;
use quorate_schedule::{FailureBudget, Impact, MaxOut};
use quorate_spec::{
    GateChoice, HealthCheck, KeepLevel, SecretReference, parse_failure_budget, parse_max_out,
};

/// In which order, and how many at a time.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Order")]
pub(crate) struct OrderArgs {
    /// Which nodes run together
    ///
    /// `one`: one node per data center. `topology`: nodes that share no data. `quorum`: as many as
    /// the consistency level allows. `all`: every node, without the quorum check. Or a plugin, such
    /// as rack, canary or longest-first. Some commands have another default.
    #[arg(long, value_name = "STRATEGY")]
    pub(crate) strategy: Option<String>,
    /// Argument for the strategy plugin
    ///
    /// May be repeated. `quorate plugin info NAME` lists those of an installed strategy.
    #[arg(long, value_name = "NAME=VALUE")]
    pub(crate) strategy_arg: Vec<String>,
    /// Work on several clusters at the same time
    #[arg(long, conflicts_with = "cluster_serial")]
    pub(crate) cluster_parallel: bool,
    /// Work on one cluster at a time, and stop at the first that fails
    #[arg(long)]
    pub(crate) cluster_serial: bool,
    /// Work on all data centers at the same time
    #[arg(long, conflicts_with = "dc_serial")]
    pub(crate) dc_parallel: bool,
    /// Work on one data center at a time
    #[arg(long)]
    pub(crate) dc_serial: bool,
    #[command(flatten)]
    pub(crate) shorthand: ShorthandArgs,
    /// Work on at most N nodes at a time
    #[arg(short = 'j', long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) max_concurrency: Option<u32>,
    /// Stop the job after N nodes; `quorate continue` does the rest
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) stop_after: Option<u32>,
    /// Do one node, then stop the job; `quorate continue` does the rest
    #[arg(long, conflicts_with = "stop_after")]
    pub(crate) canary: bool,
    /// Approve all stages up to and including STAGE, even irreversible ones
    #[arg(long, value_name = "STAGE")]
    pub(crate) yes_through: Option<String>,
    /// Failed nodes to tolerate before the job stops
    #[arg(long, value_name = "N|N%", default_value = "0", value_parser = parse_failure_budget)]
    pub(crate) max_failures: FailureBudget,
    /// Wait this long after each node
    #[arg(long, value_name = "TIME", alias = "node-done-pause-time", default_value = "0s", value_parser = parse_duration)]
    pub(crate) node_done_pause: u64,
    #[command(flatten)]
    pub(crate) windows: WindowArgs,
    /// Skip nodes that are down
    ///
    /// They still count as unavailable in the quorum check.
    #[arg(long)]
    pub(crate) ignore_down_nodes: bool,
    /// Also run on nodes that have been down longer than gc_grace_seconds
    ///
    /// Starting such a node can bring deleted rows back.
    #[arg(long)]
    pub(crate) allow_long_down: bool,
    #[command(flatten)]
    pub(crate) guarantee: GuaranteeArgs,
    /// Effect on a node: none, load (slower) or down (not serving) [default for run and par: down]
    #[arg(long, value_enum, value_name = "IMPACT")]
    pub(crate) impact: Option<ImpactName>,
    /// Add a health check
    ///
    /// On the node: new-process, schema-agreed, 'pending-compactions<20', 'latency<250ms'. On the
    /// node and on its other replicas: no-repair, no-streams, 'hints<1'. On clients'
    /// requests: no-slowdown. Or the name of a saved --health-check.
    #[arg(long, help_heading = "Health checks", value_name = "CHECK")]
    pub(crate) gate: Vec<GateChoice>,
    /// Define a health check that must pass before each node
    ///
    /// CHECK is a command that only reads, such as 'run -- PROGRAM' or 'metric BEAN --below 5', or
    /// 'prometheus QUERY < LIMIT'. May be repeated.
    #[arg(long, help_heading = "Health checks", value_name = "NAME=CHECK")]
    pub(crate) health_check: Vec<HealthCheck>,
    /// Address of Prometheus, for --health-check
    #[arg(long, help_heading = "Health checks", value_name = "URL")]
    pub(crate) prometheus_url: Option<String>,
    /// Source of the login for Prometheus: file:PATH, env:NAME or exec:COMMAND
    ///
    /// The login is USER:PASSWORD, or a bearer token.
    #[arg(long, help_heading = "Health checks", value_name = "SOURCE", value_parser = SecretReferenceParser)]
    pub(crate) prometheus_login_from: Option<SecretReference>,
    /// Turn off one of the command's or the cluster's health checks
    ///
    /// To turn off a basic check (serving, sees-others, schema, streams), add --force.
    #[arg(long, help_heading = "Health checks", value_name = "NAME")]
    pub(crate) no_gate: Vec<String>,
    /// Fail a node that is not done and healthy within this time
    #[arg(long, help_heading = "Health checks", value_name = "TIME", value_parser = parse_duration)]
    pub(crate) timeout: Option<u64>,
    /// How long a node must stay healthy to count as done
    #[arg(long, help_heading = "Health checks", value_name = "TIME", default_value = "5s", value_parser = parse_duration)]
    pub(crate) stable: u64,
    /// Interval between status polls [default: 2s, or from 250ms with JMX]
    #[arg(long, help_heading = "Health checks", value_name = "TIME", value_parser = parse_duration)]
    pub(crate) round_pause: Option<u64>,
    /// Allow --strategy all, or a lower --impact, for a command that takes nodes down
    #[arg(long)]
    pub(crate) force: bool,
    /// Consent to a job on this protected cluster, without a question
    #[arg(long, value_name = "CLUSTER", value_delimiter = ',')]
    pub(crate) confirm: Vec<String>,
}

impl OrderArgs {
    /// Replaces a cstar shorthand flag with the strategy and data center order that it stands for.
    pub(crate) fn expand_shorthand(mut self) -> Self {
        if let Some((strategy, dc_parallel)) = self.shorthand.expand() {
            self.strategy = Some(strategy.to_owned());
            (self.dc_parallel, self.dc_serial) = (dc_parallel, !dc_parallel);
        }
        self
    }
}

/// What must go on working meanwhile.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Quorum check")]
pub(crate) struct GuaranteeArgs {
    #[command(flatten)]
    pub(crate) kept: KeepArgs,
    /// Refuse the job if a keyspace cannot tolerate one unavailable node
    #[arg(long)]
    pub(crate) strict: bool,
    /// Limit of unavailable nodes per data center [default: 40% or the largest rack, if more]
    #[arg(long, value_name = "N|N%", value_parser = parse_max_out)]
    pub(crate) max_out: Option<MaxOut>,
    /// Continue while a node joins, leaves or moves, even if its new ranges are unknown
    #[arg(long)]
    pub(crate) allow_topology_change: bool,
}

/// At which level, for which keyspaces.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Quorum check")]
pub(crate) struct KeepArgs {
    /// Consistency level to protect [default: LOCAL_QUORUM]
    ///
    /// ONE, LOCAL_ONE, LOCAL_QUORUM or QUORUM. KEYSPACE=LEVEL sets the level of one keyspace, and
    /// adds it to the quorum check.
    #[arg(long, value_name = "[KEYSPACE=]LEVEL", value_delimiter = ',')]
    pub(crate) keep: Vec<KeepLevel>,
    /// Limit the quorum check to these keyspaces
    ///
    /// This does not limit the work; see --table.
    #[arg(long = "quorum-keyspace", aliases = ["keyspace", "key-space"], value_name = "KEYSPACE",
          value_delimiter = ',')]
    pub(crate) keyspace: Vec<String>,
    /// Replication of a keyspace, for Cassandra before 4.0
    ///
    /// KEYSPACE:DC=N[,DC=N], or KEYSPACE=N for SimpleStrategy. May be repeated.
    #[arg(long, value_name = "KEYSPACE:DC=N,…", value_parser = rf)]
    pub(crate) rf: Vec<Keyspace>,
    /// Do not warn that this keyspace is unavailable while a node is down
    #[arg(long, value_name = "KEYSPACE", value_delimiter = ',')]
    pub(crate) accept_outage: Vec<String>,
}

fn rf(text: &str) -> Result<Keyspace, String> {
    quorate_ring::parse::replication_from_flag(text)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ImpactName {
    /// The node is not affected
    None,
    /// The node keeps serving, but more slowly
    Load,
    /// The node stops serving
    Down,
}

impl From<ImpactName> for Impact {
    fn from(name: ImpactName) -> Self {
        match name {
            ImpactName::None => Self::None,
            ImpactName::Load => Self::Load,
            ImpactName::Down => Self::Down,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_failure_budget_as_number_or_percentage() {
        assert_eq!(parse_failure_budget("3"), Ok(FailureBudget::Nodes(3)));
        assert_eq!(parse_failure_budget("10%"), Ok(FailureBudget::Percent(10)));
        assert!(parse_failure_budget("101%").is_err());
        assert!(parse_failure_budget("many").is_err());
    }
}
