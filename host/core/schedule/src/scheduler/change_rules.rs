//! The rules for stages that change the ring: their order, their stops and their confirmation.
use crate::{
    GateFailure, Job, NodePhase, NodeRun, Outcome, Round, StopCause, ring_change::check_stop,
};
use alloc::format;
use quorate_contract::ChangeKind;
use quorate_ring::NodeId;

/// How long a Cassandra that was just started may need until the ring lists it as joining.
pub(super) const INVISIBLE_JOIN_MS: u64 = 120_000;

/// Returns `true` if a node's run has ended, and the node may fail its gates because it is no
/// longer in the ring. Only the observers show that.
pub(super) fn may_have_left(job: &Job, node: NodeId) -> bool {
    let run = &job.nodes()[&node];
    job.policy().excludes_other_changes() && run.phase != NodePhase::Running && run.gate.is_some()
}

/// Returns `true` for a new host whose run was cut off so recently that its join may not be
/// visible yet.
pub(super) fn may_still_appear(job: &Job, node: NodeId, now: u64) -> bool {
    let run = &job.nodes()[&node];
    let was_aborted = run.is_given_up() || run.outcome.as_ref().is_none_or(Outcome::is_aborted);
    was_aborted
        && job.topology().new_hosts.contains(&node)
        && run.ended_at.is_some_and(|at| now < at + INVISIBLE_JOIN_MS)
}

/// Returns `true` if the present stage still needs a node that the ring does not list: the node
/// is about to join, or its own run has taken it out.
pub(super) fn is_absent_by_plan(job: &Job, node: NodeId, run: &NodeRun, now: u64) -> bool {
    let is_abandoned = job.is_dropped(node) && !may_still_appear(job, node, now)
        || matches!(run.outcome, Some(Outcome::Skipped(_)));
    job.policy().change.as_ref().is_some_and(|change| match change.departing_node(node) {
        Some(departing) => departing == node && job.started_changes().contains(&node),
        None => job.topology().new_hosts.contains(&node) && !is_abandoned,
    })
}

/// Returns the node whose turn it is to change the ring: one that is out, or else the first
/// that waits.
pub(super) fn next_to_change(job: &Job, waiting: &[NodeId]) -> Option<NodeId> {
    job.policy().change.as_ref()?;
    let retried = || waiting.iter().copied().find(|id| job.nodes()[id].out);
    job.active_nodes().next().or_else(retried).or(waiting.first().copied())
}

/// Returns a cause to stop if a failure or a skip has made the rest of the plan unsafe or useless.
pub(super) fn broken_plan_cause(job: &Job) -> Option<StopCause> {
    failed_change_cause(job)
        .or_else(|| lost_replacement_cause(job))
        .or_else(|| needless_replacement_cause(job))
        .or_else(|| skipped_host_cause(job))
}

/// Stops the job after a change that failed or was given up, whatever `--max-failures` allows.
/// Cassandra may still carry it out, before any observer shows that.
fn failed_change_cause(job: &Job) -> Option<StopCause> {
    if job.policy().change.is_none() || job.stopping().is_some() {
        return None;
    }
    let is_recent = |id: NodeId| job.nodes()[&id].ended_at >= Some(job.state().run_started_at);
    let failed = (job.in_phase(NodePhase::Failed).filter(|id| job.is_in_stage(*id)))
        .find(|id| !job.is_dropped(*id) || is_recent(*id))?;
    let address = job.topology().node(failed).address;
    let text = format!("the topology change on {address} did not finish");
    Some(StopCause::ChangeRefused(text))
}

/// Stops the job before it stops a node whose replacement is no longer part of the job.
fn lost_replacement_cause(job: &Job) -> Option<StopCause> {
    let stops = job.stage().is_some_and(|stage| stage.stops_for_replacement());
    let next = job.next_stage().filter(|_| stops).and_then(|stage| stage.named_nodes.as_ref());
    let is_lost = |id: &&NodeId| job.is_dropped(**id) || job.failed_nodes().contains(id);
    let lost = next.into_iter().flatten().find(is_lost)?;
    let text = format!(
        "the replacement {} was skipped or has failed: cancel this job, and run the \
         command again",
        job.topology().node(*lost).address
    );
    Some(StopCause::ChangeRefused(text))
}

/// Stops the job before it creates or prepares a host for a node that it will no longer stop.
fn needless_replacement_cause(job: &Job) -> Option<StopCause> {
    let later = job.policy().stages.get(job.stages().len()..).unwrap_or_default();
    let waits = |id: &NodeId| job.phase(*id) == Some(NodePhase::Waiting);
    let skipped = later.windows(2).find_map(|pair| {
        let change = pair[1].change.as_ref().filter(|_| pair[0].stops_for_replacement())?;
        change.dead.filter(|old| job.is_dropped(*old) && change.order.iter().any(waits))
    })?;
    let text = format!(
        "{} was skipped, so it cannot be replaced: cancel this job, and run the command \
         again without that node",
        job.topology().node(skipped).address
    );
    Some(StopCause::ChangeRefused(text))
}

/// Stops the job before runs that are safe only with a host that the operator has skipped.
fn skipped_host_cause(job: &Job) -> Option<StopCause> {
    if job.state().dropped.is_empty() || job.in_phase(NodePhase::Waiting).next().is_none() {
        return None;
    }
    let text = if let Some(host) = skipped_successor(job) {
        format!(
            "the replacement {} was skipped: cancel this job, and run the command again",
            job.topology().node(host).address
        )
    } else {
        let host = job.unconfirmed_member()?;
        format!(
            "{0} is in the ring, but was skipped before its join was checked, so it may lack \
             writes: cancel this job, and run no cleanup until you have repaired or removed {0}",
            job.topology().node(host).address
        )
    };
    Some(StopCause::ChangeRefused(text))
}

/// Finds a skipped host that a later stage needs to replace a dead node. The stages before that
/// one may power the dead node off. A job that stops live nodes has its own rule.
fn skipped_successor(job: &Job) -> Option<NodeId> {
    let stages = &job.policy().stages;
    if job.stage().is_none() || stages.iter().any(|stage| stage.stops_for_replacement()) {
        return None;
    }
    let later = stages.iter().skip(job.stages().len());
    later
        .filter_map(|stage| stage.change.as_ref())
        .filter(|change| change.kind == ChangeKind::Replace && change.dead.is_some())
        .flat_map(|change| change.order.iter().copied())
        .find(|host| job.is_dropped(*host))
}

/// Returns a cause to stop if the present stage has lost the node that was to replace or
/// remove a dead one. Later stages would assume that it has done so.
pub(super) fn skipped_change_cause(job: &Job) -> Option<StopCause> {
    let change = job.stage()?.change.as_ref()?;
    let dead = change.dead.filter(|dead| !job.topology().gone.contains(dead))?;
    let is_lost = |id: &NodeId| job.is_dropped(*id) || job.has_left_unplanned(*id);
    let selected = &job.stages().last()?.nodes;
    let is_skipped = change.order.iter().chain(selected.keys()).any(is_lost)
        && selected.keys().all(|id| is_lost(id) && job.phase(*id) == Some(NodePhase::Skipped));
    is_skipped.then(|| {
        StopCause::ChangeRefused(format!(
            "the node that was to replace or remove {} was skipped: cancel this job, and run \
             the command again",
            job.topology().node(dead).address
        ))
    })
}

/// Checks that the change of the run on `node` is done. `health` is the result of its gates.
pub(super) fn check_change(
    job: &Job,
    round: &Round,
    node: NodeId,
    health: Result<(), GateFailure>,
) -> Result<(), GateFailure> {
    let run = &job.nodes()[&node];
    let is_abandoned = matches!(run.phase, NodePhase::Failed | NodePhase::Waiting)
        || matches!(run.outcome, Some(Outcome::Skipped(_)));
    if job.policy().stops_for_maintenance() && job.is_in_stage(node) {
        return check_stop(round, node, is_abandoned);
    }
    let change = job.policy().change.as_ref().filter(|_| job.is_in_stage(node));
    let (Some(change), Some(before)) = (change, job.first_topology()) else { return health };
    match change.is_departure() {
        true => change.check_departure(job.topology(), round, node, is_abandoned),
        false => health.and_then(|()| change.check_arrival(before, job.topology(), round, node)),
    }
}
