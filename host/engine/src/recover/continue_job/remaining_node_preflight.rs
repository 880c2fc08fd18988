//! The preflight of a job's remaining nodes before it is continued.
use super::ContinueRequest;
use crate::{
    EngineError, Session,
    access::{open_adapters::ClusterAccess, stored_spec::stored_login},
    preflight::unchecked_joins,
    preflight::{PreflightChecks, PreflightContext, check_conditions::ConditionChecks},
    recover::pending_records::PendingRecords,
};
use quorate_journal::{ExecutionSite, JobView, Record, RunHistory};
use quorate_ports::{ClusterErrorKind, NodetoolCheck};
use quorate_ring::NodeId;
use quorate_runner::RecoveryPlan;
use quorate_schedule::{Impact, NodePhase, NodeRun};
use std::collections::{BTreeMap, BTreeSet};

/// Restricts the run to its interrupted nodes, which may be stopped and must continue despite
/// `obstacle`. Returns the message that says so.
///
/// # Errors
/// Returns `obstacle` if no node was interrupted.
pub(super) fn block_new_starts(
    recovery: &mut RecoveryPlan,
    obstacle: EngineError,
) -> Result<String, EngineError> {
    if recovery.interrupted.is_empty() {
        return Err(obstacle);
    }
    recovery.finish_interrupted_only();
    Ok(format!("work begins on no other node: {}", obstacle.summary()))
}

/// Returns `true` if a node is still to run a stage that takes it down.
fn has_restarts_left(view: &JobView, recovery: &RecoveryPlan) -> bool {
    let job = &view.job;
    let has_runs = job.in_phase(NodePhase::Waiting).next().is_some()
        || !recovery.interrupted.is_empty()
        || !recovery.retry_nodes.is_empty();
    let mut later = job.policy().stages.iter().skip(job.stages().len());
    has_runs && job.policy().impact == Impact::Down
        || later.any(|stage| stage.impact == Impact::Down)
}

/// Returns those of `nodes` that `--ignore-down-nodes` doesn't skip: an earlier attempt left them
/// without a part of their data, so the scheduler runs them although they are down.
fn never_skipped(runs: &BTreeMap<NodeId, NodeRun>, nodes: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let lacks_data = |id: &NodeId| runs.get(id).is_some_and(|run| run.lacks_data);
    nodes.iter().copied().filter(lacks_data).collect()
}

/// Returns the nodes to check, and the nodes that would also run but cannot be checked. The latter
/// have not confirmed their host ids, so their hosts may be other nodes.
fn nodes_to_check(view: &JobView, recovery: &RecoveryPlan) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
    let nodes = view.job.nodes().iter();
    // An interrupted node may be stopped: do not delay it with checks of nodes that will not start.
    let starts = recovery.stop_after != Some(0);
    let runs =
        |phase: NodePhase| phase == NodePhase::Running || phase == NodePhase::Waiting && starts;
    // Do not wait for a node that is away because its command rebooted it.
    let away = |id: &NodeId| recovery.interrupted.get(id).is_some_and(RunHistory::awaits_reboot);
    let nodes = nodes.filter(|(id, run)| runs(run.phase) || recovery.retry_nodes.contains(id));
    nodes
        .map(|(id, _)| *id)
        .chain(view.job.targets_for_later_stages().into_iter().filter(|_| starts))
        .filter(|id| !away(id))
        .partition(|id| !view.roster.unverified.contains(id))
}

/// Refuses the whole job if one node's nodetool reaches another Cassandra. After a wrong flag, the
/// check before each action would otherwise fail the interrupted runs halfway.
pub(super) async fn check_nodetool(
    access: &ClusterAccess,
    view: &JobView,
    recovery: &RecoveryPlan,
    down: &BTreeSet<NodeId>,
) -> Result<(), EngineError> {
    let sample = access.cluster.jmx().zip(node_to_sample(view, recovery, down));
    let Some((jmx, node)) = sample else { return Ok(()) };
    match jmx.check_nodetool(&view.roster.hosts[node.index()], NodetoolCheck::Target(None)).await {
        Err(error) if error.kind == ClusterErrorKind::Unusable => {
            Err(EngineError::not_started(&error).hint(error.hint))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Returns a node that is up. Those that will start come first, because their runs reuse the
/// answer. Interrupted ones come last, because they may be going down.
fn node_to_sample(
    view: &JobView,
    recovery: &RecoveryPlan,
    down: &BTreeSet<NodeId>,
) -> Option<NodeId> {
    let (remaining, _) = nodes_to_check(view, recovery);
    let is_usable = |id: &NodeId| !down.contains(id) && !view.roster.unverified.contains(id);
    let nodes = view.job.topology().ids().filter(is_usable);
    nodes.min_by_key(|id| (recovery.interrupted.contains_key(id), !remaining.contains(id)))
}

/// Facts about the cluster that may be newer than the job's journal.
pub(super) struct CurrentFacts {
    /// The nodes that are down; `None` if the ring was not read again.
    pub(super) down: Option<BTreeSet<NodeId>>,
    /// The directory of `cassandra.yaml`, if it is given.
    pub(super) conf_dir: Option<String>,
}

/// Checks that the nodes which have not started can take the job. If they cannot, interrupted
/// nodes, which may be stopped, still continue, and no other node starts.
pub(super) async fn run_preflight(
    session: &Session,
    request: &ContinueRequest,
    ClusterAccess { logins, cluster, needs_nodetool, .. }: &ClusterAccess,
    recovery: &mut RecoveryPlan,
    CurrentFacts { down, conf_dir }: CurrentFacts,
    view: &mut JobView,
    pending: &mut PendingRecords,
) -> Result<(), EngineError> {
    let policy = &view.definition.policy;
    let (topology, hosts) = (view.job.topology(), view.roster.hosts.as_slice());
    let caller = &session.caller;
    let lease_dir = stored_login(&view.definition)?.lease_dir;
    let context = PreflightContext {
        now: session.clock.now(),
        caller,
        logins,
        cluster,
        topology,
        hosts,
        lease_dir,
        conf_dir,
        down,
        needs_nodetool: *needs_nodetool,
    };
    let (nodes, unproved) = nodes_to_check(view, recovery);
    if !unproved.is_empty()
        && policy.observes()
        && view.definition.execution_site == ExecutionSite::Node
    {
        let keys: Vec<&str> = unproved.iter().map(|id| view.key(*id).0.as_str()).collect();
        let which = if keys.len() == 1 { "this node" } else { "these nodes" };
        caller.report(&format!(
            "skipping the preflight checks of {which}, because the host id is not verified \
             yet: {}",
            keys.join(", ")
        ));
    }
    let conditions = ConditionChecks {
        restarts: has_restarts_left(view, recovery),
        allows_long_down: request.allow_long_down,
        own_stops: Some(&view.own_stops),
    };
    // These continue whatever else is refused, so their long downtime refuses the whole job.
    let interrupted = BTreeSet::from_iter(recovery.interrupted.keys().copied());
    let stopped = &(&interrupted & &nodes) & &context.down();
    let found = Box::pin(context.check_conditions(&view.definition, &stopped, &conditions)).await;
    let mut messages = found.only_downtimes().warnings()?;
    let never_skipped = never_skipped(view.job.nodes(), &nodes);
    let checks = PreflightChecks { conditions, never_skipped, interrupted };
    match unchecked_joins::check(session, &view.definition, &context).await {
        Err(error) => messages.push(block_new_starts(recovery, error)?),
        Ok(warnings) => messages.extend(warnings),
    }
    match context.check_nodes(&view.definition, nodes, checks).await {
        Err(error) => messages.push(block_new_starts(recovery, error)?),
        Ok(found) => messages.extend(found.warnings),
    }
    let warnings = messages.into_iter().map(|text| Record::Warning { text }).collect();
    pending.apply(session.clock.now(), view, warnings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record, view_of};
    use quorate_schedule::Policy;

    #[test]
    fn retried_node_that_lacks_data_keeps_the_downtime_check() {
        let run = |lacks_data| NodeRun { lacks_data, ..NodeRun::default() };
        let runs = [(NodeId(0), run(false)), (NodeId(1), run(true)), (NodeId(2), run(true))];
        let retried = [NodeId(0), NodeId(1)].into();
        assert_eq!(never_skipped(&runs.into(), &retried), [NodeId(1)].into());
    }

    #[test]
    fn nodetool_is_sampled_even_if_no_node_starts() {
        let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut view = view_of(created_record(topology, Policy::default()), 0);
        view.roster.unverified = [NodeId(1)].into();
        let recovery = RecoveryPlan { stop_after: Some(0), ..RecoveryPlan::default() };
        assert_eq!(node_to_sample(&view, &recovery, &[NodeId(0)].into()), Some(NodeId(2)));
    }

    #[test]
    fn node_with_unconfirmed_host_id_is_not_checked() {
        let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut view = view_of(created_record(topology, Policy::default()), 0);
        view.roster.unverified = [NodeId(1)].into();
        let (looked, unproved) = nodes_to_check(&view, &RecoveryPlan::default());
        assert_eq!(looked, [NodeId(0), NodeId(2)].into());
        assert_eq!(unproved, [NodeId(1)].into());
        // No node starts, so none is checked.
        let none = RecoveryPlan { stop_after: Some(0), ..RecoveryPlan::default() };
        assert_eq!(nodes_to_check(&view, &none).0, BTreeSet::new());
    }
}
