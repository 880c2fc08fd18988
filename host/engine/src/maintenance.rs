//! Reads a cluster's maintenance marks, and refuses a new job that they rule out.
use crate::{
    EngineError, inspect::fault_evidence::node_facts::empty_data_directory,
    installation::RemoteShell, preflight::lease_check::shared_directory,
};
use quorate_contract::CommandRole;
use quorate_journal::{ExecutionSite, JobDefinition, NodeHost};
use quorate_ports::LoginTransport;
use quorate_ring::{Liveness, NodeId, Topology};
use quorate_runner::MarkStore;
use quorate_schedule::{Impact, MaintenanceMark, lease_nodes};
use quorate_spec::Spec;
use quorate_views::maintenance_line;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(crate) fn down_nodes(topology: &Topology) -> BTreeSet<NodeId> {
    topology.ids().filter(|id| topology.node(*id).status.liveness == Liveness::Down).collect()
}

/// Reads the marks of all members. A marked node is up if it has started at boot.
pub(crate) async fn read_marks(
    logins: &Arc<dyn LoginTransport>,
    lease_dir: Option<&str>,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Result<BTreeMap<NodeId, MaintenanceMark>, String> {
    let holders = &lease_nodes(topology) - &down_nodes(topology);
    let store = MarkStore {
        leases: logins.clone(),
        shared_dir: shared_directory(topology, lease_dir),
        holders: holders.iter().map(|id| hosts[id.index()].clone()).collect(),
    };
    store.read_members(topology).await
}

/// The down nodes that a new job finds in maintenance.
#[derive(Default)]
pub(crate) struct MarkedNodes {
    /// A description of each mark, with the command that ends it.
    lines: BTreeMap<NodeId, String>,
    /// The reason why the marks are unknown. That refuses no job, or nobody could start a cluster
    /// whose lease nodes are down.
    error: Option<String>,
}

impl MarkedNodes {
    /// Reads the marks. Asks no node if none is down.
    pub(crate) async fn read(
        logins: &Arc<dyn LoginTransport>,
        spec: &Spec,
        (topology, hosts): (&Topology, &[NodeHost]),
        now: u64,
    ) -> Self {
        let (down, mut found) = (down_nodes(topology), Self::default());
        if down.is_empty() || matches!(spec.site, ExecutionSite::Local { nodetool: true, .. }) {
            return found;
        }
        match read_marks(logins, spec.login.lease_dir.as_deref(), topology, hosts).await {
            Ok(marks) => {
                for (node, mark) in marks.iter().filter(|(node, _)| down.contains(node)) {
                    let line = maintenance_line(&hosts[node.index()].key.0, mark, now);
                    found.lines.insert(*node, line);
                }
            }
            Err(why) => found.error = Some(why),
        }
        found
    }

    /// Adds the marks to a refusal, which a down node may have caused.
    pub(crate) fn explain(&self, error: EngineError) -> EngineError {
        error.hints(self.lines.values())
    }

    /// Checks a new job. Returns warnings.
    ///
    /// # Errors
    /// The job could start a marked node, or would wait for the end of a maintenance.
    pub(crate) fn check(&self, job: &JobDefinition, now: u64) -> Result<Vec<String>, EngineError> {
        let JobDefinition { policy, topology, targets, hosts, .. } = job;
        let is_own = |node: NodeId| match manages_marks(job) {
            true => targets.contains(&node),
            false => policy.takes_over(node, targets),
        };
        let others = BTreeSet::from_iter(self.lines.keys().copied().filter(|node| !is_own(*node)));
        let lines = others.iter().map(|node| self.lines[node].clone());
        let warnings = lines.chain(self.error.clone()).collect();
        // The maintenance may be over when the window opens. The runner looks again then.
        if !policy.windows.is_open(now) {
            return Ok(warnings);
        }
        // A stop that waited would come at a moment that nobody expects.
        let out = if policy.leaves_down { down_nodes(topology) } else { others.clone() };
        if let Some((node, reason)) = policy.held_target(topology, targets, &out) {
            let (key, reason) = (&hosts[node.index()].key, reason.text(topology));
            let error =
                EngineError::not_started(format!("the cluster cannot spare {key}: {reason}"));
            let crashed = out.difference(&others).next().map(|node| &hosts[node.index()].key);
            let hint = crashed.map(|key| format!("to see why, run `quorate node show {key}`"));
            return Err(self.explain(error).hints(hint));
        }
        if let Some(node) = others.iter().find(|id| policy.may_bring_up(topology, targets, **id)) {
            let key = &hosts[node.index()].key;
            let what = format!("the job could start Cassandra on {key}, which is in maintenance");
            let hint = match targets.len() {
                1 => "if your command leaves Cassandra alone, add --impact none".into(),
                _ => format!("to run the job on the other nodes, add --except {key}"),
            };
            return Err(self.explain(EngineError::not_started(what)).hint(hint));
        }
        Ok(warnings)
    }
}

fn manages_marks(job: &JobDefinition) -> bool {
    let roles = job.command.roles();
    roles.has(CommandRole::BeginsMaintenance) || roles.has(CommandRole::EndsMaintenance)
}

/// Checks a job that begins or ends a maintenance. Returns warnings.
///
/// # Errors
/// The job could not keep the mark, or would start a node that has lost its data.
pub(crate) async fn check_own_nodes(
    logins: &dyn LoginTransport,
    spec: &Spec,
    job: &JobDefinition,
) -> Result<Vec<String>, EngineError> {
    let mut warnings = Vec::new();
    if !manages_marks(job) {
        return Ok(warnings);
    }
    if spec.impact.is_some() || job.execution_site != ExecutionSite::Node {
        let what =
            "a job that begins or ends a maintenance runs on its node, and takes no --impact";
        return Err(EngineError::usage(what));
    }
    for node in &job.targets {
        let host = &job.hosts[node.index()];
        let key = &host.key;
        if job.policy.leaves_down && job.topology.node(*node).host_id.is_none() {
            let what = format!("cannot mark {key}: the ring shows no host id for it");
            return Err(EngineError::not_started(what));
        }
        if job.policy.leaves_down || job.policy.impact != Impact::Down {
            continue;
        }
        let (shell, conf_dir) = (RemoteShell(logins, host), job.conf_dir().unwrap_or_default());
        let empty = empty_data_directory(&shell, conf_dir).await;
        if let Err(why) = &empty {
            warnings.push(format!(
                "the data disks of {key} are not checked: {why}; check --sudo and --conf-dir"
            ));
        }
        if let Ok(Some(directory)) = empty {
            let what = format!("{key} has no data files in {directory}, so reads could miss rows");
            return Err(EngineError::not_started(what)
                .hint("check that its data disks are mounted")
                .hint(format!("if that data is lost, run `quorate replace --node {key}`"))
                .hint(
                    "if the directory never had data, start the service by hand, and try again",
                ));
        }
    }
    Ok(warnings)
}
