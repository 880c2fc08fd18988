//! Checks a job's nodes, after `prepare` and before `execute`. An issue that would break the job
//! refuses it; the others become warnings.
pub(crate) mod check_conditions;
pub(crate) mod lease_check;
pub(crate) mod new_mark;
pub(crate) mod open_file_limit;
mod purge_clock;
pub(crate) mod unchecked_joins;

use crate::{
    Caller, EngineError, SystemClock,
    preflight::{
        check_conditions::ConditionChecks, lease_check::shared_directory,
        open_file_limit::prepare_connections,
    },
};
use quorate_contract::CommandRole;
use quorate_journal::{ExecutionSite, JobDefinition, NodeHost};
use quorate_ports::{Clock, Cluster, LoginTransport, NodeKey};
use quorate_ring::{Liveness, NodeId, Topology};
use quorate_runner::{PreflightOptions, run_preflight, try_nodetool};
use quorate_schedule::{
    Impact, PreflightIssue, PreflightReport, ServiceIssueKind, preflight_issues,
};
use quorate_views::issue_line;
use std::{
    collections::BTreeSet,
    hash::{BuildHasher, Hasher, RandomState},
    sync::Arc,
    time::Duration,
};

/// The time that a node's shell has to answer a probe; after that it counts as hanging.
const PROBE_TIMEOUT: Duration = Duration::from_secs(60);
/// One node's broken nodetool must fail only that node's run, so further nodes are tried.
const MAX_NODETOOL_SAMPLES: usize = 3;
/// The number of nodes whose clocks are read before backups are removed.
const MAX_CLOCK_SAMPLES: usize = 3;

/// Returns this machine's boot id, if it has one.
fn local_boot_id() -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(boot.trim().to_owned()).filter(|boot| !boot.is_empty())
}

/// The checks that depend on what is left of a job.
pub(crate) struct PreflightChecks<'a> {
    pub(crate) conditions: ConditionChecks<'a>,
    /// Nodes that run even if they are down and the job has `--ignore-down-nodes`.
    pub(crate) never_skipped: BTreeSet<NodeId>,
    /// Nodes in the middle of their commands. Each of their steps has its own check.
    pub(crate) interrupted: BTreeSet<NodeId>,
}

/// The result of a preflight that lets the job go on.
pub(crate) struct PreflightFindings {
    pub(crate) warnings: Vec<String>,
    /// The repairs that its nodes need once they are up.
    pub(crate) repairs: Vec<String>,
}

/// The cluster and the adapters that a preflight works with.
#[derive(Clone)]
pub(crate) struct PreflightContext<'a> {
    pub(crate) caller: &'a Caller,
    /// The job's time when the checks begin. On a server, it may differ from the machine's.
    pub(crate) now: u64,
    pub(crate) logins: &'a Arc<dyn LoginTransport>,
    pub(crate) cluster: &'a Arc<dyn Cluster>,
    pub(crate) topology: &'a Topology,
    /// The key and the SSH destination of each node.
    pub(crate) hosts: &'a [NodeHost],
    /// `--lease-dir`.
    pub(crate) lease_dir: Option<String>,
    /// The directory of `cassandra.yaml`, if the command or the named cluster gives it.
    pub(crate) conf_dir: Option<String>,
    /// The nodes that are down, if that was observed after the topology was read.
    pub(crate) down: Option<BTreeSet<NodeId>>,
    /// The job's command may run nodetool.
    pub(crate) needs_nodetool: bool,
}

impl PreflightContext<'_> {
    /// Returns the key of each node.
    pub(crate) fn keys(&self) -> Vec<NodeKey> {
        self.hosts.iter().map(|host| host.key.clone()).collect()
    }

    pub(crate) fn down(&self) -> BTreeSet<NodeId> {
        if let Some(down) = &self.down {
            return down.clone();
        }
        let down = |id: &NodeId| self.topology.node(*id).status.liveness == Liveness::Down;
        self.topology.ids().filter(down).collect()
    }

    /// Probes the shells of these nodes. Meanwhile, tries nodetool on `nodetool_nodes`.
    ///
    /// # Errors
    /// This process may not open enough files for the connections.
    pub(crate) async fn probe_nodes(
        &self,
        nodes: &BTreeSet<NodeId>,
        nodetool_nodes: BTreeSet<NodeId>,
        thorough: bool,
        service: Option<&str>,
    ) -> Result<PreflightReport, EngineError> {
        let hosts = nodes.iter().map(|id| self.hosts[id.index()].host.clone()).collect();
        prepare_connections(self.caller, &**self.logins, hosts).await?;
        let target = |id: &NodeId| (*id, self.hosts[id.index()].clone());
        let options = PreflightOptions {
            name: format!("{:016x}", RandomState::new().build_hasher().finish()),
            thorough,
            cluster: self.cluster.clone(),
            nodetool_nodes,
            shared_dir: shared_directory(self.topology, self.lease_dir.as_deref()),
            service: service.map(str::to_owned),
            timeout: PROBE_TIMEOUT,
        };
        let targets = nodes.iter().map(target).collect();
        let nodes = run_preflight(self.logins.clone(), targets, options).await;
        Ok(PreflightReport { nodes, down: self.down(), job: None, local_boot_id: None })
    }

    /// Checks the targets of a new job.
    ///
    /// # Errors
    /// Some of them can't take the job: each is named, with the fix.
    pub(crate) async fn check_new_job(
        &self,
        created: &JobDefinition,
    ) -> Result<PreflightFindings, EngineError> {
        let conditions = ConditionChecks {
            restarts: created.policy.impact == Impact::Down,
            allows_long_down: false,
            own_stops: None,
        };
        let (never_skipped, interrupted) = Default::default();
        let checks = PreflightChecks { conditions, never_skipped, interrupted };
        // Only a new job takes the command's flags. `continue` has its own `--service`.
        let roles = created.command.roles();
        match self.check_nodes(created, created.targets.clone(), checks).await {
            Ok(mut found) => {
                found.warnings.iter_mut().for_each(|text| *text = roles.with_own_flags(text));
                Ok(found)
            }
            Err(error) => Err(error.with_own_flags(&roles)),
        }
    }

    /// Checks the nodes that a job will still touch.
    ///
    /// # Errors
    /// Some of them can't take the job: each is named, with the fix.
    pub(crate) async fn check_nodes(
        &self,
        created: &JobDefinition,
        mut nodes: BTreeSet<NodeId>,
        PreflightChecks { conditions, mut never_skipped, interrupted }: PreflightChecks<'_>,
    ) -> Result<PreflightFindings, EngineError> {
        let restarts = conditions.restarts;
        // A new host may lack nodetool, and a dead node may be gone or start without its data.
        let down = self.down();
        let is_left_to_command = |node: &NodeId| {
            let is_outside = self.topology.gone.contains(node) || down.contains(node);
            match created.policy.expects_outside(&created.topology, *node) {
                true => is_outside,
                false => created.policy.changes().any(|change| change.is_named_dead(*node)),
            }
        };
        let has_run = |node: &NodeId| {
            created.policy.stages.is_empty() || created.policy.may_select_from(0, *node)
        };
        nodes.retain(|node| has_run(node) && !is_left_to_command(node));
        never_skipped.retain(|node| !is_left_to_command(node));
        if created.policy.ignore_down_nodes {
            nodes.retain(|node| !down.contains(node));
        }
        let mut warnings = Vec::new();
        let mut service = created.service().filter(|_| restarts);
        if let Some(name) =
            created.variables.iter().find(|name| PreflightOptions::affects_service(name))
            && service.take().is_some()
        {
            warnings.push(format!("--service is not checked, since --hosts-variables sets {name}"));
        }
        // In any other job, a broken nodetool fails a run that has stopped nothing.
        let is_disruptive = restarts || created.policy.changes().next().is_some();
        let nodetool_nodes = match self.needs_nodetool && is_disruptive {
            true => &nodes - &down,
            false => BTreeSet::new(),
        };
        let samples = match self.needs_nodetool && !is_disruptive {
            true if created.cluster_name().is_some() => self.nodetool_samples(&nodes, &down),
            _ => Vec::new(),
        };
        let (sampled, shell_warnings) = tokio::join!(
            self.require_one_nodetool(samples),
            self.check_shells(created, &nodes, nodetool_nodes, service)
        );
        warnings.extend(sampled.and(shell_warnings)?);
        if created.policy.stages.iter().any(|stage| stage.planned.removes_backups) {
            let samples = nodes.difference(&down).take(MAX_CLOCK_SAMPLES).copied().collect();
            let report = self.probe_nodes(&samples, BTreeSet::new(), false, None).await?;
            let offset_ms = self.now as i64 - SystemClock::default().wall_now() as i64;
            let probes = report.nodes.iter().filter_map(|checked| checked.probe.as_ref().ok());
            purge_clock::check(probes.filter_map(|probe| probe.clock_skew), offset_ms)?;
        }
        let nodes = &(&nodes | &never_skipped) - &interrupted;
        let found = Box::pin(self.check_conditions(created, &nodes, &conditions)).await;
        warnings.extend(found.warnings()?);
        Ok(PreflightFindings { warnings, repairs: found.repairs() })
    }

    /// Returns a few nodes that are up. Targets come first, because their runs reuse the check.
    fn nodetool_samples(&self, targets: &BTreeSet<NodeId>, down: &BTreeSet<NodeId>) -> Vec<NodeId> {
        if targets.is_subset(down) {
            return Vec::new();
        }
        let others = self.topology.ids().filter(|node| !targets.contains(node));
        let is_up = |node: &NodeId| !down.contains(node) && !self.topology.gone.contains(node);
        targets.iter().copied().chain(others).filter(is_up).take(MAX_NODETOOL_SAMPLES).collect()
    }

    /// Refuses the job if nodetool fails on all these nodes. The ring of a saved cluster is read
    /// without nodetool, so a broken one has not shown yet.
    async fn require_one_nodetool(&self, samples: Vec<NodeId>) -> Result<(), EngineError> {
        let mut first_error = None;
        for node in samples {
            let target = &self.hosts[node.index()];
            let failure = match try_nodetool(&**self.cluster, target).await {
                Ok(true) => return Ok(()),
                Ok(false) => continue,
                Err(failure) => failure,
            };
            let what = format!("{}: {}", target.host, failure.message);
            first_error.get_or_insert(EngineError::not_started(what).hint(failure.hint));
        }
        first_error.map_or(Ok(()), Err)
    }

    /// Probes the nodes' shells, if the job may hurt them.
    async fn check_shells(
        &self,
        created: &JobDefinition,
        nodes: &BTreeSet<NodeId>,
        nodetool_nodes: BTreeSet<NodeId>,
        service: Option<&str>,
    ) -> Result<Vec<String>, EngineError> {
        let policy = &created.policy;
        // A local command needs nothing on the nodes except what observes them.
        if !policy.observes()
            || !policy.needs_lease()
            || created.execution_site != ExecutionSite::Node
        {
            return Ok(Vec::new());
        }
        if nodes.len() > 1 {
            self.caller.report(&format!("running preflight checks on {} nodes", nodes.len()));
        }
        let mut report = PreflightReport {
            job: Some(created.job.0.clone()),
            local_boot_id: if created.command.roles().has(CommandRole::RebootsMachine) {
                local_boot_id()
            } else {
                None
            },
            ..self.probe_nodes(nodes, nodetool_nodes, false, service).await?
        };
        // A half-installed node may lack its unit until the job has put it back. It is down, so
        // nothing is drained there.
        for checked in report.nodes.iter_mut().filter(|checked| report.down.contains(&checked.node))
        {
            let issues = checked.probe.iter_mut().flat_map(|probe| &mut probe.service_issues);
            for issue in issues.filter(|issue| issue.kind == ServiceIssueKind::Missing) {
                issue.kind = ServiceIssueKind::Unchecked;
            }
        }
        let found = preflight_issues(&report);
        let keys = self.keys();
        let (blocking, minor): (Vec<PreflightIssue>, Vec<PreflightIssue>) =
            found.into_iter().partition(|trouble| trouble.is_fatal);
        if blocking.is_empty() {
            let warning = |trouble: &PreflightIssue| {
                format!("{}; {}", issue_line(trouble, &keys), trouble.hint)
            };
            return Ok(minor.iter().map(warning).collect());
        }
        Err(preflight_error(&blocking, &keys, nodes.len()))
    }
}

fn preflight_error(
    blocking: &[PreflightIssue],
    keys: &[NodeKey],
    node_count: usize,
) -> EngineError {
    let nodes: BTreeSet<NodeId> = blocking.iter().flat_map(|issue| &issue.nodes).copied().collect();
    let what = match node_count {
        1 => "the node failed the preflight checks".to_owned(),
        _ => format!("{} of {node_count} nodes failed the preflight checks", nodes.len()),
    };
    let causes = blocking.iter().map(|issue| issue_line(issue, keys));
    let mut hints: Vec<&str> = Vec::new();
    for issue in blocking {
        if !issue.hint.is_empty() && !hints.contains(&issue.hint.as_str()) {
            hints.push(&issue.hint);
        }
    }
    hints.push(
        "run `quorate doctor` for a full report, or run a new job on the other nodes with --node",
    );
    EngineError::not_started(what).causes(causes).hints(hints)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record};
    use quorate_journal::StoredSpec;
    use quorate_schedule::Policy;
    use quorate_spec::{Spec, Targets};

    #[test]
    fn lowered_impact_keeps_the_downtime_check() {
        let service = Some("service cassandra {verb}");
        for (impact, service, expected) in [
            (Some(Impact::Load), service, true),
            (Some(Impact::None), service, true),
            (Some(Impact::Load), None, false),
            (None, service, false),
        ] {
            let mut job =
                created_record(ClusterFixture::new("dc1 r1 3").topology(), Policy::default());
            let spec = Spec { impact, ..Spec::new("restart", Targets::default()) };
            job.spec = Some(StoredSpec::Known(Box::new(spec)));
            job.command.arguments.extend(service.map(|line| ("service".into(), line.into())));
            let steps = job.first_steps(&job.targets, &job.targets, false);
            assert_eq!(!steps.is_empty(), expected, "{impact:?} {service:?}");
        }
    }
}
