//! Reads a cluster's maintenance marks, and refuses a new job that they rule out.
use crate::{
    EngineError, access::open_adapters::ClusterAccess, installation::RemoteShell,
    node_condition::Reading, preflight::lease_check::shared_directory,
    prepare::launch_request::LaunchRequest,
};
use quorate_contract::{ArgumentRole, CommandRole, ResultNote};
use quorate_journal::{ExecutionSite, JobDefinition, NodeHost};
use quorate_ports::{ClusterErrorKind, LoginTransport};
use quorate_ring::{Liveness, NodeId, Topology};
use quorate_runner::{MarkError, MarkStore};
use quorate_schedule::{MaintenanceMark, Policy};
use quorate_spec::{CommandRoles, Spec};
use quorate_views::{maintenance_line, maintenance_warning};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A mark is stored in the names of files, and shown in one line.
const MAX_REASON_CHARS: usize = 200;

pub(crate) fn down_nodes(topology: &Topology) -> BTreeSet<NodeId> {
    topology.ids().filter(|id| topology.node(*id).status.liveness == Liveness::Down).collect()
}

/// Reads the marks of all members. A marked node is up if it has started at boot.
pub(crate) async fn read_marks(
    logins: &Arc<dyn LoginTransport>,
    lease_dir: Option<&str>,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Result<BTreeMap<NodeId, MaintenanceMark>, MarkError> {
    let directory = shared_directory(topology, lease_dir);
    MarkStore::of_ring(logins.clone(), directory, topology, hosts).read_members(topology).await
}

/// Sets those of `nodes` down that have died so recently that the ring still shows them as up.
pub(crate) async fn note_stopped(
    access: &ClusterAccess,
    topology: &mut Topology,
    nodes: Vec<(NodeId, &NodeHost)>,
) {
    for (node, host) in nodes {
        if topology.node(node).status.liveness != Liveness::Up {
            continue;
        }
        let own = access.cluster.poll_own_state(host).await;
        if !own.is_err_and(|error| error.kind == ClusterErrorKind::Stopped) {
            continue;
        }
        // A wrong JMX port refuses connections too.
        let read = Reading::default().run(&RemoteShell(&*access.logins, host)).await;
        if read.is_ok_and(|condition| condition.has_process == Some(false)) {
            topology.nodes[node.index()].status.liveness = Liveness::Down;
        }
    }
}

/// The nodes that a new job finds in maintenance.
#[derive(Default)]
pub(crate) struct MarkedNodes {
    marks: BTreeMap<NodeId, MaintenanceMark>,
    /// The reason why the marks are unknown.
    error: Option<MarkError>,
    /// `--accept-missing-leases`.
    accepts_missing: bool,
}

impl MarkedNodes {
    /// Reads the marks. An ordinary job that finds no node down leaves that to its runner.
    pub(crate) async fn read(
        logins: &Arc<dyn LoginTransport>,
        LaunchRequest { spec, command, is_dry_run, .. }: &LaunchRequest,
        (topology, hosts): (&Topology, &[NodeHost]),
        (policy, targets): (&Policy, &BTreeSet<NodeId>),
    ) -> Self {
        let mut found = Self { accepts_missing: spec.lease.accept_missing, ..Self::default() };
        let roles = CommandRoles::of(command.manifest());
        // The operator must learn of such a node's maintenance before giving consent.
        let is_taken_over = |node: &NodeId| {
            topology.node(*node).host_id.is_some() && policy.takes_over(*node, targets)
        };
        let is_needed = *is_dry_run
            || policy.cluster_change().is_none() && targets.iter().any(is_taken_over)
            || roles.has(CommandRole::BeginsMaintenance)
            || roles.has(CommandRole::EndsMaintenance)
            || !down_nodes(topology).is_empty();
        if !is_needed || matches!(spec.site, ExecutionSite::Local { nodetool: true, .. }) {
            return found;
        }
        match read_marks(logins, spec.login.lease_dir.as_deref(), topology, hosts).await {
            Ok(marks) => found.marks = marks,
            Err(why) => found.error = Some(why),
        }
        found
    }

    /// Adds the marks to a refusal, which a down node may have caused.
    pub(crate) fn explain(&self, error: EngineError, hosts: &[NodeHost], now: u64) -> EngineError {
        let line = |(node, mark): (&NodeId, &MaintenanceMark)| {
            maintenance_line(&hosts[node.index()].key.0, mark, now)
        };
        error.hints(self.marks.iter().map(line))
    }

    /// Checks a new job. Returns warnings.
    ///
    /// # Errors
    /// The job could start a node that may be marked, or would wait for the end of a maintenance.
    pub(crate) fn check(&self, job: &JobDefinition, now: u64) -> Result<Vec<String>, EngineError> {
        let JobDefinition { policy, topology, targets, hosts, .. } = job;
        let binds = |node: &NodeId| !job.overrides_mark_of(*node);
        let marked = BTreeSet::from_iter(self.marks.keys().copied().filter(binds));
        let lines = self.marks.iter().filter_map(|(node, mark)| {
            maintenance_warning(job, *node, &hosts[node.index()].key.0, mark, now)
        });
        let warnings = lines.chain(self.error.as_ref().map(ToString::to_string)).collect();
        // A job waits for a marked node that is up, because its mark can end at once.
        let down = down_nodes(topology);
        let others = &marked & &down;
        // The maintenance may be over when the window opens. The runner looks again then.
        if !policy.windows.is_open(now) {
            return Ok(warnings);
        }
        if let Some(why) = self.error.as_ref().filter(|_| !self.accepts_missing)
            && let Some(node) =
                down.iter().find(|id| binds(id) && policy.may_bring_up(topology, targets, **id))
        {
            let key = &hosts[node.index()].key;
            let what =
                format!("the job could start Cassandra on {key}, which may be in maintenance");
            return Err(EngineError::not_started(what)
                .causes([why.to_string()])
                .hint("if nobody works on the nodes that are down, add --accept-missing-leases"));
        }
        // A stop that waited would come at a moment that nobody expects.
        let out = if policy.leaves_down { &down | &marked } else { others.clone() };
        if let Some((node, reason)) = policy.held_target(topology, targets, &out) {
            let (key, reason) = (&hosts[node.index()].key, reason.text(topology));
            let error =
                EngineError::not_started(format!("the cluster cannot spare {key}: {reason}"));
            let crashed = out.difference(&marked).next().map(|node| &hosts[node.index()].key);
            let hint = crashed.map(|key| format!("to see why, run `quorate node show {key}`"));
            return Err(self.explain(error, hosts, now).hints(hint));
        }
        if let Some(node) = others.iter().find(|id| policy.may_bring_up(topology, targets, **id)) {
            let key = &hosts[node.index()].key;
            let what = format!("the job could start Cassandra on {key}, which is in maintenance");
            let hint = match targets.len() {
                1 => no_impact_hint(job).map(String::from),
                _ => Some(format!("to run the job on the other nodes, add --except {key}")),
            };
            return Err(self.explain(EngineError::not_started(what), hosts, now).hints(hint));
        }
        Ok(warnings)
    }
}

/// Returns the hint to lower the job's impact, unless the job controls the service itself.
pub(crate) fn no_impact_hint(job: &JobDefinition) -> Option<&'static str> {
    let hint = "if your command leaves Cassandra alone, add --impact none";
    job.service_template().is_none().then_some(hint)
}

/// Adds steps to the last line of a job that has stages.
pub(crate) fn add_next_steps(job: &mut JobDefinition, steps: Vec<String>) {
    if let Some(stage) = job.policy.stages.last_mut() {
        stage.planned.notes.extend(steps.into_iter().map(ResultNote::next_step));
    }
}

/// Checks a job that begins or ends a maintenance.
///
/// # Errors
/// The job could not keep the mark.
pub(crate) fn check_own_nodes(spec: &Spec, job: &JobDefinition) -> Result<(), EngineError> {
    if !job.manages_marks() {
        return Ok(());
    }
    let reason = job.command.text(ArgumentRole::MaintenanceReason).unwrap_or_default();
    if reason.chars().count() > MAX_REASON_CHARS {
        let flag = job.command.roles().flag(ArgumentRole::MaintenanceReason);
        let what = format!("{flag} may have at most {MAX_REASON_CHARS} characters");
        return Err(EngineError::usage(what));
    }
    if spec.impact.is_some() || job.execution_site != ExecutionSite::Node {
        let what =
            "a job that begins or ends a maintenance runs on its node, and takes no --impact";
        return Err(EngineError::usage(what));
    }
    for node in &job.targets {
        let key = &job.hosts[node.index()].key;
        if job.policy.leaves_down && job.topology.node(*node).host_id.is_none() {
            let what = format!("cannot mark {key}: the ring shows no host id for it");
            return Err(EngineError::not_started(what));
        }
    }
    Ok(())
}
